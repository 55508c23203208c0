import java.time.Duration;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.state.*;
import org.apache.kafka.streams.state.internals.*;

/**
 * Kafka's in-memory stores with corrected retention. By default they expire entries 1 ms before
 * the grace period ends, expire the partners of shifted joins too early, and drop final results
 * when time jumps ahead. These are intended differences, listed in docs/guides/streams-from-kafka.md.
 */
final class CaseStores {
    static final Duration FOREVER = Duration.ofDays(1);

    /** Returns a join store that retains records for as long as they can be joined on time. */
    static WindowBytesStoreSupplier join(String name, long before, long after, long grace) {
        long size = before + after;
        long retention = Math.max(0, before) + Math.max(0, after) + grace + 1;
        return new InMemoryWindowBytesStoreSupplier(name, size + grace, size, true) {
            @Override
            public WindowStore<Bytes, byte[]> get() {
                return new InMemoryWindowStore(name, retention, size, true, metricsScope()) {
                    @Override
                    public void put(Bytes key, byte[] value, long time) {
                        // As in the RocksDB store, a tombstone does not advance the store's time.
                        if (value != null) super.put(key, value, time);
                    }
                };
            }
        };
    }

    /** Returns a session store in which closed sessions can be emitted, but not merged. */
    static SessionBytesStoreSupplier sessions(String name, long closeDelay) {
        return new InMemorySessionBytesStoreSupplier(name, FOREVER.toMillis()) {
            @Override
            public SessionStore<Bytes, byte[]> get() {
                return new InMemorySessionStore(name, FOREVER.toMillis(), metricsScope()) {
                    private long newest;

                    @Override
                    public void put(Windowed<Bytes> key, byte[] value) {
                        newest = Math.max(newest, key.window().end());
                        super.put(key, value);
                    }

                    @Override
                    public KeyValueIterator<Windowed<Bytes>, byte[]> findSessions(
                            Bytes key, long earliestEnd, long latestStart) {
                        long open = Math.max(earliestEnd, newest - closeDelay);
                        return super.findSessions(key, open, latestStart);
                    }
                };
            }
        };
    }
}
