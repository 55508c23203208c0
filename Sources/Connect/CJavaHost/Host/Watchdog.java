import java.lang.ref.SoftReference;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Ends the JVM if its heap is exhausted, or if the worker hangs. It counts its own ticks instead of
 * reading a clock, so that a pause of the JVM does not count against the worker.
 */
final class Watchdog {
    /** The exit codes that JavaProcess.swift explains. */
    private static final int OUT_OF_MEMORY = 3, LEASE_EXPIRED = 4;
    private static final long TICK_MS = 100;
    /** The time that the task whose allocation failed has to report its failure. */
    private static final long REPORT_MS = 10_000;

    private final AtomicLong silentMs = new AtomicLong();

    /** @param leaseMs how long the worker may send nothing; 0 for no limit */
    Watchdog(long leaseMs) {
        Thread thread = new Thread(() -> watch(leaseMs), "martlet-watchdog");
        thread.setDaemon(true);
        thread.start();
    }

    void renewLease() {
        silentMs.set(0);
    }

    private void watch(long leaseMs) {
        Runtime runtime = Runtime.getRuntime();
        // The collector frees the reserve before it throws an OutOfMemoryError, so this thread
        // notices one that a plugin catches. It may also free it earlier.
        SoftReference<byte[]> reserve = new SoftReference<>(new byte[1 << 20]);
        long fullMs = 0;
        while (true) {
            LockSupport.parkNanos(TICK_MS * 1_000_000);
            // The group gives the tasks of a silent worker to another one.
            if (leaseMs > 0 && silentMs.addAndGet(TICK_MS) > leaseMs) runtime.halt(LEASE_EXPIRED);
            if (reserve.get() != null) continue;
            if (runtime.totalMemory() - runtime.freeMemory() < runtime.maxMemory() / 10 * 9) {
                reserve = new SoftReference<>(new byte[1 << 20]);
                fullMs = 0;
            } else if ((fullMs += TICK_MS) > REPORT_MS) {
                runtime.halt(OUT_OF_MEMORY);
            }
        }
    }

    static boolean isOutOfMemory(Throwable error) {
        return error instanceof OutOfMemoryError
            || Link.causes(error).stream().anyMatch(OutOfMemoryError.class::isInstance);
    }

    /** After an OutOfMemoryError any thread may have died, so no task can be trusted. */
    static void haltIfOutOfMemory(Throwable error) {
        if (isOutOfMemory(error)) Runtime.getRuntime().halt(OUT_OF_MEMORY);
    }
}
