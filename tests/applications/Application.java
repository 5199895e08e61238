import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.config.listener.AbstractListener;
import com.alibaba.nacos.api.exception.NacosException;
import com.alibaba.nacos.api.naming.NamingService;
import com.alibaba.nacos.api.naming.listener.NamingEvent;
import com.alibaba.nacos.api.naming.pojo.Instance;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/** A provider and consumer with the Java SDK's default settings. README.md describes its input and output. */
public final class Application {
    private static final int PORT = 9000;
    private static final int CALL_INTERVAL_MS = 500;
    private static final int CALL_TIMEOUT_MS = 5000;
    private static final int REGISTER_ATTEMPTS = 200;

    public static void main(String[] services) throws Exception {
        String servers = System.getenv("APP_SERVERS");
        String ip = System.getenv("APP_IP");
        ServerSocket listener = new ServerSocket(PORT);
        new Thread(() -> serve(listener)).start();

        NamingService naming = NacosFactory.createNamingService(servers);
        register(naming, System.getenv("APP_NAME"), ip);
        register(naming, "shared", ip);
        for (String service : services) {
            naming.subscribe(service, event -> printList(service, ((NamingEvent) event).getInstances()));
            Executors.newSingleThreadScheduledExecutor().scheduleWithFixedDelay(
                    () -> System.out.println("call " + service + " " + call(naming, service)),
                    0, CALL_INTERVAL_MS, TimeUnit.MILLISECONDS);
        }
        NacosFactory.createConfigService(servers).addListener("version", "DEFAULT_GROUP", new AbstractListener() {
            @Override
            public void receiveConfigInfo(String content) {
                System.out.println("config " + content);
            }
        });

        if (System.in.read() != -1) {
            naming.deregisterInstance("shared", ip, PORT);
        }
    }

    /** Retries, because the SDK rejects requests while it is still connecting. */
    private static void register(NamingService naming, String service, String ip) throws Exception {
        for (int attempt = 1; ; attempt++) {
            try {
                naming.registerInstance(service, ip, PORT);
                return;
            } catch (NacosException error) {
                if (attempt == REGISTER_ATTEMPTS) {
                    throw error;
                }
                Thread.sleep(CALL_INTERVAL_MS);
            }
        }
    }

    private static void serve(ServerSocket listener) {
        while (true) {
            try (Socket caller = listener.accept()) {
                caller.getOutputStream().write('!');
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        }
    }

    private static String call(NamingService naming, String service) {
        Instance instance;
        try {
            instance = naming.selectOneHealthyInstance(service);
        } catch (NacosException | RuntimeException error) {
            return "none " + error;
        }
        try (Socket socket = new Socket()) {
            socket.setSoTimeout(CALL_TIMEOUT_MS);
            socket.connect(new InetSocketAddress(instance.getIp(), instance.getPort()), CALL_TIMEOUT_MS);
            return instance.getIp() + (socket.getInputStream().read() == -1 ? " no response" : " ok");
        } catch (IOException error) {
            return instance.getIp() + " " + error;
        }
    }

    private static void printList(String service, List<Instance> instances) {
        String ips = instances.stream().filter(Instance::isHealthy).map(Instance::getIp).collect(Collectors.joining(" "));
        System.out.println("list " + service + " " + ips);
    }
}
