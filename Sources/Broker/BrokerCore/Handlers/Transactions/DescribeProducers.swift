import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire

extension API {
    static let describeProducers = API(
        DescribeProducersRequest.self, needs: .named((.read, .topic))
    ) { DescribeProducersHandler(loop: $0).describeProducers($1, $2) }
}

/// DescribeProducers (key 61): a partition's active idempotent and transactional producers
/// (KIP-664).
private struct DescribeProducersHandler {
    unowned let loop: any RequestServices

    func describeProducers(_ request: DescribeProducersRequest, _ context: RequestContext) {
        let topics = request.topics.map { topic in
            DescribeProducersResponse.TopicResponse(
                name: topic.name,
                partitions: topic.partitionIndexes.map { producers(topic.name, $0, context) })
        }
        loop.respond(DescribeProducersResponse(topics: topics), to: context)
    }

    private func producers(
        _ topic: String, _ number: Int32, _ context: RequestContext
    ) -> DescribeProducersResponse.PartitionResponse {
        var response = DescribeProducersResponse.PartitionResponse(partitionIndex: number)
        if let flaw = TopicName.flaw(of: topic) {
            response.errorCode = KafkaError.invalidTopicException.rawValue
            response.errorMessage = flaw
            return response
        }
        let found = loop.topic(named: topic, for: .read, context)
        guard let cell = found[number] else {
            let error = found.denial ?? loop.view.lookupError(named: topic, number)
            response.errorCode = error.rawValue
            response.errorMessage = error.message
            return response
        }
        let replica = cell.enter()
        defer { cell.leave() }
        if case .offline = replica.role {
            response.errorCode = replica.unavailableError.rawValue
            return response
        }
        response.activeProducers = replica.log.activeProducers().map {
            // After a batch, `lastTimestamp` also depends on this replica's clock.
            let endsWithMarker = $0.coordinatorEpoch >= 0 && $0.currentTxnFirstOffset == nil
            let batch = endsWithMarker ? nil : $0.lastBatch
            return .init(
                producerID: $0.producerID.rawValue, producerEpoch: Int32($0.producerEpoch),
                lastSequence: $0.lastSequence, lastTimestamp: batch?.timestamp ?? $0.lastTimestamp,
                coordinatorEpoch: $0.coordinatorEpoch,
                currentTxnStartOffset: $0.currentTxnFirstOffset?.rawValue ?? -1)
        }
        return response
    }
}
