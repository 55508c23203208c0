import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

extension API {
    static let describeProducers = API(
        DescribeProducersRequest.self, needs: .named((.read, .topic))
    ) { DescribeProducersHandler(loop: $0).describeProducers($1, $2) }
}

/// DescribeProducers (key 61): a partition's active idempotent and transactional producers
/// (KIP-664).
private struct DescribeProducersHandler {
    private typealias Found = (
        response: DescribeProducersResponse.PartitionResponse, states: ProducerStates
    )

    unowned let loop: any RequestServices

    func describeProducers(_ request: DescribeProducersRequest, _ context: RequestContext) {
        loop.collect(request.topics, now: context.now) { topic, now, done in
            done(topic.partitionIndexes.map { producers(topic.name, $0, context) }, now)
        } then: { (found: [[Found]], _) in
            let count = found.joined().reduce(0) { $0 + 1 + $1.states.count }
            loop.respond(to: context, work: count) { _, _ in
                DescribeProducersResponse(
                    topics: zip(request.topics, found).map { topic, partitions in
                        .init(name: topic.name, partitions: partitions.map { $0.listing($1) })
                    })
            }
        }
    }

    private func producers(_ topic: String, _ number: Int32, _ context: RequestContext) -> Found {
        var response = DescribeProducersResponse.PartitionResponse(partitionIndex: number)
        if let flaw = TopicName.flaw(of: topic) {
            response.errorCode = KafkaError.invalidTopicException.rawValue
            response.errorMessage = flaw
            return (response, ProducerStates())
        }
        let found = loop.topic(named: topic, for: .read, context)
        guard let cell = found[number] else {
            let error = found.denial ?? loop.view.lookupError(named: topic, number)
            response.errorCode = error.rawValue
            response.errorMessage = error.message
            return (response, ProducerStates())
        }
        return cell.locked { replica in
            guard case .offline = replica.role else {
                return (response, replica.log.producerStates)
            }
            response.errorCode = replica.unavailableError.rawValue
            return (response, ProducerStates())
        }
    }
}
