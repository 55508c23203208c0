import ClientCore
import ConnectCore
import ConnectWorkerCore
import MartletClient
import Synchronization

/// Stores the offsets of a source's acknowledged records, and follows whether they advance.
final class SourceCommits: Sendable {
    /// A handle to a record whose offset is not stored yet.
    typealias Ticket = SubmittedRecords<ConnectMap, ConnectMap>.Ticket
    /// The latest offset of each of some source partitions.
    typealias Offsets = [(partition: ConnectMap, offset: ConnectMap)]

    private struct State {
        var submitted = SubmittedRecords<ConnectMap, ConnectMap>()
        /// Offsets that could not be stored yet, oldest first.
        var unstored: Offsets = []
        var progress: TaskProgress
        /// The offsets that this task has stored.
        var stored: [ConnectMap: ConnectMap] = [:]
        /// What the source has delivered since it last started from the stored offsets.
        var attempt = Attempt.nothing
    }

    private enum Attempt {
        case nothing
        /// Only offsets that were already stored, such as those of an unfinished snapshot.
        case oldOffsets
        case newOffsets
    }

    private static let subject = "its offset commit"
    private static var now: ClientInstant { ClientLoop<ProducerCore>.now }

    private let task: TaskRun
    private let state: Mutex<State>
    /// Serializes offset commits, so that they stay in order.
    private let storing = AsyncMutex()

    init(_ task: TaskRun) {
        self.task = task
        state = Mutex(State(progress: TaskProgress(commitInterval: task.worker.flushInterval)))
    }

    /// Registers a record that is about to be sent.
    func submit(_ record: SourceRecord) -> Ticket {
        state.withLock { $0.submitted.submit(record.sourcePartition, record.sourceOffset) }
    }

    /// Lets the offsets advance past a record that is written or deliberately dropped.
    func acknowledge(_ ticket: Ticket) { state.withLock { $0.submitted.acknowledge(ticket) } }

    /// Stores the offsets of the acknowledged records, and passes them to `whenStored`. After an
    /// error, they are kept for the next call.
    func store(whenStored: (Offsets) -> Void) async throws {
        try await storing.take {
            let (offsets, hasAdvanced) = state.withLock { state in
                let found = state.submitted.takeCommittable()
                state.unstored += found.filter { !$0.position.isEmpty }.map { ($0.0, $0.1) }
                return (state.unstored, !found.isEmpty)
            }
            guard task.isCurrent() else { return }
            if !offsets.isEmpty {
                try await task.offsets.store(task.id.connector, offsets.map { ($0.0, $0.1) })
                whenStored(offsets)
            }
            if hasAdvanced || !offsets.isEmpty { finish(offsets) }
        }
    }

    /// Like `store`, but shows an error in the task's status. Returns whether it has succeeded.
    @discardableResult
    func storeOrReport(whenStored: (Offsets) -> Void) async -> Bool {
        do { try await store(whenStored: whenStored) } catch {
            guard !Task.isCancelled else { return false }
            task.context.reportError("cannot commit its source offsets: \(error)", of: Self.subject)
            return false
        }
        task.context.reportRecovery(of: Self.subject)
        return true
    }

    private func finish(_ offsets: Offsets) {
        state.withLock { state in
            state.unstored = []
            var isNew = offsets.isEmpty
            for (partition, offset) in offsets
            where state.stored.updateValue(offset, forKey: partition) != offset {
                isNew = true
            }
            guard isNew else {
                if state.attempt == .nothing { state.attempt = .oldOffsets }
                return state.progress.observe(hasInput: false, now: Self.now)
            }
            state.attempt = .newOffsets
            state.progress.commit()
        }
    }

    /// Records that the source starts again from the stored offsets, after an error.
    func restart() {
        state.withLock { state in
            if state.attempt == .oldOffsets { state.progress.restart(now: Self.now) }
            state.attempt = .nothing
        }
    }

    /// Returns why the task is stalled, or nil if it is not.
    func stall() -> String? {
        state.withLock { state in
            let hasInput = state.submitted.unacknowledged > 0 || !state.unstored.isEmpty
            state.progress.observe(hasInput: hasInput, now: Self.now)
            return state.progress.stall(at: Self.now)
        }
    }
}
