import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import com.alibaba.cloud.nacos.parser.NacosDataParserHandler;
import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.Yaml;
import org.yaml.snakeyaml.constructor.SafeConstructor;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.ScalarNode;

/** Mutates sample configs, and prints what Java reads from each as a line of JSON. */
public final class Loaders {
  private static final String[] PIECES = {
    "\n", "\r", "\r\n", "\u0085", "\u2028", "\u2029", "\ufeff", "\u200b", "\u00a0", "\u3000", "\f", "\013", "\177",
    " ", "  ", "\t", "\n\t\n", ":", ": ", "=", "#", " #", "!", " !x ", "-", "- ", "?", "? ", ",", "[", "]", "{", "}",
    "'", "\"", "\\", "\\\n", "\\u0041", "|", ">", "+", "&a ", "*a", "<<: ", "%", "@", "x", "1", "\u4ef7", "\ud83d\ude00",
    "\n---\n", "\n...\n", "\n#---\n", "\n!---\n", "\rx: 1", "\\n", "\\-", "\n# ",
  };

  public static void main(String[] arguments) throws IOException {
    var random = new Random(Long.parseLong(arguments[0]));
    int mutants = Integer.parseInt(arguments[1]);
    for (String file : List.of(arguments).subList(2, arguments.length)) {
      String sample = Files.readString(Path.of(file));
      String type = file.substring(file.lastIndexOf('.') + 1);
      System.out.println(json(read(type, sample)));
      for (int count = 0; count < mutants; count++) {
        System.out.println(json(read(type, mutate(sample, random))));
      }
    }
  }

  private static String mutate(String sample, Random random) {
    var text = new StringBuilder(sample.replace("\n", PIECES[random.nextInt(3)]));
    for (int count = random.nextInt(3); count >= 0; count--) {
      int at = random.nextInt(text.length() + 1);
      switch (random.nextInt(8)) {
        case 0 -> text.setLength(at);
        case 1 -> text.delete(at, at + 1 + random.nextInt(8));
        default -> text.replace(at, at + random.nextInt(2), PIECES[random.nextInt(PIECES.length)]);
      }
    }
    // Replaces the halves of a surrogate pair that has been split.
    return new String(text.toString().getBytes(UTF_8), UTF_8);
  }

  private static Map<String, Object> read(String type, String text) {
    try {
      if (type.equals("yaml")) {
        withSpring(type, text);
        var documents = new ArrayList<>();
        new Yaml(new ScalarsAsText()).loadAll(text).forEach(documents::add);
        return Map.of("type", type, "text", text, "documents", documents);
      }
      var properties = new Properties();
      properties.load(new StringReader(text));
      var documents = withSpring(type, text);
      return Map.of("type", type, "text", text, "documents", documents, "properties", properties);
    } catch (IOException | RuntimeException | StackOverflowError error) {
      return Map.of("type", type, "text", text, "error", error);
    }
  }

  /** Spring Cloud Alibaba prepares the text, and passes it to Spring Boot's loader. */
  private static List<?> withSpring(String type, String text) throws IOException {
    var sources = NacosDataParserHandler.getInstance().parseNacosData("sample", text, type);
    return sources.stream().map(source -> source.getSource()).toList();
  }

  /** Trine shows numbers and booleans as they are written. */
  private static final class ScalarsAsText extends SafeConstructor {
    ScalarsAsText() {
      super(new LoaderOptions());
    }

    @Override
    protected Object constructObject(Node node) {
      return node instanceof ScalarNode scalar ? scalar.getValue() : super.constructObject(node);
    }
  }

  private static String json(Object value) {
    if (value instanceof Map<?, ?> map) {
      return map.entrySet().stream()
          .map(entry -> json(entry.getKey() instanceof String key ? key : "(collection)") + ":" + json(entry.getValue()))
          .collect(joining(",", "{", "}"));
    }
    if (value instanceof List<?> list) {
      return list.stream().map(Loaders::json).collect(joining(",", "[", "]"));
    }
    var quoted = new StringBuilder("\"");
    String text = value == null ? "" : value.toString().replaceAll("\\p{Cs}", "\ufffd");
    for (char c : text.toCharArray()) {
      if (c < ' ' || c > '~' || c == '"' || c == '\\') {
        quoted.append("\\u").append(Integer.toHexString(0x10000 | c), 1, 5);
      } else {
        quoted.append(c);
      }
    }
    return quoted.append('"').toString();
  }
}
