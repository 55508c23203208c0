import Logging
import StreamsCore
import Synchronization

/// Copies a task's on-disk state stores from another instance while other tasks keep running. If
/// that fails, the task is restored from its changelogs.
final class CheckpointFetch: @unchecked Sendable {
    // The class is safely `Sendable` because only `work` accesses `storage` and `copy` until
    // `isDone`.
    let storage: any StateStorage
    private let id: TaskID
    private let copy: CheckpointCopy
    private let log: Logger
    private let done = Atomic(false)
    private var work: Task<Void, Never>?

    /// The maximum number of attempts. An instance that has just released the task may still be
    /// opening its standby.
    private static let attempts = 5
    private static let backoff = Duration.milliseconds(50)

    /// - Parameter sources: the instances that have the task, in the order in which to try them.
    init(
        _ id: TaskID, _ copy: CheckpointCopy, _ storage: any StateStorage, from sources: [PeerCall],
        _ log: Logger
    ) {
        self.id = id
        self.copy = copy
        self.storage = storage
        self.log = log
        work = Task { [self] in
            do { try await fetch(from: sources) } catch {
                log.notice(
                    "cannot copy task \(id) from a peer; restoring from changelogs: \(error)")
            }
            done.store(true, ordering: .releasing)
        }
    }

    var isDone: Bool { done.load(ordering: .acquiring) }

    /// Cancels the copy and closes the storage.
    func abandon() async {
        work?.cancel()
        await work?.value
        storage.close()
    }

    private func fetch(from sources: [PeerCall]) async throws {
        let (source, first) = try await firstPage(of: sources)
        var page = first
        let incarnation = page.prefix(8)
        var nextProgress = ContinuousClock.now + StateFollower.progressInterval
        while true {
            guard incarnation.count == 8, page.starts(with: incarnation) else {
                throw QueryError.refused(
                    source.address, reason: "the task was reopened during the copy")
            }
            try copy.take(page.dropFirst(8))
            guard let next = copy.next else { break }
            if nextProgress <= .now {
                nextProgress = .now + StateFollower.progressInterval
                log.info("copying task \(id) from \(source.address): \(copy.bytes >> 20) MB so far")
            }
            page = try await source.checkpointPage(of: id, from: next)
        }
        log.info("copied \(copy.bytes) bytes of task \(id) from \(source.address)")
    }

    private func firstPage(of sources: [PeerCall]) async throws -> (PeerCall, [UInt8]) {
        var sources = sources
        var failure = QueryError.unassigned(id)
        for attempt in 0..<Self.attempts where !sources.isEmpty {
            if attempt > 0 { try await Task.sleep(for: Self.backoff) }
            for source in sources {
                do throws(QueryError) {
                    return (source, try await source.checkpointPage(of: id, from: []))
                } catch {
                    failure = error
                    if case .away = error { sources.removeAll { $0.address == source.address } }
                }
            }
        }
        throw failure
    }
}
