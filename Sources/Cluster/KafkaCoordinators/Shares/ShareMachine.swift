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
    private(set) var states = SlotTable<SharePartitionKey, StoredShareState>()
    /// The share-partitions of each topic that have state.
    private(set) var keysByTopic = TopicIndex<KafkaUUID, SharePartitionKey>()
    /// The snapshots of idle share-partitions that are in progress; `nil` between rounds.
    private var snapshotSweep: Sweep?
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
            create(key, at: offset)
            states[key]?.replay(value, at: offset)
        case .snapshot(let key, nil):
            states[key] = nil
            keysByTopic.remove(key, from: key.topicID)
        case .update(let key, let value?):
            // If its snapshot was pruned, a later snapshot or tombstone replaces the result.
            create(key, at: offset)
            states[key]?.replay(value)
        case .update(_, nil): break
        }
    }

    /// Creates the state of a share-partition, unless it exists.
    private func create(_ key: SharePartitionKey, at offset: Offset) {
        guard states[key] == nil else { return }
        states[key] = StoredShareState(at: offset)
        keysByTopic.insert(key, in: key.topicID)
    }

    public func replay(_ marker: CoordinatorMarker) {}

    public func loaded(_ now: ClockReading) {
        nextSnapshots = now.monotonicMs + settings.idleSnapshotIntervalMs
        nextPruning = now.monotonicMs + settings.pruneIntervalMs
    }

    public func unload(_ error: KafkaError) {}

    public var nextDeadline: Int64? { min(nextSnapshots, nextPruning) }

    public func timersDue(_ now: ClockReading, expiryMs: Int64) {
        var budget = WorkBudget()
        if now.monotonicMs >= nextSnapshots {
            guard snapshotIdleStates(now, &budget) else { return }
            nextSnapshots = now.monotonicMs + settings.idleSnapshotIntervalMs
        }
        if now.monotonicMs >= nextPruning {
            nextPruning = now.monotonicMs + settings.pruneIntervalMs
            prune(&budget)
        }
    }

    /// Deletes state of a deleted topic, and returns whether none is left.
    func deleteState(ofTopic id: KafkaUUID, _ budget: inout WorkBudget) -> Bool {
        let keys = keysByTopic[id].sorted().prefix(WorkBudget.slice)
        budget.spend(keys.count)
        write(keys.map { .snapshot($0, nil) })
        return keysByTopic[id].isEmpty
    }

    /// Repeats old snapshots, so that they do not prevent pruning. Returns whether the round is
    /// complete.
    private func snapshotIdleStates(_ now: ClockReading, _ budget: inout WorkBudget) -> Bool {
        if snapshotSweep == nil, states.values.allSatisfy(\.isIdle) { return true }
        var sweep = snapshotSweep ?? Sweep()
        while let (key, stored) = states.next(&sweep, &budget) {
            let age = now.wallMs.saturatingDifference(stored.writtenMs)
            guard age >= settings.idleSnapshotIntervalMs || age < 0 else { continue }
            let value = ShareSnapshotValue(
                stored.state, epoch: stored.snapshotEpoch &+ 1, createdMs: stored.createdMs,
                writtenMs: now.wallMs)
            write([.snapshot(key, value)])
            budget.spend(WorkBudget.operation)
        }
        snapshotSweep = sweep.isFinished ? nil : sweep
        return sweep.isFinished
    }

    private func prune(_ budget: inout WorkBudget) {
        // Topics that were deleted while no coordinator was active still have state. Require two
        // observations, because the metadata may lag behind the log just after a load.
        let missing = Set(keysByTopic.topics).filter {
            environment.metadata.partitionCount(of: $0) == nil
        }
        // The next pruning deletes the state that exceeds the budget.
        var removal = TopicRemoval(missing.intersection(missingTopics).sorted().map { ("", $0) })
        removal.advance(in: self, &budget)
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
