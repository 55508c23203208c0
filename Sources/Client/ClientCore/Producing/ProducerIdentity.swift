import KafkaProtocol
import KafkaRecords
import KafkaWire

extension PartitionQueue {
    /// Assigns the next sequence numbers to `batch`.
    func number(_ batch: ProducerBatch, isTransactional: Bool) {
        batch.assign(
            producerID, epoch: producerEpoch, sequence: nextSequence,
            isTransactional: isTransactional)
        nextSequence = RecordBatchHeader.sequence(nextSequence, plus: batch.count)
    }

    /// Restarts the sequence in a new epoch, and renumbers all unacknowledged batches in order.
    func begin(_ id: ProducerID, epoch: Int16) {
        precondition(!hasInFlight, "cannot renumber sequences while a batch is in flight")
        producerID = id
        producerEpoch = epoch
        nextSequence = 0
        forgetGap()
        for batch in unacknowledged { number(batch, isTransactional: false) }
    }
}

extension ProducerCore {
    /// Returns whether batches can be given sequence numbers. An idempotent producer without an id
    /// requests one.
    mutating func ensureIdentity(_ now: ClientInstant) -> Bool {
        guard settings.isIdempotent else { return true }
        switch identity {
        case .known: return true
        case .asked: return false
        case .needed(let notBefore):
            // A transactional producer gets its id from its coordinator.
            guard transaction == nil, !listed.isEmpty, notBefore.map({ $0 <= now }) ?? true,
                let node = network.anyReady(now: now)
            else { return false }
            guard let version = network.version(of: .initProducerID, node, atMost: 5) else {
                fail(.unsupportedRequest(.initProducerID, broker: "\(node)"), now: now)
                return false
            }
            identity = .asked
            network.send(
                InitProducerIDRequest(transactionalID: nil, transactionTimeoutMs: .max),
                version: version, to: node, .initProducerID, now: now)
            return false
        }
    }

    mutating func takeIdentity(_ completion: Completion<Tag>, _ now: ClientInstant) {
        do {
            let answer = try network.answer(completion, InitProducerIDRequest.self, now)
            try ClientError.check(answer.errorCode)
            identity = .known(ProducerID(answer.producerID), epoch: answer.producerEpoch)
            identityFailures = 0
        } catch {
            guard error.isRetriable else { return fail(error, now: now) }
            identityFailures += 1
            identity = .needed(notBefore: now + network.retryPause(identityFailures))
        }
    }

    /// Moves queues with a broken sequence to a new producer epoch, once they have nothing in
    /// flight. An idempotent producer bumps its own epoch (KIP-360); a transactional producer's
    /// epoch changes only between transactions.
    mutating func renewEpochs(_ now: ClientInstant) {
        guard transaction == nil else { return }
        for queue in listed where queue.isBroken && !queue.hasInFlight {
            guard case .known(let id, let epoch) = identity else { return }
            if queue.isForgotten { failInDoubtBatches(queue) }
            if queue.producerID == id, queue.producerEpoch == epoch {
                guard epoch < .max else {
                    identity = .needed(notBefore: nil)
                    return
                }
                identity = .known(id, epoch: epoch + 1)
                queue.begin(id, epoch: epoch + 1)
            } else {
                queue.begin(id, epoch: epoch)
            }
        }
    }

    /// Fails the batches that the broker may have written before it lost the producer's state.
    /// Retrying them in a new epoch could duplicate them.
    private mutating func failInDoubtBatches(_ queue: PartitionQueue) {
        for batch in queue.unacknowledged where batch.mayBeWritten {
            queue.remove(batch)
            guard !batch.isDone else { continue }
            let reason =
                "the broker no longer knows this producer ID; the batch may or may not have been "
                + "written"
            end(batch, of: queue, .failure(.broker(.unknownProducerID, message: reason)))
        }
    }
}
