package sluice.runner;

import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Waiting for things that should happen at once. */
public final class Wait {
    /** Only a failing scenario waits this long. */
    public static final long TIMEOUT_MILLIS = Long.getLong("sluice.timeout", 60_000);

    private Wait() {}

    /** Polls for a condition that sends no event, such as the depth of a queue. */
    public static void until(String what, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(TIMEOUT_MILLIS);
        while (!condition.call()) {
            if (System.nanoTime() - deadline > 0) {
                throw new TimeoutException("waiting for " + what);
            }
            Thread.sleep(20);
        }
    }
}
