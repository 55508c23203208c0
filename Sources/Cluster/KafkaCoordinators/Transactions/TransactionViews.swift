public import KafkaProtocol
import KafkaText
import KafkaWire

/// The filters of a ListTransactions request. An empty list matches everything.
public struct TransactionFilter: Sendable {
    public var states: [TransactionState] = []
    /// Whether all requested state names were unknown, so that nothing matches.
    public var matchesNoState = false
    public var producerIDs: Set<Int64> = []
    /// Matches only transactions that began more than this many milliseconds ago, or all if
    /// negative (KIP-994).
    public var durationMs: Int64 = -1

    public init() {}

    func admits(_ transaction: Transaction, now: Int64) -> Bool {
        if matchesNoState { return false }
        if !states.isEmpty, !states.contains(transaction.state) { return false }
        if !producerIDs.isEmpty, !producerIDs.contains(transaction.producer.id.rawValue) {
            return false
        }
        return durationMs < 0 || now.saturatingDifference(transaction.startMs) > durationMs
    }
}

/// DescribeTransactions and ListTransactions (KIP-664, KIP-994, KIP-1152).
extension TransactionMachine {
    public func describe(
        _ id: String, _ respondent: Respondent<DescribeTransactionsResponse.TransactionState>
    ) {
        guard let transaction = transactions[id] else {
            return outbox.reply(respondent.reply(.failure(.transactionalIDNotFound)))
        }
        // Partitions whose marker is written are no longer part of the transaction.
        let partitions = completions[id]?.remaining ?? transaction.partitions
        outbox.reply(
            respondent.reply(
                .success(
                    .init(
                        errorCode: 0, transactionalID: id,
                        transactionState: transaction.state.name,
                        transactionTimeoutMs: transaction.timeoutMs,
                        transactionStartTimeMs: transaction.startMs,
                        producerID: transaction.producer.id.rawValue,
                        producerEpoch: transaction.producer.epoch,
                        topics: partitions.byTopic.map {
                            .init(topic: $0.topic, partitions: $0.partitions)
                        }))))
    }

    /// Returns the next transactions of a sweep that match `filter`.
    public func list(
        _ filter: TransactionFilter, _ now: ClockReading, _ sweep: inout Sweep,
        _ budget: inout WorkBudget
    ) -> [ListTransactionsResponse.TransactionState] {
        var listed: [ListTransactionsResponse.TransactionState] = []
        while let (id, transaction) = transactions.next(&sweep, &budget) {
            guard filter.admits(transaction, now: now.wallMs) else { continue }
            listed.append(
                .init(
                    transactionalID: id.string, producerID: transaction.producer.id.rawValue,
                    transactionState: transaction.state.name))
        }
        return listed
    }
}
