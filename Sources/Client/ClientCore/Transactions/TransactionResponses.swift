import KafkaProtocol
import KafkaWire

/// Handles the responses of the transaction and group coordinators.
extension ProducerCore {
    mutating func takeCoordinator(_ completion: Completion<Tag>, _ now: ClientInstant) {
        guard let transaction else { return }
        do throws(ClientError) {
            try transaction.coordinator.take(completion, &network, now: now)
        } catch { fail(error, now: now) }
    }

    mutating func takeGroup(
        _ completion: Completion<Tag>, for waiter: UInt64, _ now: ClientInstant
    ) {
        guard let transaction,
            let index = transaction.offsets.firstIndex(where: { $0.waiter == waiter })
        else { return }
        do throws(ClientError) {
            try transaction.offsets[index].coordinator.take(completion, &network, now: now)
        } catch { offsetsFailed(waiter, error, transaction) }
    }

    mutating func takeIdentityForTransactions(
        _ completion: Completion<Tag>, _ now: ClientInstant
    ) {
        guard let transaction else { return }
        do throws(ClientError) {
            let answer = try answer(completion, InitProducerIDRequest.self, now)
            try ClientError.check(answer.errorCode)
            identity = .known(ProducerID(answer.producerID), epoch: answer.producerEpoch)
            transaction.previous = nil
            transaction.phase = .ready
        } catch {
            identity = .needed(notBefore: nil)
            if error.kafkaError == .invalidProducerIDMapping, transaction.previous != nil {
                // The coordinator no longer knows the producer id, so request a new one.
                transaction.previous = nil
                return
            }
            if !retry(error, transaction, now) { fail(fencing(error), now: now) }
        }
    }

    mutating func takeAddedPartitions(
        _ completion: Completion<Tag>, _ queues: [PartitionQueue], _ now: ClientInstant
    ) {
        guard let transaction else { return }
        do throws(ClientError) {
            let answer = try answer(completion, AddPartitionsToTxnRequest.self, now)
            for topic in answer.resultsByTopicV3AndBelow {
                for part in topic.resultsByPartition
                where KafkaError(code: part.partitionErrorCode) != .operationNotAttempted {
                    try ClientError.check(
                        part.partitionErrorCode, "\(topic.name)-\(part.partitionIndex)")
                }
            }
            for queue in queues where queue.enlistment == .wanted { queue.enlistment = .done }
        } catch { stepFailed(error, transaction, now) }
    }

    mutating func takeAddedOffsets(
        _ completion: Completion<Tag>, _ group: String, _ now: ClientInstant
    ) {
        guard let transaction else { return }
        do throws(ClientError) {
            let answer = try answer(completion, AddOffsetsToTxnRequest.self, now)
            try ClientError.check(answer.errorCode, "group \(group)")
            transaction.groups.insert(group)
        } catch { stepFailed(error, transaction, now) }
    }

    mutating func takeTxnOffsets(
        _ completion: Completion<Tag>, for waiter: UInt64, _ now: ClientInstant
    ) {
        guard let transaction else { return }
        do throws(ClientError) {
            let answer = try answer(completion, TxnOffsetCommitRequest.self, now)
            let index = transaction.offsets.firstIndex { $0.waiter == waiter }
            try answer.check(topicIDs: index.map { transaction.offsets[$0].topicIDs } ?? [:])
            guard let index else { return }
            transaction.offsets.remove(at: index)
            outputs.append(.transaction(waiter, nil))
        } catch {
            guard error.losesCoordinator || error.isRetriable else {
                return offsetsFailed(waiter, error, transaction, now)
            }
            // Rediscover the group's coordinator, which this error concerns, and keep the
            // transaction coordinator.
            if error.losesCoordinator,
                let index = transaction.offsets.firstIndex(where: { $0.waiter == waiter })
            {
                transaction.offsets[index].coordinator.forget()
            }
            delay(transaction, error, now)
        }
    }

    mutating func takeEnd(
        _ completion: Completion<Tag>, commits: Bool, _ now: ClientInstant
    ) {
        guard let transaction else { return }
        do throws(ClientError) {
            let answer = try answer(completion, EndTxnRequest.self, now)
            try ClientError.check(answer.errorCode)
            let isNamed = completion.version >= 5 && answer.producerID >= 0
            finish(
                transaction,
                isNamed ? (ProducerID(answer.producerID), answer.producerEpoch) : nil)
        } catch {
            guard !retry(error, transaction, now) else { return }
            switch error.kafkaError {
            case .producerFenced, .invalidProducerEpoch: fail(fencing(error), now: now)
            case .invalidTxnState, .invalidProducerIDMapping, .transactionAbortable:
                // The coordinator has no such transaction. A commit fails, while an abort can
                // complete locally.
                if commits { return failCommit(error, transaction) }
                transaction.needsNewEpoch = true
                finish(transaction, nil)
            default: fail(error, now: now)
            }
        }
    }

    /// Fails a commit, after which the transaction can only be aborted.
    private mutating func failCommit(_ error: ClientError, _ transaction: TransactionState) {
        guard let wait = transaction.ending else {
            // The commit's caller already got a timeout and will not call again, so abort
            // automatically.
            transaction.phase = .ending(commits: false)
            return
        }
        transaction.ending = nil
        transaction.phase = .abortable(error)
        outputs.append(.transaction(wait.waiter, error))
    }

    // MARK: Errors

    /// Decodes the response to a transaction's coordinator request, allows the next request, and
    /// resets the retry backoff if decoding succeeds.
    private mutating func answer<R: KafkaRequest>(
        _ completion: Completion<Tag>, _ type: R.Type, _ now: ClientInstant
    ) throws(ClientError) -> R.Response {
        transaction?.isBusy = false
        let answer = try network.answer(completion, type, now)
        transaction?.stepDone()
        return answer
    }

    /// Schedules a retry if `error` is retriable, rediscovering the coordinator if needed. Returns
    /// whether it did.
    private mutating func retry(
        _ error: ClientError, _ transaction: TransactionState, _ now: ClientInstant
    ) -> Bool {
        if error.losesCoordinator { transaction.coordinator.forget() }
        guard error.losesCoordinator || error.isRetriable else { return false }
        delay(transaction, error, now)
        return true
    }

    private mutating func delay(
        _ transaction: TransactionState, _ error: ClientError, _ now: ClientInstant
    ) {
        let pause = pause(after: error)
        transaction.delay(now) { pause ?? network.retryPause($0) }
    }

    /// Returns a shorter backoff for `CONCURRENT_TRANSACTIONS`, which clears as soon as the
    /// previous transaction's markers are written; `nil` for other errors.
    func pause(after error: ClientError) -> Duration? {
        guard error.kafkaError == .concurrentTransactions else { return nil }
        return settings.network.retryBackoff / 5
    }

    private mutating func stepFailed(
        _ error: ClientError, _ transaction: TransactionState, _ now: ClientInstant
    ) {
        if retry(error, transaction, now) { return }
        let error = fencing(error)
        if error.isFatal { return fail(error, now: now) }
        markAbortable(transaction, error)
    }

    private mutating func offsetsFailed(
        _ waiter: UInt64, _ error: ClientError, _ transaction: TransactionState,
        _ now: ClientInstant
    ) {
        let error = fencing(error)
        if error.isFatal, error.kafkaError != .fencedInstanceID { return fail(error, now: now) }
        offsetsFailed(waiter, error, transaction)
    }

    private mutating func offsetsFailed(
        _ waiter: UInt64, _ error: ClientError, _ transaction: TransactionState
    ) {
        transaction.offsets.removeAll { $0.waiter == waiter }
        outputs.append(.transaction(waiter, error))
        markAbortable(transaction, error)
    }

    /// Marks the transaction as failed, so that it can only be aborted.
    mutating func markAbortable(_ transaction: TransactionState, _ error: ClientError) {
        let wasCommitting = transaction.isCommitting
        transaction.markAbortable(error)
        if wasCommitting { failCommit(error, transaction) }
    }

    /// Converts `PRODUCER_FENCED` to a `fenced` error that explains the possible causes.
    private func fencing(_ error: ClientError) -> ClientError {
        guard error.kafkaError == .producerFenced else { return error }
        return .fenced(
            "another producer is using transactional.id \(settings.transactionalID ?? ""), or "
                + "the transaction exceeded transaction.timeout.ms")
    }
}

extension TxnOffsetCommitResponse {
    /// Throws the first error, in the form that versions before 6 have.
    fileprivate func check(topicIDs: [TopicPartition: KafkaUUID]) throws(ClientError) {
        for topic in topics {
            for part in topic.partitions where part.errorCode != 0 {
                let name = topicIDs.first { $0.value == topic.topicID }?.key.topic ?? topic.name
                let place = "\(name)-\(part.partitionIndex)"
                switch KafkaError(code: part.errorCode) {
                case .unknownTopicID: throw .deletedTopic
                case .groupIDNotFound, .staleMemberEpoch:
                    throw .broker(.illegalGeneration, message: place)
                default: try ClientError.check(part.errorCode, place)
                }
            }
        }
    }
}
