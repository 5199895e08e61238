package dev.trine.cache;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Jedis, Lettuce, Spring Session and Redisson. The contract (environment, steps, output) is in ../README.md. */
public final class Suite {
    private static final long STEP_SECONDS = 60;
    private static final List<String> CONNECTIONS = Server.IS_CLUSTER ? List.of("cluster") : List.of("resp2", "resp3", "tls");

    private final ExecutorService threads = Executors.newCachedThreadPool(task -> {
        Thread thread = new Thread(task);
        thread.setDaemon(true);
        return thread;
    });
    private boolean failed;

    interface Step {
        void run() throws Exception;
    }

    interface Library {
        Client connect(String connection, String password) throws Exception;
    }

    public static void main(String[] arguments) throws Exception {
        Suite suite = new Suite();
        suite.client("jedis " + version(redis.clients.jedis.Jedis.class), JedisClient::new);
        suite.client("lettuce " + version(io.lettuce.core.RedisClient.class), LettuceClient::new);
        if (!Server.IS_CLUSTER) {
            suite.libraries();
        }
        System.exit(suite.failed ? 1 : 0);
    }

    private void libraries() throws Exception {
        String spring = "spring-session " + version(org.springframework.session.Session.class);
        try (SpringSession session = new SpringSession()) {
            step(spring, "resp3", "kept_across_restart", session::keptAcrossRestart);
            step(spring, "resp3", "expiry_reported", session::expiryReported);
        }
        String redisson = "redisson " + version(org.redisson.Redisson.class);
        try (RedissonLock lock = new RedissonLock()) {
            step(redisson, "resp3", "lock", lock::lock);
            step(redisson, "resp3", "lock_expired", lock::lockExpired);
        }
    }

    private void client(String library, Library connect) throws Exception {
        for (String connection : CONNECTIONS) {
            step(library, connection, "login", () -> refused(connect, connection));
            try (Client client = connect.connect(connection, Server.PASSWORD)) {
                Map<String, Step> steps = new LinkedHashMap<>();
                steps.put("values", client::values);
                steps.put("collections", client::collections);
                steps.put("expiry", client::expiry);
                steps.put("pipeline", client::pipeline);
                steps.put("scan", client::scan);
                steps.put("transaction", client::transaction);
                steps.put("subscribe", client::subscribe);
                steps.put("wait", client::await);
                steps.put("script", client::script);
                steps.put("restart", client::restart);
                if (client instanceof JedisClient jedis && !connection.equals("resp2")) {
                    steps.put("client_cache", jedis::clientCache);
                }
                steps.forEach((name, step) -> step(library, connection, name, step));
            }
        }
    }

    private static void refused(Library connect, String connection) {
        try (Client client = connect.connect(connection, "wrong")) {
            client.values();
        } catch (Exception refused) {
            if (isWrongPassword(refused)) {
                return;
            }
            throw new AssertionError("a wrong password was answered with " + refused, refused);
        }
        throw new AssertionError("a wrong password was accepted");
    }

    private static boolean isWrongPassword(Throwable error) {
        return error != null && (String.valueOf(error.getMessage()).contains("WRONGPASS")
                || isWrongPassword(error.getCause())
                || Stream.of(error.getSuppressed()).anyMatch(Suite::isWrongPassword));
    }

    /** Runs a step and prints its line. A step that hangs fails alone. */
    private void step(String library, String connection, String name, Step step) {
        String line = "step " + library + " " + connection + " " + name;
        Future<?> running = threads.submit(() -> {
            step.run();
            return null;
        });
        try {
            running.get(STEP_SECONDS, TimeUnit.SECONDS);
            System.out.println(line + " ok");
        } catch (Exception problem) {
            Throwable cause = problem instanceof ExecutionException ? problem.getCause() : problem;
            if (cause instanceof UnsupportedOperationException) {
                System.out.println(line + " n/a the library has no such function");
                return;
            }
            System.out.println(line + " fail " + cause.toString().replaceAll("\\s+", " "));
            cause.printStackTrace();
            failed = true;
        }
    }

    /** The version in the name of the library's archive. */
    private static String version(Class<?> library) {
        String archive = library.getProtectionDomain().getCodeSource().getLocation().getPath();
        Matcher version = Pattern.compile("-(\\d[^/]*?)(\\.RELEASE)?\\.jar$").matcher(archive);
        return version.find() ? version.group(1) : "unknown";
    }
}
