package dev.trine.cache;

import java.util.Objects;
import java.util.concurrent.Callable;

/** Expectations of steps. */
final class Check {
    private static final long PATIENCE_MS = 20_000;

    private Check() {}

    static void equal(Object wanted, Object found) {
        if (!Objects.equals(wanted, found)) {
            throw new AssertionError("found " + found + ", wanted " + wanted);
        }
    }

    /** Repeats a check until it is true. An exception counts as false, because the server may be restarting. */
    static void until(Callable<Boolean> check) throws InterruptedException {
        long end = System.currentTimeMillis() + PATIENCE_MS;
        Exception last = null;
        while (System.currentTimeMillis() < end) {
            try {
                if (check.call()) {
                    return;
                }
                last = null;
            } catch (Exception failed) {
                last = failed;
            }
            Thread.sleep(20);
        }
        throw new AssertionError("it did not happen in time", last);
    }

    static void pause(long millis) {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException interrupted) {
            throw new IllegalStateException(interrupted);
        }
    }
}
