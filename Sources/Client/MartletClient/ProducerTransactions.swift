public import ClientCore
public import KafkaWire

/// The operations of an open transaction. It must not be used after the transaction ends. Once the
/// body of `withTransaction` has returned, the calls on its transaction throw `invalidState`.
public struct Transaction: Sendable {
    let producer: Producer
    /// `nil` outside `withTransaction`.
    var scope: TransactionScope?

    /// `nil` unless `withTransaction` can continue after a rebalance.
    private var input: TransactionScope? { scope?.survivesRebalance == true ? scope : nil }

    /// Sends a record in the transaction and waits until it is acknowledged.
    ///
    /// - Throws: the same errors as `Producer.send`. The transaction must then be aborted.
    @discardableResult
    nonisolated(nonsending)
        public func send(_ record: ProducerRecord) async throws(ClientError) -> RecordMetadata
    {
        try scope?.checkOpen()
        return try await producer.send(record)
    }

    /// Sends a record in the transaction without waiting for its acknowledgement. If it fails after
    /// this call has returned, so does the commit.
    nonisolated(nonsending)
        public func enqueue(_ record: ProducerRecord) async throws(ClientError)
    {
        try scope?.checkOpen()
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
        try await sendOffsets((offsets, group, topicIDs: [:]))
    }

    /// Adds offsets that must not be committed if their topics have been deleted.
    package func sendOffsets(_ claim: ConsumerCore.Claim) async throws(ClientError) {
        try scope?.checkOpen()
        try await producer.calls.run(on: producer.loop) { core, waiter, now in
            core.sendOffsets(
                claim.offsets, of: claim.group, topicIDs: claim.topicIDs, waiter: waiter, now: now)
        }
    }

    /// Adds the offsets after these batches to the transaction, for the consumer's group.
    ///
    /// If a rebalance has taken one of the batches, the transaction cannot commit.
    /// `Producer.withTransaction` describes how a loop then continues.
    /// - Throws: `invalidState` if the consumer has no `group.id`; otherwise the same errors as
    ///   `sendOffsets(_:of:)`.
    // A call without batches must resolve to `sendOffsets(of:)`.
    @_disfavoredOverload
    public func sendOffsets(
        after batches: ConsumerBatch..., of consumer: Consumer
    ) async throws(ClientError) {
        try await sendOffsets(after: batches.map { ConsumedInput(after: $0) }, of: consumer.runner)
    }

    /// Adds the consumer's current positions to the transaction. **They exclude the record or batch
    /// that was handed out last**, so a transaction that includes its output must use
    /// `sendOffsets(after:of:)`.
    ///
    /// - Throws: the same errors as `sendOffsets(after:of:)`.
    public func sendOffsets(of consumer: Consumer) async throws(ClientError) {
        try await sendOffsets(after: nil, of: consumer.runner)
    }

    private func sendOffsets(
        after inputs: [ConsumedInput]?, of consumer: ConsumerRunner
    ) async throws(ClientError) {
        try scope?.checkOpen()
        let claim: ConsumerCore.Claim
        do throws(ClientError) {
            claim = try consumer.change { core, _ throws(ClientError) in try core.claim(inputs) }
        } catch {
            // The body continues, so that it names all of its input.
            if error.isRebalance, let input {
                return input.add(inputs, of: consumer, rebalance: error)
            }
            producer.loop.enter { core, _ in (core.failTransaction(error), true) }
            throw error
        }
        input?.add(inputs, of: consumer)
        guard input?.rebalance == nil else { return }
        do throws(ClientError) { try await sendOffsets(claim) } catch {
            // The body ends here, so it may have further input.
            if error.isRebalance { input?.add(nil, of: consumer, rebalance: error) }
            throw error
        }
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
    ///
    /// If a rebalance takes input that `body` has passed to `sendOffsets` with its consumer, the
    /// transaction is aborted. If `body` has no result, this then **returns normally**, and all of
    /// that input is delivered again, here or to its new owner. Otherwise it throws an error that
    /// `isRebalance`, after which the caller must call `Consumer.rewind`. Until the group's first
    /// commit, a new owner starts by `auto.offset.reset`, which must therefore be `earliest`.
    /// - Throws: any error of `body`; `ClientError` if the commit fails.
    nonisolated(nonsending)
        public func withTransaction<Result>(
            _ body: nonisolated(nonsending) (Transaction) async throws -> Result
        ) async throws -> Result
    {
        // Only a body without a result can end without one.
        let nothing = Result.self == Void.self ? () as? Result : nil
        var transaction = try await beginTransaction()
        let scope = TransactionScope(survivesRebalance: nothing != nil)
        transaction.scope = scope
        do {
            let result = try await body(transaction)
            scope.close()
            if let rebalance = scope.rebalance { throw rebalance }
            try await commitTransaction()
            return result
        } catch {
            scope.close()
            guard let nothing, scope.rebalance != nil, (error as? ClientError)?.isRebalance == true
            else {
                await abortAfterError()
                throw error
            }
            try await abortTransaction()
            try scope.rewind()
            loop.log.info("aborted a transaction, whose input was revoked: \(error)")
            return nothing
        }
    }

    /// Aborts any open transaction. A failure is only logged, because the caller throws its cause.
    private func abortAfterError() async {
        guard isInTransaction else { return }
        do throws(ClientError) { try await abortTransaction() } catch {
            loop.log.warning("cannot abort a failed transaction", metadata: ["error": "\(error)"])
        }
    }

    /// Fences earlier producers with the same transactional id, and completes any transaction that
    /// they left open. The first transaction does this implicitly.
    ///
    /// - Throws: `timedOut` after `max.block.ms`; `broker` if the coordinator rejects the request;
    ///   `invalidState` if `transactional.id` is not set.
    public func initTransactions() async throws(ClientError) {
        try await calls.run(on: loop) { core, waiter, now in
            core.prepareTransactions(waiter: waiter, now: now)
        }
    }

    /// Begins a transaction, which must be ended with `commitTransaction` or `abortTransaction`.
    /// See also `withTransaction`.
    ///
    /// - Throws: the same errors as `initTransactions`; `invalidState` if a transaction is already
    ///   open.
    public func beginTransaction() async throws(ClientError) -> Transaction {
        let (id, call) = calls.start(on: loop) { core, id, now in
            core.beginTransaction(waiter: id, now: now)
        }
        try await call.value(on: loop) { [loop, calls] in
            guard loop.enter({ core, _ in (core.withdrawBeginning(waiter: id), false) }) else {
                return false
            }
            calls.end(id, with: .cancelled)
            return true
        }
        return Transaction(producer: self)
    }

    /// Waits for all records and offsets of the transaction, then commits it.
    ///
    /// - Throws: the error that failed the transaction, which must then be aborted; `timedOut` if
    ///   the outcome is still unknown after `max.block.ms`; `cancelled`, after which it is unknown
    ///   too; `fenced`.
    public func commitTransaction() async throws(ClientError) {
        try await calls.run(on: loop) { core, waiter, now in
            core.endTransaction(commits: true, waiter: waiter, now: now)
        }
    }

    /// Aborts the transaction, so that `read_committed` consumers never see its records. Unsent
    /// records fail with `transactionAborted`.
    ///
    /// - Throws: the same errors as `commitTransaction`.
    public func abortTransaction() async throws(ClientError) {
        try await abortTransaction { call throws(ClientError) in try await call.value(on: loop) }
    }

    func abortTransaction(
        wait: (PendingCall<Void>) async throws(ClientError) -> Void
    ) async throws(ClientError) {
        let (_, call) = calls.start(on: loop) { core, id, now in
            core.endTransaction(commits: false, waiter: id, now: now)
        }
        try await wait(call)
        // After an abort the caller expects enqueued records to have failed, so `flush` must not
        // throw for them.
        loop.enter { core, _ in (core.failures.removeAll(), false) }
    }

    /// Whether a transaction is open.
    public var isInTransaction: Bool { loop.enter { core, _ in (core.isInTransaction, false) } }
}
