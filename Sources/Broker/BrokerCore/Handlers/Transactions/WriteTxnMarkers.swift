import KafkaCoordinators
import KafkaProtocol
import KafkaRecords
import KafkaWire

extension API {
    static let writeTxnMarkers = API(
        WriteTxnMarkersRequest.self, needsOfCluster: .alter, .clusterAction
    ) { WriteTxnMarkersHandler(loop: $0).writeTxnMarkers($1, $2) }
}

extension WriteTxnMarkersRequest: RejectableRequest {
    var emptyResponse: WriteTxnMarkersResponse {
        WriteTxnMarkersResponse(
            markers: markers.map { marker in
                .init(
                    producerID: marker.producerID,
                    topics: marker.topics.map { topic in
                        .init(
                            name: topic.name,
                            partitions: topic.partitionIndexes.map { .init(partitionIndex: $0) })
                    })
            })
    }
}

extension WriteTxnMarkersResponse: RejectableResponse {
    mutating func fail(_ error: KafkaError) {
        for marker in markers.indices {
            for topic in markers[marker].topics.indices {
                for index in markers[marker].topics[topic].partitions.indices {
                    markers[marker].topics[topic].partitions[index].errorCode = error.rawValue
                }
            }
        }
    }
}

/// WriteTxnMarkers (key 27): ends transactions in partitions that this node leads. It is sent by
/// the coordinator on another broker, or by an administrator who aborts a hanging transaction
/// (KIP-664).
private struct WriteTxnMarkersHandler {
    unowned let loop: any CoordinatorServices

    func writeTxnMarkers(_ request: WriteTxnMarkersRequest, _ context: RequestContext) {
        typealias Written = WriteTxnMarkersResponse.WritableTxnMarkerResult
        loop.collect(request.markers, now: context.now) { requested, now, done in
            let partitions = requested.topics.flatMap { topic in
                topic.partitionIndexes.map { TopicPartition(topic: topic.name, partition: $0) }
            }
            let marker = CoordinatorMarker(
                producerID: ProducerID(requested.producerID),
                producerEpoch: requested.producerEpoch,
                marker: TransactionMarker(
                    isCommit: requested.transactionResult,
                    coordinatorEpoch: requested.coordinatorEpoch),
                transactionVersion: Int16(requested.transactionVersion))
            loop.write(marker, to: partitions, now: now) { errors, now in
                let written = Written(
                    producerID: requested.producerID,
                    topics: errors.keys.byTopic.map { topic in
                        .init(
                            name: topic.topic,
                            partitions: topic.partitions.map {
                                let one = TopicPartition(topic: topic.topic, partition: $0)
                                return .init(
                                    partitionIndex: $0,
                                    errorCode: (errors[one] ?? .none).rawValue)
                            })
                    })
                done(written, now)
            }
        } then: { (markers: [Written], _) in
            loop.respond(WriteTxnMarkersResponse(markers: markers), to: context)
        }
    }
}
