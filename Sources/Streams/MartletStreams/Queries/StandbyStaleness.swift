import KafkaWire
import Synchronization

/// Tracks the staleness of standbys: queries the changelog end offsets every second, and records
/// when each standby has reached them.
final class StandbyStaleness: Sendable {
    /// The changelog end offsets at one instant.
    private struct EndOffsetSample {
        let time: ContinuousClock.Instant
        let offsets: [TopicPartition: Offset]
    }

    private struct State {
        var ends: EndOffsetSample?
        var isFetching = false
        var next = ContinuousClock.now
    }

    private static let interval = Duration.seconds(1)

    private let reader: StateReader
    private let state = Mutex(State())

    init(_ reader: StateReader) { self.reader = reader }

    /// Updates the staleness of each standby. Call it after applying fetched records.
    func update(_ tasks: some Collection<RunningTask>) throws {
        if let ends = state.withLock({ $0.ends }) {
            for task in tasks {
                let own = ends.offsets.filter { task.changelogs.contains($0.key) }
                // Skip a standby that is behind, or that was added after the end offsets were
                // requested.
                guard own.count == task.changelogs.count, try reader.hasReached(own) else {
                    continue
                }
                task.markCaughtUp(at: ends.time)
            }
        }
        let mustFetch = state.withLock { state in
            guard !state.isFetching, state.next <= .now, !tasks.isEmpty else { return false }
            state.isFetching = true
            state.next = .now + Self.interval
            return true
        }
        guard mustFetch else { return }
        let partitions = tasks.flatMap(\.changelogs)
        Task {
            // Take the time before the request, since the response may miss later writes.
            let time = ContinuousClock.now
            // Ignore a failed request: the standbys then count as stale, and queries avoid them.
            let offsets = try? await reader.ends(of: partitions)
            state.withLock { state in
                if let offsets { state.ends = EndOffsetSample(time: time, offsets: offsets) }
                state.isFetching = false
            }
        }
    }
}
