public import KafkaWire

/// An offset committed by a group.
public struct CommittedOffset: Sendable, Hashable {
    /// The offset of the next record to consume.
    public var offset: Offset
    /// The leader epoch of the previous record; `.none` if unknown.
    public var leaderEpoch: LeaderEpoch
    /// An arbitrary string stored with the offset.
    public var metadata: String

    public init(_ offset: Offset, leaderEpoch: LeaderEpoch = .none, metadata: String = "") {
        self.offset = offset
        self.leaderEpoch = leaderEpoch
        self.metadata = metadata
    }
}

/// Commits a consumer's positions, and initializes them from the group's committed offsets.
extension ConsumerCore {
    /// Commits `offsets`, or the positions of all assigned partitions if it is `nil`. The result is
    /// a `committed` output.
    ///
    /// - Throws: `invalidState` if `group.id` is not set, or if a subscribed consumer does not own
    ///   a partition, because another member may have committed a later offset; `closed` after
    ///   `shutDown`.
    public mutating func commit(
        _ offsets: [TopicPartition: CommittedOffset]?, waiter: UInt64?, now: ClientInstant
    ) throws(ClientError) {
        guard !isClosed else { throw .closed }
        guard let group else { throw .invalidState("committing offsets requires a group.id") }
        let offsets = offsets ?? positions
        if group.subscription != nil,
            let foreign = offsets.keys.filter({ partitions[$0] == nil }).min()
        {
            throw .invalidState("\(foreign) is not assigned to this member")
        }
        guard !offsets.isEmpty else {
            if let waiter { outputs.append(.committed(waiter, nil)) }
            return
        }
        enqueueCommit(offsets, waiter: waiter, deadline: now + settings.apiTimeout)
    }

    /// Throws if one of these partitions now belongs to a topic with another ID.
    package func checkUnchanged(_ known: [TopicPartition: KafkaUUID]) throws(ClientError) {
        for (id, current) in topicIDs(of: Array(known.keys)) where known[id] != current {
            throw .deletedTopic
        }
    }

    private mutating func enqueueCommit(
        _ offsets: [TopicPartition: CommittedOffset], waiter: UInt64?, deadline: ClientInstant
    ) {
        for (id, offset) in offsets { partitions[id]?.recordClaim(offset.offset) }
        let topicIDs = topicIDs(of: Array(offsets.keys))
        group?.member.commit(offsets, topicIDs: topicIDs, waiter: waiter, deadline: deadline)
    }

    /// Returns the IDs of the topics that these partitions were read from, where known.
    package func topicIDs(of ids: [TopicPartition]) -> [TopicPartition: KafkaUUID] {
        var topicIDs: [TopicPartition: KafkaUUID] = [:]
        for id in ids {
            let known =
                partitions[id].flatMap { $0.topicID ?? network.metadata.topics[id.topic]?.id }
                ?? group?.released[id]?.topicID
            if known != .zero { topicIDs[id] = known }
        }
        return topicIDs
    }

    /// Fetches the group's committed offsets. The result is a `fetched` output.
    ///
    /// - Throws: `invalidState` if `group.id` is not set; `closed` after `shutDown`.
    public mutating func fetchCommitted(
        _ ids: [TopicPartition], waiter: UInt64, now: ClientInstant
    ) throws(ClientError) {
        guard !isClosed else { throw .closed }
        guard group != nil else {
            throw .invalidState("fetching committed offsets requires a group.id")
        }
        for id in ids { network.refresh.add(id.topic) }
        group?.member.fetchOffsets(of: ids, waiter: waiter, deadline: now + settings.apiTimeout)
    }

    /// The positions of the assigned partitions, as offsets to commit.
    public var positions: [TopicPartition: CommittedOffset] {
        var positions: [TopicPartition: CommittedOffset] = [:]
        for id in order {
            guard let partition = partitions[id], let position = partition.position else {
                continue
            }
            positions[id] = CommittedOffset(position, leaderEpoch: partition.positionEpoch)
        }
        return positions
    }

    /// Whether commits for revoked partitions are still pending. Other members must not get those
    /// partitions until they complete.
    var hasCommitsOfRevoked: Bool {
        group?.member.commits.contains { commit in
            commit.offsets.keys.contains { partitions[$0] == nil }
        } ?? false
    }

    /// Auto-commits the positions that have changed since the last commit.
    mutating func commitPositions(_ now: ClientInstant) {
        var changed = positions.filter { partitions[$0.key]?.committed != $0.value.offset }
        for id in order where partitions[id]?.committed == nil {
            // Without a first commit, the next owner would apply `auto.offset.reset` again.
            if let start = partitions[id]?.rewinding?.lowerBound {
                changed[id] = CommittedOffset(start)
            }
        }
        guard !changed.isEmpty else { return }
        enqueueCommit(changed, waiter: nil, deadline: now + .seconds(5))
    }

    /// Warns if the next owner of a partition will skip its records, because the group has no
    /// offset and `auto.offset.reset` applies again. Committing one here would change where a group
    /// that never commits starts.
    mutating func warnOfSkip(releasing partition: ConsumedPartition) {
        guard let group, group.subscription != nil, group.departure == nil,
            case .latest? = settings.positionSearch,
            let start = partition.uncommittedStart,
            !group.member.commits.contains(where: { $0.offsets[partition.id] != nil })
        else { return }
        warnings.append(
            "the group has no offset for \(partition.id), so its next owner skips the records from "
                + "offset \(start) on; set auto.offset.reset=earliest to receive them")
    }

    /// Fetches the committed offsets of partitions, which are not consumed until then.
    mutating func awaitCommitted(
        _ ids: [TopicPartition], _ now: ClientInstant, after pause: Duration? = nil
    ) {
        guard !ids.isEmpty else { return }
        for id in ids { partitions[id]?.state = .awaitingCommitted }
        let generation = takeGeneration()
        group?.member.fetchOffsets(
            of: ids, waiter: nil, deadline: now + .seconds(1 << 30),
            notBefore: pause.map { now + $0 }, generation: generation)
    }

    func isAwaitingCommitted(_ id: TopicPartition) -> Bool {
        if case .awaitingCommitted = partitions[id]?.state { true } else { false }
    }

    mutating func advanceOffsets(_ now: ClientInstant) {
        for event in group?.member.takeExpired(now) ?? [] { take(event, now) }
        do throws(ClientError) { try group?.member.sendOffsets(&network, now) } catch {
            failGroup(error, now)
        }
    }

    /// Handles the result of a commit.
    mutating func committed(_ commit: Member.Commit, _ error: ClientError?, _ now: ClientInstant) {
        if error == nil {
            for (id, offset) in commit.offsets { partitions[id]?.committed = offset.offset }
            outputs.append(.hasCommitted(commit.offsets))
        }
        if let waiter = commit.waiter {
            outputs.append(.committed(waiter, error))
        } else if let error {
            warnings.append("an automatic commit has failed, so records may be repeated: \(error)")
        }
        if error?.kafkaError == .fencedInstanceID { failGroup(.fencedMember, now) }
    }

    /// Handles the result of an offset fetch. Partitions that were waiting for it start at their
    /// committed offsets.
    mutating func fetched(
        _ fetch: Member.OffsetFetch,
        _ result: Result<[TopicPartition: CommittedOffset], ClientError>, _ now: ClientInstant
    ) {
        if let waiter = fetch.waiter { return outputs.append(.fetched(waiter, result)) }
        // A partition that was assigned again or rewound since may have a later commit.
        let ids = fetch.partitions.filter { id in
            isAwaitingCommitted(id) && partitions[id]?.generation ?? .max < fetch.generation
        }
        switch result {
        case .success(let found): for id in ids { begin(id, at: found[id]) }
        case .failure(let error) where error.isReadDenial:
            emit(error)
            for id in ids { partitions[id]?.lastError = error }
            awaitCommitted(ids, now, after: Self.denialPause)
        case .failure(let error): failGroup(error, now)
        }
    }

    /// Starts consuming a partition at its committed offset, or according to `auto.offset.reset`.
    private mutating func begin(_ id: TopicPartition, at committed: CommittedOffset?) {
        guard let partition = partitions[id] else { return }
        // A rewound partition must still notice that its topic was recreated.
        let topicID = partition.topicID
        defer { partition.topicID = topicID }
        if let range = partition.rewinding, committed.map({ range.contains($0.offset) }) != true {
            partition.seek(to: range.lowerBound, generation: takeGeneration())
        } else if let committed {
            partition.seek(
                to: committed.offset, epoch: committed.leaderEpoch, generation: takeGeneration())
            partition.committed = committed.offset
        } else if let search = settings.positionSearch {
            partition.state = .unknown(search)
            if group?.hasReleasedPositions == true, settings.offsetReset != .earliest {
                partition.resetReason =
                    "the group has no offset for \(id), whose topic may be new or recreated"
            }
        } else {
            fail(
                partition,
                .offsetOutOfRange(
                    "the group has no committed offset for \(id), and auto.offset.reset is none"))
        }
    }

    /// Fails pending commits with `error`; by default only those that are not in flight.
    mutating func dropCommits(_ error: ClientError, all: Bool = false) {
        for commit in group?.member.dropCommits(all: all) ?? [] {
            if let waiter = commit.waiter { outputs.append(.committed(waiter, error)) }
        }
    }

    /// Fails all pending offset fetches with `error`.
    mutating func dropOffsetFetches(_ error: ClientError) {
        for fetch in group?.member.dropOffsetFetches() ?? [] {
            if let waiter = fetch.waiter { outputs.append(.fetched(waiter, .failure(error))) }
        }
    }
}
