package import KafkaWire

/// The offset after a record or a batch, with the assignment under which it was delivered.
package struct ConsumedInput: Sendable {
    package let partition: TopicPartition
    package let next: CommittedOffset
    let generation: UInt64

    /// Creates the offset after a batch.
    package init(after batch: ConsumerBatch) {
        partition = batch.partition
        next = CommittedOffset(batch.nextOffset, leaderEpoch: batch.leaderEpoch)
        generation = batch.generation
    }

    /// Creates the offset after a record.
    package init(after record: ConsumerRecord) {
        partition = record.source.partition
        next = CommittedOffset(
            record.offset + 1, leaderEpoch: record.leaderEpoch.map { LeaderEpoch($0) } ?? .none)
        generation = record.source.generation
    }
}

/// Decides whether the offsets of delivered records may still be committed (ADR 75).
extension ConsumerCore {
    /// The offsets that a transaction may commit, and the membership that fences them.
    package typealias Claim = (
        offsets: [TopicPartition: CommittedOffset], group: ConsumerGroupMetadata
    )

    /// Returns whether the partition has been assigned, and not rewound, since the delivery.
    package func owns(_ input: ConsumedInput) -> Bool {
        partitions[input.partition].map { $0.ownedSince <= input.generation } ?? false
    }

    /// Returns whether the input can be committed after a rebalance that keeps its partition:
    /// `true` now, `false` once the rebalance has ended, and `nil` never.
    package func mayRetryCommit(after input: ConsumedInput) -> Bool? {
        guard owns(input), partitions[input.partition]?.isRevoked == false, let group,
            group.subscription != nil, group.departure == nil
        else { return nil }
        return group.member.isStable && !group.member.mustRejoin
    }

    /// Marks the input as processed, and commits its offset.
    ///
    /// - Throws: an `isRebalance` error if the consumer no longer owns it; the errors of `commit`.
    package mutating func commit(after input: ConsumedInput, waiter: UInt64, now: ClientInstant)
        throws(ClientError)
    {
        guard !isClosed else { throw .closed }
        guard group != nil else { throw .invalidState("committing offsets requires a group.id") }
        guard owns(input) else { throw .revoked("\(input.partition)") }
        consumed(
            input.partition, generation: input.generation, to: input.next.offset,
            epoch: input.next.leaderEpoch)
        try commit([input.partition: input.next], waiter: waiter, now: now)
    }

    /// Returns the offsets after `inputs` or, for `nil`, the positions.
    ///
    /// - Throws: an `isRebalance` error if some of the records may have been delivered again since;
    ///   `invalidState` if `group.id` is not set.
    package mutating func claim(_ inputs: [ConsumedInput]?) throws(ClientError) -> Claim {
        guard let metadata = groupMetadata else {
            throw .invalidState("committing offsets requires a group.id")
        }
        // The coordinator checks the epoch, so it rejects the offsets once another member can own a
        // released partition.
        let revoked = inputs?.first { input in
            guard !owns(input) else { return false }
            guard let release = group?.released[input.partition] else { return true }
            return release.since > input.generation || release.epoch != metadata.generation
        }
        if revoked != nil || inputs == nil && exchange(&hasLostInput, with: false) {
            throw .revoked(revoked.map { "\($0.partition)" } ?? "a partition")
        }
        var offsets = inputs == nil ? positions : [:]
        for input in inputs ?? [] { offsets[input.partition] = input.next }
        for (id, offset) in offsets {
            partitions[id]?.sentOffset = offset.offset
            partitions[id]?.recordClaim(offset.offset)
        }
        return (offsets, metadata)
    }

    /// Moves partitions back to their committed offsets, or to where reading started if nothing
    /// was committed since. The records that were delivered can no longer be committed.
    ///
    /// - Parameter inputs: selects the partitions that are still owned; `nil` for all.
    /// - Throws: `invalidState` if `group.id` is not set; `closed`.
    package mutating func rewind(_ inputs: [ConsumedInput]?, now: ClientInstant)
        throws(ClientError)
    {
        guard !isClosed else { throw .closed }
        guard group != nil else { throw .invalidState("rewinding requires a group.id") }
        if inputs == nil { hasLostInput = false }
        let selected = inputs.map { Set($0.filter(owns).map(\.partition)).sorted() } ?? order
        var rewound: [TopicPartition] = []
        for id in selected {
            guard let partition = partitions[id], let range = partition.committable else {
                continue
            }
            partition.lookUp(.earliest, generation: takeGeneration())
            partition.ownedSince = partition.generation
            partition.rewinding = range
            rewound.append(id)
            discard { $0.partition == id }
        }
        awaitCommitted(rewound, now)
    }
}

extension ClientError {
    fileprivate static func revoked(_ partition: String) -> ClientError {
        .broker(
            .illegalGeneration,
            message: "\(partition) was revoked or rewound after its records were delivered, so "
                + "their offsets cannot be committed")
    }
}
