import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.ref.SoftReference;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Ends the JVM if its heap is exhausted, or if the worker hangs. It measures the lease in its own
 * ticks instead of reading a clock, so that a pause of the JVM does not count against the worker.
 */
final class Watchdog {
    /** The exit codes that JavaProcess.swift explains. */
    private static final int OUT_OF_MEMORY = 3, LEASE_EXPIRED = 4;
    private static final long TICK_MS = 100;
    /** The time that the task whose allocation failed has to report its failure. */
    private static final long REPORT_MS = 10_000;
    /** The values of {@code strainMs} at which the reserve is released, and the JVM ends. */
    private static final long STRAINED_MS = 2_000, THRASHING_MS = 30_000;
    /** The most that one collection counts, because a large heap has long pauses. */
    private static final long MAX_PAUSE_MS = 2_000;

    private final Runtime runtime = Runtime.getRuntime();
    private final AtomicLong silentMs = new AtomicLong();
    /** The collectors that stop the application. */
    private final GarbageCollectorMXBean[] collectors = ManagementFactory.getGarbageCollectorMXBeans()
        .stream().filter(one -> !one.getName().matches(".*(Cycles|Concurrent).*"))
        .toArray(GarbageCollectorMXBean[]::new);
    /**
     * The collector clears it before it throws an OutOfMemoryError, which reveals an error that a
     * plugin catches. It may also clear it earlier.
     */
    private SoftReference<byte[]> canary = new SoftReference<>(new byte[1 << 20]);
    /**
     * Room for a task to stop and report its failure. The reference is strong, since the collector
     * would give a soft one's memory to the allocation that exhausts the heap.
     */
    private byte[] reserve = newReserve();
    /** Rises while collections take more than four fifths of the time, and falls otherwise. */
    private long strainMs;
    private long fullMs, lastMs = nowMs(), lastCollections, lastCollectingMs;

    /** @param leaseMs how long the worker may send nothing; 0 for no limit */
    Watchdog(long leaseMs) {
        measureStrain();
        strainMs = 0;
        Thread thread = new Thread(() -> watch(leaseMs), "martlet-watchdog");
        thread.setDaemon(true);
        thread.start();
    }

    void renewLease() {
        silentMs.set(0);
    }

    private void watch(long leaseMs) {
        while (true) {
            LockSupport.parkNanos(TICK_MS * 1_000_000);
            // The group gives the tasks of a silent worker to another one.
            if (leaseMs > 0 && silentMs.addAndGet(TICK_MS) > leaseMs) runtime.halt(LEASE_EXPIRED);
            measureStrain();
            checkHeap();
        }
    }

    /**
     * Most collectors throw no OutOfMemoryError as long as each collection frees a few bytes. A
     * tick then takes seconds, so this reads the clock.
     */
    private void measureStrain() {
        long collections = 0, collectingMs = 0, now = nowMs();
        for (GarbageCollectorMXBean collector : collectors) {
            collections += collector.getCollectionCount();
            collectingMs += collector.getCollectionTime();
        }
        long pausedMs = collectingMs - lastCollectingMs, runningMs = now - lastMs - pausedMs;
        long countedMs = Math.min(pausedMs, (collections - lastCollections) * MAX_PAUSE_MS);
        strainMs = Math.max(0, strainMs + countedMs - 4 * Math.max(0, runningMs));
        lastMs = now;
        lastCollections = collections;
        lastCollectingMs = collectingMs;
    }

    private void checkHeap() {
        if (strainMs > THRASHING_MS) runtime.halt(OUT_OF_MEMORY);
        if (strainMs > STRAINED_MS) {
            // Measuring the free memory would wait for the lock of the heap.
            reserve = null;
            return;
        }
        boolean hasCanary = canary.get() != null;
        if (hasCanary && reserve != null) return;
        long usedPercent = (runtime.totalMemory() - runtime.freeMemory()) * 100 / runtime.maxMemory();
        if (usedPercent < 90) {
            fullMs = 0;
            if (!hasCanary) canary = new SoftReference<>(new byte[1 << 20]);
            if (reserve == null && usedPercent < 70) reserve = newReserve();
        } else if (!hasCanary) {
            reserve = null;
            if ((fullMs += TICK_MS) > REPORT_MS) runtime.halt(OUT_OF_MEMORY);
        }
    }

    private byte[] newReserve() {
        return new byte[(int) Math.min(runtime.maxMemory() / 16, 16 << 20)];
    }

    private static long nowMs() {
        return System.nanoTime() / 1_000_000;
    }

    static boolean isOutOfMemory(Throwable error) {
        return error instanceof OutOfMemoryError
            || WorkerChannel.causes(error).stream().anyMatch(OutOfMemoryError.class::isInstance);
    }

    /** After an OutOfMemoryError any thread may have died, so no task can be trusted. */
    static void haltIfOutOfMemory(Throwable error) {
        if (isOutOfMemory(error)) Runtime.getRuntime().halt(OUT_OF_MEMORY);
    }
}
