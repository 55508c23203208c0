import KafkaProtocol
import KafkaWire

/// The operations of the share coordinator (API keys 83 to 87).
extension ShareMachine {
    /// The maximum number of ranges of a share-partition. A snapshot then fits in a 1 MiB batch.
    static let maxBatches = 45_000

    /// Runs an operation. The result must not be revealed until the log is committed.
    ///
    /// Errors: INVALID_REQUEST for a negative number, an invalid range, or a read or write of state
    /// that was never initialized; FENCED_LEADER_EPOCH; FENCED_STATE_EPOCH;
    /// UNKNOWN_TOPIC_OR_PARTITION; MESSAGE_TOO_LARGE beyond `maxBatches` ranges.
    public func perform(_ operation: ShareStateOperation, _ now: ClockReading) -> ShareStateResult {
        let key = operation.key
        do throws(ShareStateError) {
            try checkArguments(operation)
            try checkEpochs(operation)
            guard key.partition < environment.metadata.partitionCount(of: key.topicID) ?? 0 else {
                throw ShareStateError(code: .unknownTopicOrPartition)
            }
            switch operation.kind {
            case .initialize: initialize(key, operation.state, now)
            case .read: return .success(try read(key, operation.state.leaderEpoch, now))
            case .write: try merge(operation.state, into: key, leaderEpoch: nil, now)
            case .delete: if states[key] != nil { write([.snapshot(key, nil)]) }
            case .summary:
                var summary = states[key]?.state ?? ShareState()
                summary.batches = []
                return .success(summary)
            }
            return .success(ShareState())
        } catch {
            return .failure(error)
        }
    }

    private func invalid(_ message: String) -> ShareStateError {
        ShareStateError(code: .invalidRequest, message: message)
    }

    private func checkArguments(_ operation: ShareStateOperation) throws(ShareStateError) {
        func check(_ number: Int32, _ name: StaticString) throws(ShareStateError) {
            if number < 0 { throw invalid("The \(name) cannot be a negative number.") }
        }
        try check(operation.key.partition, "partition id")
        try check(operation.state.leaderEpoch, "leader epoch")
        try check(operation.state.stateEpoch, "state epoch")
        if let batch = operation.state.batches.first(where: { !$0.isValid }) {
            throw invalid("\(batch.firstOffset) to \(batch.lastOffset) is not a valid range.")
        }
    }

    private func checkEpochs(_ operation: ShareStateOperation) throws(ShareStateError) {
        let kind = operation.kind
        let isOfLeader = kind == .read || kind == .write
        guard let stored = states[operation.key] else {
            guard isOfLeader else { return }
            let name = kind == .read ? "Read" : "Write"
            throw invalid("\(name) operation on uninitialized share partition not allowed.")
        }
        if isOfLeader, operation.state.leaderEpoch < stored.highestLeaderEpoch {
            throw ShareStateError(code: .fencedLeaderEpoch)
        }
        if kind == .write || kind == .initialize,
            operation.state.stateEpoch < stored.state.stateEpoch
        {
            throw ShareStateError(code: .fencedStateEpoch)
        }
    }

    private func initialize(_ key: SharePartitionKey, _ initial: ShareState, _ now: ClockReading) {
        let offset = initial.startOffset
        // A repeated request must not discard the progress since the first one (KAFKA-20910).
        // Kafka 4.4 reuses an epoch for successive resets, so compare the start offset too.
        if let stored = states[key], stored.state.stateEpoch == initial.stateEpoch,
            offset == stored.initialOffset || offset == -1
        {
            return
        }
        let state = ShareState(
            stateEpoch: initial.stateEpoch, startOffset: offset,
            deliveryCompleteCount: offset == -1 ? -1 : 0)
        write([snapshot(state, of: key, now)])
    }

    private func read(
        _ key: SharePartitionKey, _ leaderEpoch: Int32, _ now: ClockReading
    ) throws(ShareStateError) -> ShareState {
        var state = states[key]?.state ?? ShareState()
        if state.leaderEpoch != leaderEpoch {
            try merge(ShareState(), into: key, leaderEpoch: leaderEpoch, now)
            state.leaderEpoch = leaderEpoch
        }
        return state
    }

    /// Writes a change as an update, or as a snapshot if there have been enough updates.
    ///
    /// - Parameter leaderEpoch: The leader epoch to store, or `nil` to keep the current one.
    private func merge(
        _ change: ShareStateWrite, into key: SharePartitionKey, leaderEpoch: Int32?,
        _ now: ClockReading
    ) throws(ShareStateError) {
        guard let record = try record(of: change, key, leaderEpoch, now) else { return }
        write([record])
    }

    /// This is separate from `merge` so that no copy of the ranges is alive during the replay,
    /// which can then change them in place.
    private func record(
        of change: ShareStateWrite, _ key: SharePartitionKey, _ leaderEpoch: Int32?,
        _ now: ClockReading
    ) throws(ShareStateError) -> ShareRecord? {
        guard let stored = states[key] else { return nil }
        var next = stored.state
        next.leaderEpoch = leaderEpoch ?? next.leaderEpoch
        // Writes may arrive out of order, so neither number may decrease.
        if (change.startOffset, change.deliveryCompleteCount)
            > (next.startOffset, next.deliveryCompleteCount)
        {
            next.startOffset = change.startOffset
            next.deliveryCompleteCount = change.deliveryCompleteCount
        }
        try checkSize(change.batches)
        var added: [ShareStateBatch] = []
        added.merge(change.batches, startOffset: next.startOffset)
        // Merging at most doubles the number of ranges.
        let mayOverflow = 2 * (next.batches.count + added.count) > Self.maxBatches
        let isSnapshot = stored.updates >= settings.updatesPerSnapshot
        if isSnapshot || mayOverflow {
            next.batches.merge(added, startOffset: next.startOffset)
            try checkSize(next.batches)
        }
        if isSnapshot { return snapshot(next, of: key, now) }
        return .update(
            key,
            ShareUpdateValue(
                snapshotEpoch: stored.snapshotEpoch, leaderEpoch: next.leaderEpoch,
                startOffset: next.startOffset, deliveryCompleteCount: next.deliveryCompleteCount,
                stateBatches: added.converted()))
    }

    private func checkSize(_ batches: [ShareStateBatch]) throws(ShareStateError) {
        guard batches.count > Self.maxBatches else { return }
        throw ShareStateError(
            code: .messageTooLarge,
            message: "The share partition would have \(batches.count) state batches; the limit is "
                + "\(Self.maxBatches).")
    }

    private func snapshot(
        _ state: ShareState, of key: SharePartitionKey, _ now: ClockReading
    ) -> ShareRecord {
        let epoch = states[key].map { $0.snapshotEpoch &+ 1 } ?? 0
        return .snapshot(
            key,
            ShareSnapshotValue(state, epoch: epoch, createdMs: now.wallMs, writtenMs: now.wallMs))
    }
}
