package dev.trine.apps;

import java.util.Objects;
import java.util.Scanner;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;

/** The contract with the runner, and expectations. */
final class Runner {
    static final String ADDRESS = "127.0.0.1:" + System.getenv("REDIS_PORT");
    static final String USER = System.getenv("REDIS_USER");
    static final String PASSWORD = System.getenv("REDIS_PASSWORD");
    static final boolean IS_CLUSTER = "yes".equals(System.getenv("REDIS_CLUSTER"));
    private static final long PATIENCE_MS = 90_000;
    private static final Scanner INPUT = new Scanner(System.in);

    interface Checks {
        void run() throws Exception;
    }

    private Runner() {}

    /** Runs the checks, prints the version in the name of the library's archive, and ends all threads. */
    static void run(Class<?> library, Checks checks) {
        try {
            checks.run();
        } catch (Exception | AssertionError failure) {
            for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
                System.out.println(cause);
            }
            Runtime.getRuntime().halt(1);
        }
        String archive = library.getProtectionDomain().getCodeSource().getLocation().getPath();
        System.out.println("passed " + archive.replaceAll(".*-(\\d[^/]*?)(\\.RELEASE)?\\.jar$", "$1"));
        Runtime.getRuntime().halt(0);
    }

    static void request(String action) {
        System.out.println("request " + action);
        expect(INPUT.nextLine(), "done");
    }

    static void expect(Object found, Object wanted) {
        if (!Objects.equals(found, wanted)) {
            throw new AssertionError("found " + found + ", wanted " + wanted + " at " + new Throwable().getStackTrace()[1]);
        }
    }

    static <T> T next(BlockingQueue<T> queue) throws InterruptedException {
        return queue.poll(PATIENCE_MS, TimeUnit.MILLISECONDS);
    }

    /** Repeats a check until it is true. An exception counts as false, because the server may be restarting. */
    static void until(Callable<Boolean> check) throws InterruptedException {
        Exception last = null;
        for (long end = System.currentTimeMillis() + PATIENCE_MS; System.currentTimeMillis() < end; Thread.sleep(100)) {
            try {
                if (check.call()) {
                    return;
                }
            } catch (Exception failed) {
                last = failed;
            }
        }
        throw new AssertionError("it did not happen in time at " + new Throwable().getStackTrace()[1], last);
    }
}
