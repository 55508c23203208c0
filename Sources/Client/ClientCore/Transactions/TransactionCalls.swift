public import KafkaWire

/// The transaction API. Each call completes with a `transaction` output.
extension ProducerCore {
    /// Initializes transactions: fences earlier producers with the same transactional id, and
    /// completes any transaction that they left open.
    public mutating func prepareTransactions(waiter: UInt64, now: ClientInstant) {
        guard let transaction = sound(waiter) else { return }
        switch transaction.phase {
        case .unprepared, .ending: wait(transaction, waiter, opens: false, now)
        case .ready, .open, .abortable: outputs.append(.transaction(waiter, nil))
        }
    }

    /// Begins a transaction, once the producer is initialized and the previous transaction has
    /// ended.
    public mutating func beginTransaction(waiter: UInt64, now: ClientInstant) {
        guard let transaction = sound(waiter) else { return }
        if transaction.isOpen {
            let error = ClientError.invalidState(
                "transactional.id \(transaction.id) already has an open transaction")
            return outputs.append(.transaction(waiter, error))
        }
        wait(transaction, waiter, opens: true, now)
    }

    private mutating func wait(
        _ transaction: TransactionState, _ waiter: UInt64, opens: Bool, _ now: ClientInstant
    ) {
        transaction.beginnings.append(
            .init(
                waiter: waiter, deadline: now + settings.maxBlock, opens: opens,
                securityFailures: network.securityFailures))
    }

    /// Ends a wait of `beginTransaction` without an output, so that it opens no transaction.
    /// Returns `false` if the wait has already ended.
    package mutating func withdrawBeginning(waiter: UInt64) -> Bool {
        guard let index = transaction?.beginnings.firstIndex(where: { $0.waiter == waiter }) else {
            return false
        }
        transaction?.beginnings.remove(at: index)
        return true
    }

    /// Makes the open transaction fail, so that it can only be aborted.
    package mutating func failTransaction(_ error: ClientError) {
        if let transaction, transaction.isOpen { markAbortable(transaction, error) }
    }

    /// Adds a group's offsets to the open transaction, so that they are committed only if it
    /// commits.
    public mutating func sendOffsets(
        _ offsets: [TopicPartition: CommittedOffset], of group: ConsumerGroupMetadata,
        waiter: UInt64, now: ClientInstant
    ) {
        sendOffsets(offsets, of: group, topicIDs: [:], waiter: waiter, now: now)
    }

    /// Adds offsets that must not be committed if their topics have been deleted.
    package mutating func sendOffsets(
        _ offsets: [TopicPartition: CommittedOffset], of group: ConsumerGroupMetadata,
        topicIDs: [TopicPartition: KafkaUUID], waiter: UInt64, now: ClientInstant
    ) {
        guard let transaction = sound(waiter) else { return }
        if let rejection = transaction.rejection {
            return outputs.append(.transaction(waiter, rejection))
        }
        guard !offsets.isEmpty else { return outputs.append(.transaction(waiter, nil)) }
        transaction.offsets.append(
            .init(
                waiter: waiter, deadline: now + settings.maxBlock, group: group, offsets: offsets,
                topicIDs: topicIDs, coordinator: CoordinatorLookup(group.groupID, .group)))
    }

    /// Commits or aborts the open transaction.
    ///
    /// A commit waits for all of the transaction's records and fails if any of them fails; the
    /// caller must then abort. If the outcome is unknown after `maxBlock`, the call fails with
    /// `timedOut`, but the operation may still complete.
    public mutating func endTransaction(commits: Bool, waiter: UInt64, now: ClientInstant) {
        guard let transaction = sound(waiter) else { return }
        switch transaction.phase {
        case .abortable(let error) where commits: outputs.append(.transaction(waiter, error))
        case .open, .abortable:
            transaction.phase = .ending(commits: commits)
            transaction.ending = .init(waiter: waiter, deadline: now + settings.maxBlock)
        case .unprepared, .ready, .ending:
            let error = ClientError.invalidState(
                "transactional.id \(transaction.id) has no open transaction")
            outputs.append(.transaction(waiter, error))
        }
    }

    /// Whether a transaction is open.
    public var isInTransaction: Bool { transaction?.isOpen ?? false }

    /// Returns the transaction state, or fails `waiter` if the producer has failed or is not
    /// transactional.
    private mutating func sound(_ waiter: UInt64) -> TransactionState? {
        if let fatal {
            outputs.append(.transaction(waiter, fatal))
            return nil
        }
        if transaction == nil {
            let error = ClientError.invalidState("transactions require a transactional.id")
            outputs.append(.transaction(waiter, error))
        }
        return transaction
    }
}
