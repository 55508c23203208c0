package import KafkaWire

/// The offset after a record or a batch, with the assignment under which it was delivered.
package struct ConsumedInput: Sendable {
    package let partition: TopicPartition
    package let next: CommittedOffset
    package let generation: UInt64

    fileprivate init(_ partition: ConsumedPartition, at position: Offset) {
        self.partition = partition.id
        next = CommittedOffset(position, leaderEpoch: partition.positionEpoch)
        generation = partition.generation
    }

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

    /// Returns whether this was delivered after `other`, with no seek between them.
    func follows(_ other: ConsumedInput) -> Bool {
        generation == other.generation && next.offset > other.next.offset
    }
}

/// Decides whether the offsets of delivered records may still be committed (ADR 75).
extension ConsumerCore {
    /// The offsets that a transaction may commit, and the membership and topics that fence them.
    package typealias Claim = (
        offsets: [TopicPartition: CommittedOffset], group: ConsumerGroupMetadata,
        topicIDs: [TopicPartition: KafkaUUID]
    )

    /// Returns the processed records of a partition; `nil` if it has no position.
    package func processed(_ id: TopicPartition) -> ConsumedInput? {
        guard let partition = partitions[id], let position = partition.position else { return nil }
        return ConsumedInput(partition, at: position)
    }

    /// Continues after the input, if the consumer still owns it. Unlike after a seek, the consumer
    /// notices if the topic was recreated meanwhile.
    package mutating func seek(after input: ConsumedInput) throws(ClientError) {
        guard owns(input) else { return }
        let topicID = partitions[input.partition]?.topicID
        try seek(input.partition, to: input.next.offset, epoch: input.next.leaderEpoch)
        partitions[input.partition]?.topicID = topicID
    }

    /// Returns whether the partition has stayed assigned since the delivery, and was neither
    /// rewound nor replaced by that of a new topic.
    package func owns(_ input: ConsumedInput) -> Bool {
        partitions[input.partition].map { $0.ownedSince <= input.generation } ?? false
    }

    /// Returns whether the last metadata reports that a topic does not exist.
    package func isMissing(topic: String) -> Bool {
        network.metadata.topics[topic]?.error == .unknownTopicOrPartition
    }

    /// When a commit that a rebalance has rejected can be repeated.
    package enum CommitRetry: Sendable {
        case now
        case afterRebalance
        /// The member has lost the partition.
        case never
    }

    /// Returns when the input can be committed.
    package func retryOfCommit(after input: ConsumedInput) -> CommitRetry {
        guard owns(input), partitions[input.partition]?.isRevoked == false, let group,
            group.subscription != nil, group.departure == nil,
            network.metadata.partition(input.partition) != nil
        else { return .never }
        return group.member.isStable && !group.member.mustRejoin ? .now : .afterRebalance
    }

    /// Marks the input as processed, and commits its offset. If a later record was passed since
    /// the last seek, commits the offset after that one instead.
    ///
    /// - Throws: an `isRebalance` error if the consumer no longer owns it; the errors of `commit`.
    package mutating func commit(after input: ConsumedInput, waiter: UInt64, now: ClientInstant)
        throws(ClientError)
    {
        guard !isClosed else { throw .closed }
        guard group != nil else { throw .invalidState("committing offsets requires a group.id") }
        guard owns(input) else { throw .revoked("\(input.partition)") }
        var input = input
        if let last = partitions[input.partition]?.lastDone, last.follows(input) { input = last }
        partitions[input.partition]?.lastDone = input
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
        return (offsets, metadata, topicIDs(of: Array(offsets.keys)))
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
            let topicID = partition.topicID
            partition.lookUp(.earliest, generation: takeGeneration())
            partition.topicID = topicID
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
