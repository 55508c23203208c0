import ClusterController
import Coordinators
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension API {
    /// From version 4, only brokers send this request, and they need CLUSTER_ACTION.
    static let addPartitionsToTxn = API(
        AddPartitionsToTxnRequest.self,
        needs: .named((.write, .transactionalID), (.write, .topic), (.clusterAction, .cluster))
    ) { $0.addPartitionsToTxn($1, $2) }
    static let addOffsetsToTxn = API(
        AddOffsetsToTxnRequest.self, needs: .named((.write, .transactionalID), (.read, .group))
    ) { $0.addOffsetsToTxn($1, $2) }
}

/// AddPartitionsToTxn (key 24) and AddOffsetsToTxn (key 25): add partitions to a transaction.
///
/// Up to version 3, a client adds partitions to one transaction. From version 4, a broker adds or
/// verifies partitions for many.
extension BrokerLoop {
    func addPartitionsToTxn(_ request: AddPartitionsToTxnRequest, _ context: RequestContext) {
        typealias Added = AddPartitionsToTxnResponse.AddPartitionsToTxnResult
        let version = context.apiVersion
        let transactions = version >= 4 ? request.transactions : [request.asOne]
        let collector = AnswerCollector<Added>(count: transactions.count) {
            [unowned self] results in
            let response =
                version >= 4
                ? AddPartitionsToTxnResponse(resultsByTransaction: results)
                : AddPartitionsToTxnResponse(
                    resultsByTopicV3AndBelow: results.first?.topicResults ?? [])
            answer(response, to: context)
        }
        if version >= 4,
            !allows(.clusterAction, .cluster, ACLResource.clusterName, context)
        {
            let error = KafkaError.clusterAuthorizationFailed
            return answer(AddPartitionsToTxnResponse(errorCode: error.rawValue), to: context)
        }
        for (index, transaction) in transactions.enumerated() {
            add(transaction, context) { errors in
                collector.set(
                    index,
                    Added(
                        transactionalID: transaction.transactionalID,
                        topicResults: .init(errors)))
            }
        }
    }

    private func add(
        _ transaction: AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction,
        _ context: RequestContext, then: @escaping ([TopicPartition: KafkaError]) -> Void
    ) {
        let version = context.apiVersion
        let partitions = transaction.topics.flatMap { topic in
            topic.partitions.map { TopicPartition(topic: topic.name, partition: $0) }
        }
        let id = transaction.transactionalID
        // Brokers send this request on behalf of clients that they have already authorized to
        // write.
        guard version >= 4 || allows(.write, .transactionalID, id, context) else {
            return then(partitions.mapped { _ in .transactionalIDAuthorizationFailed })
        }
        let mayWrite = UTF8Dictionary(
            UTF8Set(partitions.map(\.topic)).map {
                (
                    $0,
                    version >= 4
                        || !TopicName.isInternal($0) && allows(.write, .topic, $0, context)
                )
            }
        )
        let faults = partitions.mapped { partition in
            if mayWrite[partition.topic] == false { return .topicAuthorizationFailed }
            let isKnown = view.image.topics[partition.topic]?[partition.partition] != nil
            return isKnown ? .none : .unknownTopicOrPartition
        }
        guard faults.values.allSatisfy({ $0 == .none }) else {
            return then(faults.mapValues { $0 == .none ? .operationNotAttempted : $0 })
        }
        let addition = PartitionAddition(
            transactionalID: id,
            producer: ProducerIdentity(
                id: ProducerID(transaction.producerID), epoch: transaction.producerEpoch),
            partitions: partitions,
            // Only senders that support per-transaction epochs use version 4 (KIP-890).
            version: version >= 4 ? 2 : 0, waits: false)
        join(addition, verifyOnly: transaction.verifyOnly, now: context.now) { errors, _ in
            then(errors.mapValues { $0.fencing(knownTo: version >= 2) })
        }
    }

    func addOffsetsToTxn(_ request: AddOffsetsToTxnRequest, _ context: RequestContext) {
        func refuse(_ error: KafkaError) {
            answer(AddOffsetsToTxnResponse(errorCode: error.rawValue), to: context)
        }
        guard allows(.write, .transactionalID, request.transactionalID, context) else {
            return refuse(.transactionalIDAuthorizationFailed)
        }
        guard allows(.read, .group, request.groupID, context) else {
            return refuse(.groupAuthorizationFailed)
        }
        let partition = view.offsetsPartition(of: request.groupID)
        let addition = PartitionAddition(
            transactionalID: request.transactionalID,
            producer: ProducerIdentity(
                id: ProducerID(request.producerID), epoch: request.producerEpoch),
            partitions: [partition], version: 0, waits: false)
        join(addition, verifyOnly: false, now: context.now) { [unowned self] errors, _ in
            let error = errors[partition] ?? .none
            answer(
                AddOffsetsToTxnResponse(
                    errorCode: error.fencing(knownTo: context.apiVersion >= 2).rawValue),
                to: context)
        }
    }

    // MARK: Coordinator

    /// Adds partitions to a transaction, or verifies that they belong to it, through the local
    /// coordinator. `then` receives an error or `none` for each partition.
    func join(
        _ addition: PartitionAddition, verifyOnly: Bool, now: ClockReading,
        then: @escaping ([TopicPartition: KafkaError], ClockReading) -> Void
    ) {
        guard !addition.transactionalID.isEmpty else {
            return then(addition.partitions.mapped { _ in .invalidRequest }, now)
        }
        consult(
            view.transactionShard(of: addition.transactionalID), now: now,
            failed: { JoinAnswer.message(.failure($0)) },
            { machine, caller, moment in
                if verifyOnly {
                    machine.verifyPartitions(addition, Respondent(caller, JoinAnswer.message))
                } else {
                    machine.addPartitions(
                        addition, Respondent(caller) { JoinAnswer.message($0.map { [:] }) }, moment
                    )
                }
            },
            then: { message, now in
                guard let answer = message as? AddPartitionsToTxnResponse else {
                    preconditionFailure("a transaction coordinator answered with another message")
                }
                then(answer.errors(for: addition.partitions), now)
            })
    }
}

/// Encodes the coordinator's result as the response that a remote broker would send.
private enum JoinAnswer {
    @Sendable static func message(
        _ result: Result<[TopicPartition: KafkaError], KafkaError>
    ) -> any KafkaMessage {
        switch result {
        case .success(let errors):
            AddPartitionsToTxnResponse(resultsByTransaction: [.init(topicResults: .init(errors))])
        case .failure(let error): AddPartitionsToTxnResponse(errorCode: error.rawValue)
        }
    }
}

extension AddPartitionsToTxnResponse {
    /// Returns an error or `none` for each partition of the request's single transaction.
    func errors(for partitions: [TopicPartition]) -> [TopicPartition: KafkaError] {
        let all = KafkaError(rawValue: errorCode) ?? .unknownServerError
        var errors = partitions.mapped { _ in all }
        for topic in resultsByTransaction.flatMap(\.topicResults) {
            for result in topic.resultsByPartition {
                let partition = TopicPartition(topic: topic.name, partition: result.partitionIndex)
                errors[partition] =
                    KafkaError(rawValue: result.partitionErrorCode) ?? .unknownServerError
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
    fileprivate init(_ errors: [TopicPartition: KafkaError]) {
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

extension AddPartitionsToTxnRequest {
    /// The single transaction of a request of version 3 or earlier.
    fileprivate var asOne: AddPartitionsToTxnTransaction {
        .init(
            transactionalID: v3AndBelowTransactionalID, producerID: v3AndBelowProducerID,
            producerEpoch: v3AndBelowProducerEpoch, verifyOnly: false, topics: v3AndBelowTopics)
    }
}
