public import ClientCore
public import KafkaWire

/// Consumer group membership and offset commits.
extension Consumer {
    /// Subscribes to topics as a member of the group. Each partition is assigned to one member.
    ///
    /// - Parameter onRebalance: called when partitions are assigned or revoked, one event at a
    ///   time. No record of those partitions is handed out while it runs, so it can `seek` in new
    ///   ones. Revoked partitions are released only after it returns, so it can commit them first.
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
        runner.setHandler(handler)
        try runner.change { core, now throws(ClientError) in
            core.awaitsHandler = handler != nil
            try core.subscribe(subscription, now: now)
        }
    }

    /// The topics or the pattern of the last `subscribe`; `nil` without a subscription.
    public var subscription: Subscription? { runner.read(\.subscription) }

    /// Releases all partitions. A subscribed consumer notifies its rebalance handler, commits if
    /// auto-commit is enabled, and leaves its group. It can then subscribe or be assigned
    /// partitions again.
    ///
    /// - Throws: `timedOut` after `default.api.timeout.ms`, in which case the consumer keeps trying
    ///   to leave; `closed`; `invalidState` in the rebalance handler.
    public func unsubscribe() async throws(ClientError) {
        guard !runner.isInHandler else {
            throw .invalidState("a rebalance handler cannot unsubscribe; use a task of its own")
        }
        var deadline = ClientLoop<ConsumerCore>.now
        let (_, call) = runner.waiters.commits.start(on: loop) { core, id, now in
            deadline = now + core.settings.apiTimeout
            core.unsubscribe(waiter: id)
        }
        runner.progress.invalidate()
        loop.at(deadline) { [weak call] in call?.end(.failure(.timedOut("leaving the group"))) }
        try await call.value(on: loop)
    }

    /// Commits `offsets`, or by default the positions of all assigned partitions, and waits for the
    /// result. **The positions exclude the record or batch that was handed out last**, because it
    /// may still be in progress. To include it, use `commit(after:)`.
    ///
    /// - Throws: `broker` if the group has rebalanced without this member; `timedOut`;
    ///   `invalidState` if `group.id` is not set; `cancelled`.
    public func commit(
        _ offsets: [TopicPartition: CommittedOffset]? = nil
    ) async throws(ClientError) {
        try await runner.waiters.commits.run(on: loop) { core, id, now throws(ClientError) in
            runner.progress.apply(to: &core)
            try core.commit(offsets, waiter: id, now: now)
        }
    }

    /// Commits offsets that were read from the topics with these IDs, unless one was deleted.
    package func commit(
        _ offsets: [TopicPartition: CommittedOffset], topicIDs: [TopicPartition: KafkaUUID]
    ) async throws(ClientError) {
        try await runner.waiters.commits.run(on: loop) { core, id, now throws(ClientError) in
            try core.checkUnchanged(topicIDs)
            try core.commit(offsets, waiter: id, now: now)
        }
    }

    /// Commits this record and all earlier ones of its partition, and waits for the result. A call
    /// for an earlier record does not move the offset back, unless `seek` was called in between.
    ///
    /// - Returns: `false` if a rebalance or `rewind` has prevented the commit. A loop can continue:
    ///   the partition restarts at the group's offset, or by `auto.offset.reset` if it has none.
    /// - Throws: the other errors of `commit(_:)`.
    @discardableResult
    public func commit(after record: ConsumerRecord) async throws(ClientError) -> Bool {
        try await commit(after: ConsumedInput(after: record))
    }

    /// Commits this batch and all earlier ones of its partition, like the overload for a record.
    @discardableResult
    public func commit(after batch: ConsumerBatch) async throws(ClientError) -> Bool {
        try await commit(after: ConsumedInput(after: batch))
    }

    private func commit(after input: ConsumedInput) async throws(ClientError) -> Bool {
        let settings = runner.read(\.settings)
        let deadline = ClientLoop<ConsumerCore>.now + settings.apiTimeout
        // A rebalance also rejects the commits of partitions that stay, which no one repeats.
        var retry = ConsumerCore.CommitRetry.now
        while retry != .never, ClientLoop<ConsumerCore>.now < deadline {
            if retry == .now, try await tryCommit(after: input) { return true }
            do { try await Task.sleep(for: settings.network.retryBackoff) } catch { return false }
            retry = runner.read { $0.retryOfCommit(after: input) }
        }
        return false
    }

    /// Returns `false` if a rebalance has prevented the commit.
    private func tryCommit(after input: ConsumedInput) async throws(ClientError) -> Bool {
        do throws(ClientError) {
            try await runner.waiters.commits.run(on: loop) { core, id, now throws(ClientError) in
                try core.commit(after: input, waiter: id, now: now)
            }
            return true
        } catch {
            guard error.isRebalance else { throw error }
            return false
        }
    }

    /// Delivers all records again that are not committed: each partition returns to the group's
    /// committed offset, or to where reading started if nothing was committed since. Call it before
    /// you iterate again after an error. It waits for no broker.
    ///
    /// - Throws: `invalidState` if `group.id` is not set.
    public func rewind() throws(ClientError) {
        try runner.move { core, now throws(ClientError) in try core.rewind(nil, now: now) }
    }

    /// Returns the group's committed offsets. Partitions without one are omitted.
    ///
    /// - Throws: the same errors as `commit`.
    public func committed(
        _ partitions: [TopicPartition]
    ) async throws(ClientError) -> [TopicPartition: CommittedOffset] {
        try await runner.waiters.committed.run(on: loop) { core, id, now throws(ClientError) in
            try core.fetchCommitted(partitions, waiter: id, now: now)
        }
    }

    /// The consumer's group membership, for committing its offsets in a transaction; `nil` if
    /// `group.id` is not set.
    public var groupMetadata: ConsumerGroupMetadata? {
        loop.enter { core, _ in (core.groupMetadata, false) }
    }

    /// The position of each assigned partition: the offset after the last record that the
    /// application has processed.
    public var positions: [TopicPartition: CommittedOffset] {
        runner.read(\.positions)
    }
}
