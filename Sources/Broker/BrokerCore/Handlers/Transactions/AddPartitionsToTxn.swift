import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension API {
    /// From version 4, only brokers send this request, and they need CLUSTER_ACTION.
    static let addPartitionsToTxn = API(
        AddPartitionsToTxnRequest.self,
        needs: .named((.write, .transactionalID), (.write, .topic), (.clusterAction, .cluster))
    ) { AddPartitionsToTxnHandler(loop: $0).addPartitionsToTxn($1, $2) }
    static let addOffsetsToTxn = API(
        AddOffsetsToTxnRequest.self, needs: .named((.write, .transactionalID), (.read, .group))
    ) { AddPartitionsToTxnHandler(loop: $0).addOffsetsToTxn($1, $2) }
}

/// AddPartitionsToTxn (key 24) and AddOffsetsToTxn (key 25): add partitions to a transaction.
///
/// Up to version 3, a client adds partitions to one transaction. From version 4, a broker adds or
/// verifies partitions for many.
private struct AddPartitionsToTxnHandler {
    unowned let loop: any CoordinatorServices

    func addPartitionsToTxn(_ request: AddPartitionsToTxnRequest, _ context: RequestContext) {
        typealias Added = AddPartitionsToTxnResponse.AddPartitionsToTxnResult
        let version = context.apiVersion
        let transactions = version >= 4 ? request.transactions : [request.asOne]
        if version >= 4,
            !loop.allows(.clusterAction, .cluster, ACLResource.clusterName, context)
        {
            let error = KafkaError.clusterAuthorizationFailed
            return loop.respond(AddPartitionsToTxnResponse(errorCode: error.rawValue), to: context)
        }
        loop.collect(transactions, now: context.now) { transaction, now, done in
            add(transaction, context, now) { errors in
                let id = transaction.transactionalID
                done(Added(transactionalID: id, topicResults: .init(errors)), now)
            }
        } then: { (added: [Added], _) in
            let response =
                version >= 4
                ? AddPartitionsToTxnResponse(resultsByTransaction: added)
                : .init(resultsByTopicV3AndBelow: added.first?.topicResults ?? [])
            loop.respond(response, to: context)
        }
    }

    private func add(
        _ transaction: AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction,
        _ context: RequestContext, _ now: ClockReading,
        then: @escaping ([TopicPartition: KafkaError]) -> Void
    ) {
        let version = context.apiVersion
        let partitions = transaction.topics.flatMap { topic in
            topic.partitions.map { TopicPartition(topic: topic.name, partition: $0) }
        }
        let id = transaction.transactionalID
        // Brokers send this request on behalf of clients that they have already authorized to
        // write.
        guard version >= 4 || loop.allows(.write, .transactionalID, id, context) else {
            return then(partitions.mapped { _ in .transactionalIDAuthorizationFailed })
        }
        let mayWrite = UTF8Dictionary(
            UTF8Set(partitions.map(\.topic)).map {
                (
                    $0,
                    version >= 4
                        || !TopicName.isInternal($0) && loop.allows(.write, .topic, $0, context)
                )
            }
        )
        let faults = partitions.mapped { partition in
            if mayWrite[partition.topic] == false { return .topicAuthorizationFailed }
            let isKnown = loop.view.image.topics[partition.topic]?[partition.partition] != nil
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
        loop.join(addition, verifyOnly: transaction.verifyOnly, now: now) { errors, _ in
            then(errors.mapValues { $0.fencing(knownTo: version >= 2) })
        }
    }

    func addOffsetsToTxn(_ request: AddOffsetsToTxnRequest, _ context: RequestContext) {
        func reject(_ error: KafkaError) {
            loop.respond(AddOffsetsToTxnResponse(errorCode: error.rawValue), to: context)
        }
        guard loop.allows(.write, .transactionalID, request.transactionalID, context) else {
            return reject(.transactionalIDAuthorizationFailed)
        }
        guard loop.allows(.read, .group, request.groupID, context) else {
            return reject(.groupAuthorizationFailed)
        }
        let partition = loop.view.offsetsPartition(of: request.groupID)
        let addition = PartitionAddition(
            transactionalID: request.transactionalID,
            producer: ProducerIdentity(
                id: ProducerID(request.producerID), epoch: request.producerEpoch),
            partitions: [partition], version: 0, waits: false)
        loop.join(addition, verifyOnly: false, now: context.now) { errors, _ in
            let error = errors[partition] ?? .none
            loop.respond(
                AddOffsetsToTxnResponse(
                    errorCode: error.fencing(knownTo: context.apiVersion >= 2).rawValue),
                to: context)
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
