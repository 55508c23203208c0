import KafkaProtocol
import KafkaReplication
import KafkaWire

extension API {
    static let alterReplicaLogDirs = API(
        AlterReplicaLogDirsRequest.self, needsOfCluster: .alter
    ) { AlterReplicaLogDirsHandler(loop: $0).alterReplicaLogDirs($1, $2) }
}

extension AlterReplicaLogDirsRequest: RejectableRequest {
    var emptyResponse: AlterReplicaLogDirsResponse {
        AlterReplicaLogDirsResponse(
            results: dirs.flatMap(\.topics).map { topic in
                .init(
                    topicName: topic.name,
                    partitions: topic.partitions.map { .init(partitionIndex: $0) })
            })
    }
}

extension AlterReplicaLogDirsResponse: RejectableResponse {
    mutating func fail(_ error: KafkaError) {
        for topic in results.indices {
            for index in results[topic].partitions.indices {
                results[topic].partitions[index].errorCode = error.rawValue
            }
        }
    }
}

/// AlterReplicaLogDirs (key 34, KIP-113): moves replicas of this node to other log directories.
///
/// The response confirms that the moves have started; DescribeLogDirs reports their progress.
private struct AlterReplicaLogDirsHandler {
    unowned let loop: any RequestServices

    func alterReplicaLogDirs(
        _ request: AlterReplicaLogDirsRequest, _ context: RequestContext
    ) {
        let view = loop.view
        loop.inBackground(context) { effects in
            var response = AlterReplicaLogDirsResponse()
            var positions: [String: Int] = [:]
            for directory in request.dirs {
                let target = view.directories.path(spelled: directory.path)
                for topic in directory.topics {
                    let position = positions[topic.name] ?? response.results.count
                    if positions.updateValue(position, forKey: topic.name) == nil {
                        response.results.append(.init(topicName: topic.name))
                    }
                    for partition in topic.partitions {
                        let reply = view.directories.moves.alter(
                            TopicPartition(topic: topic.name, partition: partition),
                            to: target, view, now: context.now.wallMs)
                        effects.wakes += reply.wakes
                        if let failure = reply.failure { effects.failures.append(failure) }
                        response.results[position].partitions.append(
                            .init(partitionIndex: partition, errorCode: reply.error.rawValue))
                    }
                }
            }
            return response
        }
    }
}
