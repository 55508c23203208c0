public import KafkaProtocol
import KafkaText
public import KafkaWire

/// The remaining marker writes of a transaction whose outcome is decided.
struct Completion {
    /// Partitions that are not known to have their marker.
    var remaining: Set<TopicPartition>
    /// The remaining partitions whose marker must be retried.
    var failed: Set<TopicPartition> = []
}

/// EndTxn and fencing: deciding the outcome, writing the markers and completing the transaction.
extension TransactionMachine {
    /// Commits or aborts a transaction. Once the decision is durable, responds with the producer
    /// identity to use next.
    public func endTransaction(
        _ outcome: TransactionOutcome, _ respondent: Respondent<ProducerIdentity>,
        _ now: ClockReading
    ) {
        let id = outcome.transactionalID
        guard let present = transactions[id] else {
            return outbox.reply(respondent.reply(.failure(.invalidProducerIDMapping)))
        }
        let decision =
            outcome.version >= 2
            ? Self.decideBumpingEpoch(outcome, present) : Self.decideKeepingEpoch(outcome, present)
        switch decision {
        case .refuse(let error): outbox.reply(respondent.reply(.failure(error)))
        // EndTxn responses carry a producer id and epoch only from transaction version 2.
        case .done:
            outbox.reply(
                respondent.reply(.success(outcome.version >= 2 ? present.producer : .none)))
        case .prepare:
            var nextID = ProducerID.none
            if outcome.version >= 2, present.producer.isExhausted {
                guard let fresh = takeProducerID(orDefer: .end(outcome, respondent)) else {
                    return
                }
                nextID = fresh
            }
            let prepared = present.prepared(
                commits: outcome.commits, version: outcome.version, nextID: nextID,
                now: now.wallMs)
            step(id, to: prepared, now)
            outbox.reply(
                respondent.reply(.success(outcome.version >= 2 ? prepared.successor : .none)))
            beginCompletion(of: id, now)
        }
    }

    private enum EndDecision {
        case prepare
        /// The transaction has already ended with this outcome.
        case done
        case refuse(KafkaError)
    }

    /// Validates EndTxn for transaction versions 0 and 1. The epoch is unchanged, so only the state
    /// identifies a retry.
    private static func decideKeepingEpoch(
        _ outcome: TransactionOutcome, _ present: Transaction
    ) -> EndDecision {
        guard present.producer.id == outcome.producer.id else {
            return .refuse(.invalidProducerIDMapping)
        }
        guard present.producer.epoch == outcome.producer.epoch || PlantedBug.lateEnd.isPlanted
        else {
            return .refuse(.producerFenced)
        }
        switch present.state {
        case .ongoing: return .prepare
        case .prepareCommit, .prepareAbort: return .refuse(.concurrentTransactions)
        case .completeCommit: return outcome.commits ? .done : .refuse(.invalidTxnState)
        case .completeAbort: return outcome.commits ? .refuse(.invalidTxnState) : .done
        case .empty, .dead, .prepareEpochFence: return .refuse(.invalidTxnState)
        }
    }

    /// Validates EndTxn for transaction version 2 and later, where each end bumps the epoch. The
    /// current epoch means a new request, and the previous epoch a retry (KIP-890).
    private static func decideBumpingEpoch(
        _ outcome: TransactionOutcome, _ present: Transaction
    ) -> EndDecision {
        if present.state.isPrepared {
            sometimes(.endOfCompleting)
            return .refuse(.concurrentTransactions)
        }
        let requested = outcome.producer
        let isEnded = present.state == .completeCommit || present.state == .completeAbort
        let isRetryAfterIDRotation =
            requested.id == present.previousID && requested.id != present.producer.id
            && requested.epoch == Int16.max - 1 && present.producer.epoch == 0
        guard requested.id == present.producer.id || isRetryAfterIDRotation && isEnded else {
            return .refuse(.invalidProducerIDMapping)
        }
        let isRetry =
            isEnded
            && (isRetryAfterIDRotation
                || Int32(requested.epoch) + 1 == Int32(present.producer.epoch))
        guard isRetry || requested == present.producer || PlantedBug.lateEnd.isPlanted else {
            sometimes(.lateEndRefused)
            return .refuse(.producerFenced)
        }
        if present.state == .ongoing { return .prepare }
        if isRetry {
            sometimes(.endRepeated)
            let committed = present.state == .completeCommit
            return committed == outcome.commits ? .done : .refuse(.invalidTxnState)
        }
        // Allow aborting an empty transaction, because the client may not know whether a partition
        // was added.
        return outcome.commits ? .refuse(.invalidTxnState) : .prepare
    }

    // MARK: Fencing

    /// Aborts an open transaction and bumps the epoch to fence its producer.
    ///
    /// - Parameter respondent: The requester, which gets `CONCURRENT_TRANSACTIONS` and retries.
    func fence(
        _ id: String, _ present: Transaction, for respondent: Respondent<ProducerIdentity>?,
        _ now: ClockReading
    ) {
        sometimes(.transactionFenced, when: respondent != nil)
        var fenced = present
        var nextID = ProducerID.none
        if settings.version >= 2 {
            if present.producer.isExhausted {
                let again = Deferred.fence(id, present.producer, respondent)
                guard let fresh = takeProducerID(orDefer: again) else { return }
                nextID = fresh
            }
        } else if present.producer.epoch < .max {
            // Bump the producer epoch here, because up to transaction version 1, the abort does
            // not.
            fenced.producer.epoch += 1
            fenced.lastEpoch = -1
        }
        let version: Int16 = settings.version >= 2 ? settings.version : 0
        step(
            id,
            to: fenced.prepared(
                commits: false, version: version, nextID: nextID, now: now.wallMs), now)
        if let respondent { outbox.reply(respondent.reply(.failure(.concurrentTransactions))) }
        beginCompletion(of: id, now)
    }

    // MARK: Markers

    /// The number of commits since the log was loaded; `nil` while one of them lacks a marker.
    package var completeCommitCount: Int? {
        completions.keys.contains { transactions[$0]?.state == .prepareCommit } ? nil : commitCount
    }

    /// Sends the markers of a transaction whose outcome is decided.
    func beginCompletion(of id: String, _ now: ClockReading) {
        guard let transaction = transactions[id] else { return }
        guard !transaction.partitions.isEmpty else { return complete(id, now) }
        if transaction.state == .prepareCommit { commitCount += 1 }
        completions[id] = Completion(remaining: transaction.partitions)
        order(id, transaction, transaction.partitions)
        if PlantedBug.hastyCompletion.isPlanted { complete(id, now) }
    }

    private func order(
        _ id: String, _ transaction: Transaction, _ partitions: Set<TopicPartition>
    ) {
        outbox.perform(
            .writeMarkers(
                MarkerWriteRequest(
                    transactionalID: id, producer: transaction.producer,
                    commits: transaction.state == .prepareCommit,
                    coordinatorEpoch: coordinatorEpoch.rawValue, version: transaction.version,
                    partitions: partitions.sorted())))
    }

    /// Handles the per-partition results of writing the markers of `order`. Deleted partitions
    /// report `none`.
    public func markersWritten(
        _ order: MarkerWriteRequest, _ results: [TopicPartition: KafkaError], _ now: ClockReading
    ) {
        let id = order.transactionalID
        guard let transaction = transactions[id], transaction.state.isPrepared,
            transaction.producer == order.producer, var completion = completions[id]
        else { return sometimes(.markerResultOfOldOrder) }
        for (partition, error) in results {
            switch error {
            case .none, .unsupportedForMessageFormat, .unsupportedVersion:
                completion.remaining.remove(partition)
            // The partition has seen a later producer epoch, so the transaction has ended there.
            case .invalidProducerEpoch:
                completion.remaining.remove(partition)
            // Another coordinator has taken over, and this one will soon be unloaded.
            case .transactionCoordinatorFenced: break
            default: completion.failed.insert(partition)
            }
        }
        completions[id] = completion
        if completion.remaining.isEmpty { return complete(id, now) }
        guard !completion.failed.isEmpty, markerRetryMs == nil else { return }
        markerRetryMs = now.monotonicMs + TransactionSettings.markerRetryMs
    }

    func retryMarkers() {
        markerRetryMs = nil
        for id in completions.keys.sortedByBytes() {
            guard let transaction = transactions[id], let failed = completions[id]?.failed,
                !failed.isEmpty
            else { continue }
            sometimes(.markersSentAgain)
            completions[id]?.failed = []
            order(id, transaction, failed)
        }
    }

    private func complete(_ id: String, _ now: ClockReading) {
        completions[id] = nil
        guard let transaction = transactions[id] else { return }
        step(id, to: transaction.completed(now: now.wallMs), now)
        resumeParked(id, now)
    }
}
