public import ClientCore
public import KafkaWire

/// The operations of an open transaction. It must not be used after the transaction ends.
public struct Transaction: Sendable {
    let producer: Producer

    /// Sends a record in the transaction and waits until it is acknowledged.
    ///
    /// - Throws: the same errors as `Producer.send`. The transaction must then be aborted.
    nonisolated(nonsending)
        public func send(_ record: ProducerRecord) async throws(ClientError) -> RecordMetadata
    {
        try await producer.send(record)
    }

    /// Sends a record in the transaction without waiting for its acknowledgement. If it fails, so
    /// does the commit.
    nonisolated(nonsending)
        public func enqueue(_ record: ProducerRecord) async throws(ClientError)
    {
        try await producer.enqueue(record)
    }

    /// Adds a group's offsets to the transaction, so that they are committed only if it commits
    /// (KIP-447).
    ///
    /// - Throws: `broker` if the member is no longer in the group; `timedOut` after `max.block.ms`.
    ///   The transaction must then be aborted.
    public func sendOffsets(
        _ offsets: [TopicPartition: CommittedOffset], of group: ConsumerGroupMetadata
    ) async throws(ClientError) {
        try await producer.transactionCall { core, waiter, now in
            core.sendOffsets(offsets, of: group, waiter: waiter, now: now)
        }
    }

    /// Adds the offsets after these batches to the transaction, for the consumer's group.
    ///
    /// - Throws: `invalidState` if the consumer has no `group.id`; otherwise the same errors as
    ///   `sendOffsets(_:of:)`.
    // A call without batches must resolve to `sendOffsets(of:)`.
    @_disfavoredOverload
    public func sendOffsets(
        after batches: ConsumerBatch..., of consumer: Consumer
    ) async throws(ClientError) {
        guard let group = consumer.groupMetadata else {
            throw .invalidState("committing offsets requires a group.id")
        }
        var offsets: [TopicPartition: CommittedOffset] = [:]
        for batch in batches {
            offsets[batch.partition] = CommittedOffset(
                batch.nextOffset, leaderEpoch: batch.leaderEpoch)
        }
        try await sendOffsets(offsets, of: group)
    }

    /// Adds the consumer's current positions to the transaction.
    ///
    /// - Throws: the same errors as `sendOffsets(after:of:)`.
    public func sendOffsets(of consumer: Consumer) async throws(ClientError) {
        guard let group = consumer.groupMetadata else {
            throw .invalidState("committing offsets requires a group.id")
        }
        try await sendOffsets(consumer.positions, of: group)
    }
}

/// Transactions for a producer with a `transactional.id` (KIP-98). Consumers with `read_committed`
/// see either all of a transaction's records and offsets or none.
extension Producer {
    /// Runs `body` in a transaction: commits when it returns, aborts when it throws.
    ///
    ///     try await producer.withTransaction { transaction in
    ///         for bird in birds { try await transaction.enqueue(bird) }
    ///     }
    ///
    /// If the commit gets no response within `max.block.ms`, this throws `timedOut`, although the
    /// transaction may still be committed. Once another producer with the same id has fenced this
    /// one, it always throws `fenced`.
    /// - Throws: any error of `body`; `ClientError` if the commit fails.
    nonisolated(nonsending)
        public func withTransaction<Result>(
            _ body: nonisolated(nonsending) (Transaction) async throws -> Result
        ) async throws -> Result
    {
        let transaction = try await beginTransaction()
        do {
            let result = try await body(transaction)
            try await commitTransaction()
            return result
        } catch {
            // The original error is more informative than a failure of the abort.
            if isInTransaction { try? await abortTransaction() }
            throw error
        }
    }

    /// Fences earlier producers with the same transactional id, and completes any transaction that
    /// they left open. The first transaction does this implicitly.
    ///
    /// - Throws: `timedOut` after `max.block.ms`; `broker` if the coordinator rejects the request;
    ///   `invalidState` if `transactional.id` is not set.
    public func initTransactions() async throws(ClientError) {
        try await transactionCall { core, waiter, now in
            core.prepareTransactions(waiter: waiter, now: now)
        }
    }

    /// Begins a transaction, which must be ended with `commitTransaction` or `abortTransaction`.
    /// See also `withTransaction`.
    ///
    /// - Throws: the same errors as `initTransactions`; `invalidState` if a transaction is already
    ///   open.
    public func beginTransaction() async throws(ClientError) -> Transaction {
        try await transactionCall { core, waiter, now in
            core.beginTransaction(waiter: waiter, now: now)
        }
        return Transaction(producer: self)
    }

    /// Waits for all records and offsets of the transaction, then commits it.
    ///
    /// - Throws: the error that failed the transaction, which must then be aborted; `timedOut` if
    ///   the outcome is still unknown after `max.block.ms`; `fenced`.
    public func commitTransaction() async throws(ClientError) {
        try await transactionCall { core, waiter, now in
            core.endTransaction(commits: true, waiter: waiter, now: now)
        }
    }

    /// Aborts the transaction, so that `read_committed` consumers never see its records. Unsent
    /// records fail with `transactionAborted`.
    ///
    /// - Throws: the same errors as `commitTransaction`.
    public func abortTransaction() async throws(ClientError) {
        try await transactionCall { core, waiter, now in
            core.endTransaction(commits: false, waiter: waiter, now: now)
        }
        // After an abort the caller expects enqueued records to have failed, so `flush` must not
        // throw for them.
        _ = waiters.takeFailure()
    }

    /// Whether a transaction is open.
    public var isInTransaction: Bool { loop.enter { core, _ in (core.isInTransaction, false) } }

    func transactionCall(
        _ call: (inout ProducerCore, UInt64, ClientInstant) -> Void
    ) async throws(ClientError) {
        let error: ClientError? = await withCheckedContinuation { continuation in
            let id = waiters.add(.resumption(continuation))
            loop.enter { core, now in
                call(&core, id, now)
                return ((), true)
            }
        }
        if let error { throw error }
    }
}
