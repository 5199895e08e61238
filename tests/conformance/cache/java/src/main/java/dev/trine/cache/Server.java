package dev.trine.cache;

import java.io.File;
import java.io.IOException;

/** The server under test, as the environment describes it. */
final class Server {
    static final String HOST = "127.0.0.1";
    static final int PORT = Integer.parseInt(System.getenv("REDIS_PORT"));
    static final boolean IS_CLUSTER = "auto".equals(System.getenv("REDIS_MODE"));
    static final String USER = "nacos";
    static final String PASSWORD = System.getenv("REDIS_PASSWORD");
    static final File AUTHORITY = new File(System.getenv("REDIS_CA"));

    private Server() {}

    /** Kills the server, starts it again, and returns when it is ready. */
    static void restart() throws IOException, InterruptedException {
        Process process = new ProcessBuilder("sh", "-c", System.getenv("REDIS_RESTART")).inheritIO().start();
        Check.equal(0, process.waitFor());
    }
}
