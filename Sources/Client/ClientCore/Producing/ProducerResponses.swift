import KafkaProtocol
import KafkaWire

extension ProducerCore {
    mutating func take(_ completion: Completion<Tag>, _ now: ClientInstant) {
        switch completion.tag {
        case .initProducerID: takeIdentity(completion, now)
        case .findCoordinator: takeCoordinator(completion, now)
        case .findGroup(let waiter): takeGroup(completion, for: waiter, now)
        case .initTransactions: takeIdentityForTransactions(completion, now)
        case .addPartitions(let queues): takeAddedPartitions(completion, queues, now)
        case .addOffsets(let group): takeAddedOffsets(completion, group, now)
        case .txnOffsets(let waiter): takeTxnOffsets(completion, for: waiter, now)
        case .endTransaction(let commits): takeEnd(completion, commits: commits, now)
        case .produce(let number):
            guard let batches = sent.removeValue(forKey: number) else { return }
            for (_, batch) in batches { batch.isInFlight = false }
            if settings.acks == .none, case .success = completion.result {
                for (queue, batch) in batches { succeed(batch, of: queue, offset: nil, nil) }
                return
            }
            take(completion, for: batches, now)
        }
    }

    private mutating func take(
        _ completion: Completion<Tag>,
        for batches: [(queue: PartitionQueue, batch: ProducerBatch)], _ now: ClientInstant
    ) {
        let answer: ProduceResponse
        do {
            answer = try network.answer(completion, ProduceRequest.self, now)
        } catch {
            network.refresh.request()
            for (queue, batch) in batches { refused(batch, of: queue, error, now) }
            return
        }
        for (queue, batch) in batches {
            let part = answer.responses.first {
                completion.version >= 13 ? $0.topicID == queue.topicID : $0.name == queue.topic
            }?.partitionResponses.first { $0.index == queue.partition }
            guard let part else {
                let error = ClientError.malformedResponse("the Produce response omits \(queue.id)")
                refused(batch, of: queue, error, now)
                continue
            }
            take(part, for: batch, of: queue, answer, now)
        }
    }

    private mutating func take(
        _ part: ProduceResponse.PartitionProduceResponse, for batch: ProducerBatch,
        of queue: PartitionQueue, _ answer: ProduceResponse, _ now: ClientInstant
    ) {
        let error = KafkaError(code: part.errorCode)
        if part.errorCode == 0 || error == .duplicateSequenceNumber {
            let offset = part.baseOffset >= 0 && part.errorCode == 0 ? part.baseOffset : nil
            let stamp = part.logAppendTimeMs >= 0 ? part.logAppendTimeMs : nil
            return succeed(batch, of: queue, offset: offset.map { Offset($0) }, stamp)
        }
        let endpoint = answer.nodeEndpoints.first { $0.nodeID == part.currentLeader.leaderID }
        let isNewer = network.metadata.adopt(
            leader: BrokerID(part.currentLeader.leaderID),
            epoch: LeaderEpoch(part.currentLeader.leaderEpoch), of: queue.id,
            at: endpoint.flatMap { endpoint in
                UInt16(exactly: endpoint.port).map {
                    BrokerAddress(host: endpoint.host, port: $0)
                }
            })
        if isNewer { network.adoptBrokers(now: now) } else { network.refresh.request() }
        var message = part.errorMessage
        if let record = part.recordErrors.first, let reason = record.batchIndexErrorMessage {
            message = "record \(record.batchIndex) of the batch was rejected: \(reason)"
        }
        refused(batch, of: queue, .broker(error, message: message), now)
    }

    /// Handles a failed attempt by splitting, retrying or failing the batch.
    private mutating func refused(
        _ batch: ProducerBatch, of queue: PartitionQueue, _ error: ClientError,
        _ now: ClientInstant
    ) {
        if error.mayHaveWritten { batch.mayBeWritten = true }
        guard !batch.isDone else {
            // The batch's records have already failed, so drop it without a retry. It is unknown
            // whether it was written.
            queue.remove(batch)
            abandonBatch(batch, of: queue)
            return
        }
        if split(batch, of: queue, error, now) { return }
        guard canRetry(batch, of: queue, error) else {
            queue.remove(batch)
            abandonBatch(batch, of: queue)
            end(batch, of: queue, .failure(error))
            if error.isFatal { fail(error, now: now) }
            return
        }
        batch.retryAt = now + (pause(after: error) ?? network.retryPause(batch.attempts))
    }

    /// Abandons a batch that was removed from the queue and will not be retried.
    mutating func abandonBatch(_ batch: ProducerBatch, of queue: PartitionQueue) {
        queue.abandonBatch(batch)
        if batch.sequence != nil { transaction?.needsNewEpoch = true }
    }

    /// Returns whether the batch may be retried. Unless it is the oldest, a sequence error is only
    /// a consequence of an earlier batch's failure.
    private func canRetry(
        _ batch: ProducerBatch, of queue: PartitionQueue, _ error: ClientError
    ) -> Bool {
        guard batch.attempts <= settings.retries else { return false }
        guard settings.isIdempotent else { return error.isRetriable }
        if let transaction, !transaction.isHealthy { return false }
        let isOldest = queue.unacknowledged.first === batch
        switch error.kafkaError {
        case .outOfOrderSequenceNumber, .unknownProducerID, .invalidProducerEpoch:
            // Only the coordinator bumps a transactional producer's epoch, after the transaction
            // ends.
            if transaction != nil { return !isOldest }
            if isOldest {
                queue.needsNewEpoch = true
                // Assume that the broker has lost the producer's state, unless a batch was
                // abandoned earlier: an out-of-order error then means only that this batch is
                // missing.
                if error.kafkaError == .unknownProducerID || queue.gap == nil {
                    queue.isForgotten = true
                }
            }
            return true
        default:
            // A malformed response leaves the outcome unknown: the batch may have been written.
            if case .malformedResponse = error { return true }
            return error.isRetriable
        }
    }

    private mutating func succeed(
        _ batch: ProducerBatch, of queue: PartitionQueue, offset: Offset?, _ stamp: Int64?
    ) {
        queue.remove(batch)
        queue.succeeded(batch)
        guard !batch.isDone else { return }
        end(batch, of: queue, .success((offset, stamp)))
    }

    /// Completes all records of the batch with `result`.
    mutating func end(
        _ batch: ProducerBatch, of queue: PartitionQueue,
        _ result: Result<(base: Offset?, stamp: Int64?), ClientError>
    ) {
        batch.isDone = true
        incomplete -= 1
        bufferedBytes -= batch.reserved
        waits.batchEnded(batch.number)
        switch result {
        case .success(let (base, stamp)):
            network.statistics.recordsSent += Int(batch.count)
            guard !batch.waiters.isEmpty else { return }
            outputs.append(
                .delivered(
                    Deliveries(
                        topic: queue.topic, partition: queue.partition, base: base,
                        appendTime: stamp, waiters: batch.waiters)))
        case .failure(let error):
            network.statistics.recordsFailed += Int(batch.count)
            failures.record(error, of: batch.senders)
            if let transaction { markAbortable(transaction, error) }
            outputs.append(
                .failed(
                    error, queue.id, count: Int(batch.count),
                    handlers: batch.waiters.map(\.handler)))
        }
    }

    /// Fails the batches that have exceeded `deliveryTimeout`.
    mutating func expire(_ now: ClientInstant) {
        for queue in listed {
            let oldest = queue.oldestPending
            guard let oldest, oldest.created + settings.deliveryTimeout <= now else { continue }
            for batch in queue.all where !batch.isDone {
                guard batch.created + settings.deliveryTimeout <= now else { break }
                var reason = "delivery.timeout.ms expired for \(batch.count) records of \(queue.id)"
                if let rejection = network.rejection { reason += "; \(rejection)" }
                end(batch, of: queue, .failure(.timedOut(reason)))
                // A batch in flight stays in the queue until its request completes.
                guard !batch.isInFlight else { continue }
                queue.remove(batch)
                abandonBatch(batch, of: queue)
            }
        }
    }
}

extension ClientError {
    /// Whether a batch that failed with this error may still have been written.
    fileprivate var mayHaveWritten: Bool {
        switch kafkaError {
        case .requestTimedOut, .notEnoughReplicasAfterAppend, .networkException,
            .kafkaStorageError, .unknownServerError, nil:
            true
        default: false
        }
    }
}
