import KafkaProtocol
import KafkaWire

/// The share coordinator for one partition of `__share_group_state`: it stores the delivery state
/// that partition leaders report (KIP-932).
///
/// The topic is not compacted. Instead, the machine periodically writes snapshots of idle
/// share-partitions, and deletes the records below the oldest current snapshot.
public final class ShareMachine: CoordinatorMachine {
    public var outbox = CoordinatorOutbox<ShareRecord, ShareCommand>()
    /// The settings and cluster metadata. It must be set before any operation.
    public var environment = GroupEnvironment.none
    private(set) var states: [SharePartitionKey: StoredShareState] = [:]
    /// When the periodic tasks are due, in monotonic milliseconds.
    private var nextSnapshots = Int64.max
    private var nextPruning = Int64.max
    /// The first offset that was still needed at the last pruning.
    private var firstNeeded = Offset.zero
    /// The topics that had state but no metadata at the last pruning.
    private var missingTopics: Set<KafkaUUID> = []

    /// Creates an empty machine, into which the log is then replayed.
    public init() {}

    var settings: GroupSettings.ShareState { environment.settings.shareState }

    /// The number of share-partitions that have state.
    public var sharePartitionCount: Int { states.count }

    public func replay(_ record: ShareRecord, at offset: Offset, by writer: RecordWriter) {
        switch record {
        case .snapshot(let key, let value?):
            states[key, default: StoredShareState(at: offset)].replay(value, at: offset)
        case .snapshot(let key, nil): states[key] = nil
        case .update(let key, let value?):
            // If its snapshot was pruned, a later snapshot or tombstone replaces the result.
            states[key, default: StoredShareState(at: offset)].replay(value)
        case .update(_, nil): break
        }
    }

    public func replay(_ marker: CoordinatorMarker) {}

    public func loaded(_ now: ClockReading) {
        nextSnapshots = now.monotonicMs + settings.idleSnapshotIntervalMs
        nextPruning = now.monotonicMs + settings.pruneIntervalMs
    }

    public func unload(_ error: KafkaError) {}

    public var nextDeadline: Int64? { min(nextSnapshots, nextPruning) }

    public func timersDue(_ now: ClockReading, expiryMs: Int64) {
        if now.monotonicMs >= nextSnapshots {
            nextSnapshots = now.monotonicMs + settings.idleSnapshotIntervalMs
            snapshotIdleStates(now)
        }
        if now.monotonicMs >= nextPruning {
            nextPruning = now.monotonicMs + settings.pruneIntervalMs
            prune()
        }
    }

    /// Deletes the state of a deleted topic.
    public func topicDeleted(_ id: KafkaUUID) {
        for key in states.keys.filter({ $0.topicID == id }).sorted() {
            write([.snapshot(key, nil)])
        }
    }

    /// Repeats old snapshots, so that they do not prevent pruning.
    private func snapshotIdleStates(_ now: ClockReading) {
        guard !states.values.allSatisfy(\.isIdle) else { return }
        for (key, stored) in states.sorted(by: { $0.key < $1.key }) {
            let age = now.wallMs.saturatingDifference(stored.writtenMs)
            guard age >= settings.idleSnapshotIntervalMs || age < 0 else { continue }
            let value = ShareSnapshotValue(
                stored.state, epoch: stored.snapshotEpoch &+ 1, createdMs: stored.createdMs,
                writtenMs: now.wallMs)
            write([.snapshot(key, value)])
        }
    }

    private func prune() {
        // Topics that were deleted while no coordinator was active still have state. Require two
        // observations, because the metadata may lag behind the log just after a load.
        let missing = Set(states.keys.map(\.topicID)).filter {
            environment.metadata.partitionCount(of: $0) == nil
        }
        for id in missing.intersection(missingTopics).sorted() { topicDeleted(id) }
        missingTopics = missing
        // Stay one interval behind: with `martlet.durability=replicated`, a new snapshot may not be
        // on disk yet, and a power failure must not lose both it and its predecessors.
        if firstNeeded > .zero { outbox.perform(.prune(before: firstNeeded)) }
        firstNeeded = states.values.lazy.map(\.snapshotOffset).min() ?? outbox.nextOffset
    }
}

/// Actions that the share coordinator delegates to the broker.
public enum ShareCommand: Equatable, Sendable {
    /// Deletes the records of the coordinator's partition below an offset.
    case prune(before: Offset)
}
