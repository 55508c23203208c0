import KafkaProtocol
import KafkaWire

/// Sends a transaction's coordinator requests, one at a time.
extension ProducerCore {
    mutating func advanceTransaction(_ now: ClientInstant) {
        guard let transaction else { return }
        expireWaits(transaction, now)
        if transaction.isLost { dropUnsent(transaction) }
        guard transaction.isDue(now) else { return }
        switch transaction.phase {
        case .unprepared:
            if !transaction.beginnings.isEmpty || transaction.previous != nil {
                requestProducerID(transaction, now)
            }
        case .ready: openNext(transaction)
        case .open: _ = enlist(transaction, now)
        case .abortable: break
        case .ending(commits: true):
            if enlist(transaction, now), incomplete == 0 { end(transaction, commits: true, now) }
        case .ending(commits: false):
            // Wait for in-flight batches, which could otherwise be written after the abort.
            if incomplete == 0, sent.isEmpty { end(transaction, commits: false, now) }
        }
    }

    private mutating func openNext(_ transaction: TransactionState) {
        while case .ready = transaction.phase, !transaction.beginnings.isEmpty {
            let wait = transaction.beginnings.removeFirst()
            if wait.opens {
                transaction.raisesEpochs = network.features.raisesEpochs
                transaction.phase = .open
            }
            outputs.append(.transaction(wait.waiter, nil))
        }
    }

    private mutating func expireWaits(_ transaction: TransactionState, _ now: ClientInstant) {
        transaction.beginnings.removeAll { wait in
            let rejection = network.rejection(after: wait.securityFailures)
            guard rejection != nil || wait.deadline <= now else { return false }
            let error = rejection ?? network.timedOut("initializing transactions")
            outputs.append(.transaction(wait.waiter, error))
            return true
        }
        for part in transaction.offsets where part.deadline <= now {
            let error = ClientError.timedOut(
                "sending the offsets of group \(part.group.groupID) to the transaction")
            outputs.append(.transaction(part.waiter, error))
            transaction.markAbortable(error)
        }
        transaction.offsets.removeAll { $0.deadline <= now }
        if let wait = transaction.ending, wait.deadline <= now {
            transaction.ending = nil
            let error = ClientError.timedOut("ending a transaction; it may still complete")
            outputs.append(.transaction(wait.waiter, error))
        }
    }

    /// Fails the offsets and the batches not in flight of a transaction that will not commit.
    private mutating func dropUnsent(_ transaction: TransactionState) {
        var error = ClientError.transactionAborted
        if case .abortable(let cause) = transaction.phase { error = cause }
        for queue in transaction.participants {
            for batch in queue.all where !batch.isInFlight {
                queue.remove(batch)
                abandonBatch(batch, of: queue)
                if !batch.isDone { end(batch, of: queue, .failure(error)) }
            }
        }
        for part in transaction.offsets { outputs.append(.transaction(part.waiter, error)) }
        transaction.offsets = []
    }

    // MARK: Requests

    /// Returns the transaction coordinator if it is ready for a request.
    private mutating func ready(
        _ transaction: TransactionState, _ now: ClientInstant
    ) -> NodeKey? {
        transaction.coordinator.ready(&network, .findCoordinator, now: now)
    }

    private mutating func request<R: KafkaRequest>(
        _ key: APIKey, _ node: NodeKey, atMost limit: Int16, _ tag: Tag, _ now: ClientInstant,
        _ build: (Int16) -> R
    ) {
        guard let version = network.version(of: key, node, atMost: limit) else {
            return fail(.unsupportedRequest(key, broker: "\(node)"), now: now)
        }
        transaction?.isBusy = true
        network.send(build(version), version: version, to: node, tag, now: now)
    }

    private mutating func requestProducerID(_ transaction: TransactionState, _ now: ClientInstant) {
        guard let node = ready(transaction, now) else { return }
        identity = .asked
        let timeout = settings.transactionTimeout.wholeMilliseconds
        request(.initProducerID, node, atMost: 5, .initTransactions, now) { version in
            var request = InitProducerIDRequest(
                transactionalID: transaction.id, transactionTimeoutMs: timeout)
            if version >= 3, let previous = transaction.previous {
                request.producerID = previous.id.rawValue
                request.producerEpoch = previous.epoch
            }
            return request
        }
    }

    /// Adds pending partitions and offsets to the transaction. Returns whether none remain.
    private mutating func enlist(_ transaction: TransactionState, _ now: ClientInstant) -> Bool {
        guard case .known(let id, let epoch) = identity else { return false }
        let wanted = transaction.participants.filter { $0.enlistment == .wanted }
        if !wanted.isEmpty {
            addPartitions(wanted, transaction, id, epoch, now)
            return false
        }
        guard let part = transaction.offsets.first else { return true }
        if transaction.raisesEpochs || transaction.groups.contains(part.group.groupID) {
            commitOffsets(part, transaction, id, epoch, now)
        } else if let node = ready(transaction, now) {
            transaction.hasStarted = true
            let tag = Tag.addOffsets(part.group.groupID)
            request(.addOffsetsToTxn, node, atMost: 4, tag, now) { _ in
                AddOffsetsToTxnRequest(
                    transactionalID: transaction.id, producerID: id.rawValue,
                    producerEpoch: epoch, groupID: part.group.groupID)
            }
        }
        return false
    }

    private mutating func addPartitions(
        _ queues: [PartitionQueue], _ transaction: TransactionState, _ id: ProducerID,
        _ epoch: Int16, _ now: ClientInstant
    ) {
        guard let node = ready(transaction, now) else { return }
        transaction.hasStarted = true
        // Use at most AddPartitionsToTxn version 3. Later versions are for brokers, which batch
        // many transactions.
        request(.addPartitionsToTxn, node, atMost: 3, .addPartitions(queues), now) { _ in
            AddPartitionsToTxnRequest(
                v3AndBelowTransactionalID: transaction.id, v3AndBelowProducerID: id.rawValue,
                v3AndBelowProducerEpoch: epoch,
                v3AndBelowTopics: queues.map(\.id).byTopic.map { .init(name: $0, partitions: $1) })
        }
    }

    private mutating func commitOffsets(
        _ part: TransactionState.Offsets, _ transaction: TransactionState, _ id: ProducerID,
        _ epoch: Int16, _ now: ClientInstant
    ) {
        guard
            let node = transaction.offsets[0].coordinator.ready(
                &network, .findGroup(part.waiter), now: now)
        else { return }
        transaction.hasStarted = true
        // Version 6 has topic IDs instead of names, so that no offset reaches a recreated topic.
        let hasIDs = part.topicIDs.count == part.offsets.count
        let limit: Int16 = transaction.raisesEpochs ? (hasIDs ? 6 : 5) : 4
        request(.txnOffsetCommit, node, atMost: limit, .txnOffsets(part.waiter), now) { version in
            var request = TxnOffsetCommitRequest(
                transactionalID: transaction.id, groupID: part.group.groupID,
                producerID: id.rawValue, producerEpoch: epoch)
            if version >= 3 {
                request.generationIDOrMemberEpoch = part.group.generation
                request.memberID = part.group.memberID
                request.groupInstanceID = part.group.instanceID
            }
            request.topics = part.offsets.keys.byTopic.map { topic, numbers in
                let id = part.topicIDs[TopicPartition(topic: topic, partition: numbers[0])] ?? .zero
                return .init(
                    name: version < 6 ? topic : "", topicID: version < 6 ? .zero : id,
                    partitions: numbers.compactMap { number in
                        part.offsets[TopicPartition(topic: topic, partition: number)].map {
                            .init(
                                partitionIndex: number, committedOffset: $0.offset.rawValue,
                                committedLeaderEpoch: version >= 2 ? $0.leaderEpoch.rawValue : -1,
                                committedMetadata: $0.metadata)
                        }
                    })
            }
            return request
        }
    }

    private mutating func end(
        _ transaction: TransactionState, commits: Bool, _ now: ClientInstant
    ) {
        guard transaction.hasStarted, case .known(let id, let epoch) = identity else {
            finish(transaction, nil)
            return advanceTransaction(now)
        }
        guard let node = ready(transaction, now) else { return }
        let limit: Int16 = transaction.raisesEpochs ? 5 : 4
        request(.endTxn, node, atMost: limit, .endTransaction(commits: commits), now) { _ in
            EndTxnRequest(
                transactionalID: transaction.id, producerID: id.rawValue, producerEpoch: epoch,
                committed: commits)
        }
    }

    /// Completes the transaction. `successor` is the next producer id and epoch, if the coordinator
    /// returned them.
    mutating func finish(
        _ transaction: TransactionState, _ successor: (id: ProducerID, epoch: Int16)?
    ) {
        transaction.clear()
        transaction.phase = .ready
        if let successor {
            identity = .known(successor.id, epoch: successor.epoch)
        } else if transaction.needsNewEpoch, case .known(let id, let epoch) = identity {
            transaction.previous = (id, epoch)
            transaction.phase = .unprepared
            identity = .needed(notBefore: nil)
        }
        transaction.needsNewEpoch = false
        if let wait = transaction.ending { outputs.append(.transaction(wait.waiter, nil)) }
        transaction.ending = nil
    }
}
