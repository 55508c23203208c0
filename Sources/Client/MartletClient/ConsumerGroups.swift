public import ClientCore
public import KafkaWire

/// Consumer group membership and offset commits.
extension Consumer {
    /// Subscribes to topics as a member of the group. Each partition is assigned to one member.
    ///
    /// - Parameter onRebalance: called when partitions are assigned or revoked, one event at a
    ///   time. Revoked partitions are released only after the handler returns, so it can commit
    ///   their offsets first.
    /// - Throws: `invalidState` if `group.id` is not set.
    public func subscribe(
        to topics: [String],
        onRebalance: (@Sendable (RebalanceEvent) async -> Void)? = nil
    ) throws(ClientError) {
        try subscribe(.topics(topics), onRebalance)
    }

    /// Subscribes to all topics whose full name satisfies the predicate, including topics created
    /// later.
    ///
    /// - Parameter pattern: the equivalent RE2J expression. It is used with the `consumer`
    ///   protocol, where the coordinator does the matching.
    public func subscribe(
        pattern: String, matching predicate: @escaping @Sendable (String) -> Bool,
        onRebalance: (@Sendable (RebalanceEvent) async -> Void)? = nil
    ) throws(ClientError) {
        try subscribe(.pattern(pattern, matches: predicate), onRebalance)
    }

    private func subscribe(
        _ subscription: Subscription, _ handler: (@Sendable (RebalanceEvent) async -> Void)?
    ) throws(ClientError) {
        waiters.setHandler(handler)
        try change { core throws(ClientError) in
            try core.subscribe(subscription, now: ClientLoop<ConsumerCore>.now)
        }
    }

    /// Commits `offsets`, or by default the positions of all assigned partitions, and waits for the
    /// result.
    ///
    /// - Throws: `broker` if the group has rebalanced without this member; `timedOut`;
    ///   `invalidState` if `group.id` is not set.
    public func commit(
        _ offsets: [TopicPartition: CommittedOffset]? = nil
    ) async throws(ClientError) {
        reader.reportProgress()
        let error: ClientError? = await withCheckedContinuation { continuation in
            let id = waiters.add(.commit(continuation))
            let refused = loop.enter { core, now -> (result: ClientError?, wakes: Bool) in
                do throws(ClientError) {
                    try core.commit(offsets, waiter: id, now: now)
                    return (nil, true)
                } catch { return (error, false) }
            }
            if let refused { waiters.emit(.committed(id, refused)) }
        }
        if let error { throw error }
    }

    /// Returns the group's committed offsets. Partitions without one are omitted.
    ///
    /// - Throws: the same errors as `commit`.
    public func committed(
        _ partitions: [TopicPartition]
    ) async throws(ClientError) -> [TopicPartition: CommittedOffset] {
        let found = await withCheckedContinuation { continuation in
            let id = waiters.add(.committed(continuation))
            let refused = loop.enter { core, now -> (result: ClientError?, wakes: Bool) in
                do throws(ClientError) {
                    try core.fetchCommitted(partitions, waiter: id, now: now)
                    return (nil, true)
                } catch { return (error, false) }
            }
            if let refused { waiters.emit(.fetched(id, .failure(refused))) }
        }
        return try found.get()
    }

    /// The consumer's group membership, for committing its offsets in a transaction; `nil` if
    /// `group.id` is not set.
    public var groupMetadata: ConsumerGroupMetadata? {
        loop.enter { core, _ in (core.groupMetadata, false) }
    }

    /// The position of each assigned partition: the offset after the last record that the
    /// application has processed.
    public var positions: [TopicPartition: CommittedOffset] {
        reader.reportProgress()
        return loop.enter { core, _ in (core.positions, false) }
    }
}
