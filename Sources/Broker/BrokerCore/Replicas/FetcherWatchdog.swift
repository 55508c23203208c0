import KafkaWire
import PartitionCells

/// Keeps a replica fetcher working while a disk is slow, and shows its leader that it is alive
/// while it has nothing to request (ADR 58).
final class FetcherWatchdog {
    private static let intervalMs: Int64 = 1000

    private var directories: (slow: Set<String>, lagging: Set<String>) = ([], [])
    private var isArmed = false
    private var hasResponse = false

    /// Records a response from the leader.
    func responded(on loop: BrokerLoop) {
        hasResponse = true
        directories = loop.view.syncs.delaying
    }

    /// Returns whether the fetcher should continue without waiting for the replica's sync.
    func isSlow(_ cell: PartitionCell?) -> Bool {
        Self.contains(directories.slow, cell) || Self.contains(directories.lagging, cell)
    }

    private static func contains(_ directories: Set<String>, _ cell: PartitionCell?) -> Bool {
        !directories.isEmpty && cell.map { directories.contains($0.logDirectory) } != false
    }

    /// Returns how long a replica must not be fetched, or `nil` if it may be. An append or a
    /// truncation on a hung disk would block a thread that other partitions need.
    func pauseMs(_ cell: PartitionCell, on loop: BrokerLoop) -> Int64? {
        Self.contains(directories.slow, cell) && loop.view.isWithdrawn(cell) ? Self.intervalMs : nil
    }

    /// Resumes a fetcher that cannot send a request after one interval.
    func arm(for fetcher: ReplicaFetcher, on loop: BrokerLoop) {
        guard !isArmed else { return }
        isArmed = true
        hasResponse = false
        // The caller may have no clock reading, but a wake does.
        let ticket = loop.delayed.whenWoken { [self] loop, now in
            loop.delayed.after(Self.intervalMs, now: now) { [self] loop, now in
                guard loop.fetchers.isCurrent(fetcher) else { return }
                isArmed = false
                directories = loop.view.syncs.delaying
                if !hasResponse {
                    loop.fetchers.contacts.send(to: fetcher.id.leader, on: loop, now: now)
                }
                fetcher.resume(on: loop, now: now)
            }
        }
        loop.emit(.wake([ticket]))
    }
}
