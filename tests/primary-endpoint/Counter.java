import java.net.URI;
import java.util.Scanner;
import java.util.concurrent.locks.LockSupport;
import java.util.function.ToLongFunction;
import org.redisson.Redisson;
import org.redisson.config.Config;

/** Counters with default settings: {@code Counter lettuce|jedis|redisson URL}. README.md has the contract. */
final class Counter {
    private static final long INTERVAL_NANOS = 5_000_000;

    private static ToLongFunction<String> connect(String library, String url) {
        return switch (library) {
            case "lettuce" -> io.lettuce.core.RedisClient.create(url).connect().sync()::incr;
            case "jedis" -> redis.clients.jedis.RedisClient.create(URI.create(url))::incr;
            case "redisson" -> redisson(url);
            default -> throw new IllegalArgumentException("unknown library " + library);
        };
    }

    private static ToLongFunction<String> redisson(String url) {
        var config = new Config();
        config.useSingleServer().setAddress(url);
        var client = Redisson.create(config);
        return key -> client.getAtomicLong(key).incrementAndGet();
    }

    private static void count(ToLongFunction<String> increment, String key) {
        while (true) {
            try {
                System.out.println(key + " " + increment.applyAsLong(key));
            } catch (RuntimeException error) {
                System.out.println((key + " " + error + ", cause: " + error.getCause()).replaceAll("\\s+", " "));
            }
            LockSupport.parkNanos(INTERVAL_NANOS);
        }
    }

    public static void main(String[] arguments) {
        for (var keys = new Scanner(System.in); keys.hasNextLine(); ) {
            String key = keys.nextLine();
            new Thread(() -> count(connect(arguments[0], arguments[1]), key)).start();
        }
    }
}
