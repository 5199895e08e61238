package dev.trine.conformance;

import com.alibaba.nacos.api.config.listener.AbstractListener;
import com.alibaba.nacos.api.naming.NamingService;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;

/**
 * An application that registers, subscribes and listens, so that the admin API has a client to show. It is a process of
 * its own, because nacos-client and nacos-maintainer-client contain different versions of the same classes.
 */
public final class Application {

    /** Name of the application, of its service and of its config. */
    static final String NAME = "shop";

    static final String IP = "10.0.0.7";

    static final int PORT = 8080;

    private Application() {
    }

    /** Starts the process. It ends with its parent. */
    static Process start(String group) throws IOException {
        return new ProcessBuilder("java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dproject.name=" + NAME,
                "-Duser.home=" + System.getProperty("user.home"), "-cp", "target/classes:../java3/target/lib/*",
                Application.class.getName(), group).redirectOutput(Redirect.DISCARD).redirectError(Redirect.INHERIT).start();
    }

    public static void main(String[] args) throws Exception {
        try {
            Suite.config().addListener(NAME, args[0], new AbstractListener() {
                @Override
                public void receiveConfigInfo(String content) {
                }
            });
            NamingService naming = Suite.naming();
            naming.subscribe(NAME, args[0], event -> { });
            naming.registerInstance(NAME, args[0], IP, PORT);
            System.in.read();
        } catch (Exception error) {
            error.printStackTrace();
        }
        Runtime.getRuntime().halt(0);
    }
}
