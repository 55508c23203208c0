import ClusterPeers
import KafkaCoordinators
import KafkaProtocol
import KafkaWire

/// An AddPartitionsToTxn request (version 4 and later) from this broker to a transaction
/// coordinator on another broker.
///
/// If the coordinator reports that the previous transaction is not yet complete, the request is
/// retried for a limited time (KIP-890), which is all that the client could do.
final class RemoteJoin: Resumable {
    private let addition: PartitionAddition
    private let verifyOnly: Bool
    /// The time after which CONCURRENT_TRANSACTIONS is returned instead of retried (monotonic ns).
    private let deadline: Int64
    private let done: ([TopicPartition: KafkaError], ClockReading) -> Void

    /// The backoff before the request is retried.
    private static let retryMs: Int64 = 20

    init(
        _ addition: PartitionAddition, verifyOnly: Bool, until deadline: Int64,
        done: @escaping ([TopicPartition: KafkaError], ClockReading) -> Void
    ) {
        self.addition = addition
        self.verifyOnly = verifyOnly
        self.deadline = deadline
        self.done = done
    }

    /// Sends or retries the request to the current coordinator.
    func resume(on loop: BrokerLoop, now: ClockReading) {
        let id = addition.transactionalID
        guard let coordinator = loop.view.remoteCoordinator(ofTransaction: id) else {
            return loop.join(addition, verifyOnly: verifyOnly, now: now, then: done)
        }
        loop.sendRequest(
            coordinator.broker, at: coordinator.endpoint, request, versions: 4...5,
            timeoutMs: loop.view.transactionSettings.markerTimeoutMs
        ) { [self, unowned loop] outcome, now in
            take(outcome, on: loop, now)
        }
    }

    private var request: AddPartitionsToTxnRequest {
        AddPartitionsToTxnRequest(
            transactions: [
                .init(
                    transactionalID: addition.transactionalID,
                    producerID: addition.producer.id.rawValue,
                    producerEpoch: addition.producer.epoch, verifyOnly: verifyOnly,
                    topics: addition.partitions.byTopic.map {
                        .init(name: $0.topic, partitions: $0.partitions)
                    })
            ])
    }

    private func take(_ outcome: PeerOutcome, on loop: BrokerLoop, _ now: ClockReading) {
        let errors: [TopicPartition: KafkaError]
        switch outcome.decoded(AddPartitionsToTxnResponse.self) {
        case .success(let response): errors = response.errors(for: addition.partitions)
        case .failure: errors = addition.partitions.mapped { _ in .coordinatorNotAvailable }
        }
        let again = now.deadline(afterMs: Self.retryMs)
        if errors.values.contains(.concurrentTransactions), again <= deadline {
            sometimes(.partitionJoinRetried)
            loop.delayed.resume(self, at: again)
        } else {
            done(errors, now)
        }
    }
}

extension AddPartitionsToTxnResponse {
    /// Returns an error or `none` for each partition of the request's single transaction.
    func errors(for partitions: [TopicPartition]) -> [TopicPartition: KafkaError] {
        let all = KafkaError(code: errorCode)
        var errors = partitions.mapped { _ in all }
        for topic in resultsByTransaction.flatMap(\.topicResults) {
            for result in topic.resultsByPartition {
                let partition = TopicPartition(topic: topic.name, partition: result.partitionIndex)
                errors[partition] = KafkaError(code: result.partitionErrorCode)
            }
        }
        return errors
    }
}

extension [TopicPartition] {
    /// Maps each partition to an error.
    func mapped(_ error: (TopicPartition) -> KafkaError) -> [TopicPartition: KafkaError] {
        Dictionary(map { ($0, error($0)) }) { first, _ in first }
    }
}

extension [AddPartitionsToTxnResponse.AddPartitionsToTxnTopicResult] {
    /// Groups the results by topic.
    init(_ errors: [TopicPartition: KafkaError]) {
        self = errors.keys.byTopic.map { topic in
            .init(
                name: topic.topic,
                resultsByPartition: topic.partitions.map {
                    let partition = TopicPartition(topic: topic.topic, partition: $0)
                    return .init(
                        partitionIndex: $0,
                        partitionErrorCode: (errors[partition] ?? .none).rawValue)
                })
        }
    }
}
