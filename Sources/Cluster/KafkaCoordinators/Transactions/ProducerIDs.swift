public import KafkaProtocol
public import KafkaWire

/// An operation that resumes once a producer id is available.
enum Deferred {
    case initialize(InitTransactionalID, Respondent<ProducerIdentity>)
    case end(TransactionOutcome, Respondent<ProducerIdentity>)
    /// Fences the producer that held the transactional id when the operation was deferred.
    case fence(String, ProducerIdentity, Respondent<ProducerIdentity>?)

    func fail(
        _ error: KafkaError,
        _ outbox: inout CoordinatorOutbox<TransactionRecord, TransactionCommand>
    ) {
        switch self {
        case .initialize(_, let respondent), .end(_, let respondent):
            outbox.reply(respondent.reply(.failure(error)))
        case .fence(_, _, let respondent):
            if let respondent { outbox.reply(respondent.reply(.failure(error))) }
        }
    }
}

/// Producer id allocation. The controller issues the ids, so an operation that needs one waits and
/// is then retried.
extension TransactionMachine {
    /// Returns an unused producer id. If none is available, defers `operation` and returns `nil`.
    func takeProducerID(orDefer operation: Deferred) -> ProducerID? {
        if let spare = spareProducerIDs.popLast() { return spare }
        awaitingProducerID.append(operation)
        outbox.perform(.allocateProducerID)
        return nil
    }

    /// Handles the controller's response to `allocateProducerID`.
    public func producerIDAllocated(_ result: Result<ProducerID, KafkaError>, _ now: ClockReading) {
        if case .success(let id) = result { spareProducerIDs.append(id) }
        // No operation is waiting if the coordinator was reloaded since it requested the producer
        // id. The id is then kept for a later operation.
        guard !awaitingProducerID.isEmpty else { return }
        sometimes(.producerIDAwaited)
        let operation = awaitingProducerID.removeFirst()
        if case .failure(let error) = result {
            return operation.fail(error, &outbox)
        }
        switch operation {
        case .initialize(let request, let respondent):
            initProducerID(request, respondent, now)
        case .end(let outcome, let respondent): endTransaction(outcome, respondent, now)
        case .fence(let id, let producer, let respondent):
            guard let transaction = transactions[id], transaction.state == .ongoing,
                transaction.producer == producer
            else {
                // The transaction has ended in the meantime, so the client must retry.
                if let respondent {
                    outbox.reply(respondent.reply(.failure(.concurrentTransactions)))
                }
                return
            }
            fence(id, transaction, for: respondent, now)
        }
    }

    // MARK: InitProducerId

    /// Returns a producer's id with a bumped epoch, which fences earlier producers. If a
    /// transaction is open, it is aborted and the client must retry.
    public func initProducerID(
        _ request: InitTransactionalID, _ respondent: Respondent<ProducerIdentity>,
        _ now: ClockReading
    ) {
        guard request.timeoutMs > 0, request.timeoutMs <= settings.maxTimeoutMs else {
            return outbox.reply(respondent.reply(.failure(.invalidTransactionTimeout)))
        }
        let id = request.transactionalID
        guard let present = transactions[id] else {
            guard let fresh = takeProducerID(orDefer: .initialize(request, respondent)) else {
                return
            }
            let created = Transaction(id: fresh, timeoutMs: request.timeoutMs, now: now.wallMs)
            return begin(
                id, created, as: ProducerIdentity(id: fresh, epoch: 0), last: -1, request,
                respondent, now)
        }
        if let error = Self.refusal(of: request, present) {
            return outbox.reply(respondent.reply(.failure(error)))
        }
        if present.state == .ongoing { return fence(id, present, for: respondent, now) }
        switch Self.decision(request.expected, present) {
        case .failure(let error): outbox.reply(respondent.reply(.failure(error)))
        case .success(.epoch(let epoch, let last)):
            begin(
                id, present, as: ProducerIdentity(id: present.producer.id, epoch: epoch),
                last: last, request, respondent, now)
        case .success(.rotate):
            guard let fresh = takeProducerID(orDefer: .initialize(request, respondent)) else {
                return
            }
            begin(
                id, present, as: ProducerIdentity(id: fresh, epoch: 0),
                last: request.expected == nil ? -1 : present.producer.epoch, request, respondent,
                now)
        }
    }

    private func begin(
        _ id: String, _ present: Transaction, as producer: ProducerIdentity, last: Int16,
        _ request: InitTransactionalID, _ respondent: Respondent<ProducerIdentity>,
        _ now: ClockReading
    ) {
        step(
            id,
            to: present.initialized(
                as: producer, last: last, timeoutMs: request.timeoutMs, now: now.wallMs), now)
        outbox.reply(respondent.reply(.success(producer)))
    }

    private static func refusal(
        of request: InitTransactionalID, _ present: Transaction
    ) -> KafkaError? {
        if present.state.isPrepared {
            sometimes(.initOfCompleting)
            return .concurrentTransactions
        }
        guard let expected = request.expected else { return nil }
        let isKnown =
            expected.id == present.producer.id
            || expected.id == present.previousID && expected.isExhausted
        return isKnown ? nil : .producerFenced
    }

    private enum NextProducer {
        case epoch(Int16, last: Int16)
        /// The epochs are exhausted, so the producer gets a new id.
        case rotate
    }

    /// Returns the next epoch or id for a producer without an open transaction (KIP-360).
    private static func decision(
        _ expected: ProducerIdentity?, _ present: Transaction
    ) -> Result<NextProducer, KafkaError> {
        let epoch = present.producer.epoch
        guard let expected else {
            if PlantedBug.keptEpoch.isPlanted { return .success(.epoch(epoch, last: -1)) }
            return .success(
                present.producer.isExhausted ? .rotate : .epoch(epoch + 1, last: -1))
        }
        if expected.epoch == epoch {
            return .success(
                present.producer.isExhausted ? .rotate : .epoch(epoch + 1, last: epoch))
        }
        // This is a retry after a lost response, so return the same epoch.
        if expected.epoch == present.lastEpoch {
            return .success(.epoch(epoch, last: present.lastEpoch))
        }
        return .failure(.producerFenced)
    }
}
