import KafkaWire
import Synchronization

/// Tracks the staleness of standbys: queries the changelog end offsets every second, and records
/// when each standby has reached them.
final class CopyAges: Sendable {
    /// The changelog end offsets at one instant.
    private struct Ends {
        let time: ContinuousClock.Instant
        let offsets: [TopicPartition: Offset]
    }

    private struct State {
        var ends: Ends?
        var isAsking = false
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
                // The last request did not cover a newly added task.
                guard own.count == task.changelogs.count, try reader.hasReached(own) else {
                    continue
                }
                task.noteComplete(at: ends.time)
            }
        }
        let mustAsk = state.withLock { state in
            guard !state.isAsking, state.next <= .now, !tasks.isEmpty else { return false }
            state.isAsking = true
            state.next = .now + Self.interval
            return true
        }
        guard mustAsk else { return }
        let partitions = tasks.flatMap(\.changelogs)
        Task {
            // Take the time before the request, since the response may miss later writes.
            let time = ContinuousClock.now
            // If the request fails, the standbys become stale, which queries then observe.
            let offsets = try? await reader.ends(of: partitions)
            state.withLock { state in
                if let offsets { state.ends = Ends(time: time, offsets: offsets) }
                state.isAsking = false
            }
        }
    }
}
