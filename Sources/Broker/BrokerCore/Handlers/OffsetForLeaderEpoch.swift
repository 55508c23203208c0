import KafkaProtocol
import KafkaReplication
import KafkaSecurity
import KafkaWire

extension API {
    /// Followers have CLUSTER_ACTION and do not need DESCRIBE on the topic.
    static let offsetForLeaderEpoch = API(
        OffsetForLeaderEpochRequest.self,
        needs: .named((.clusterAction, .cluster), (.describe, .topic))
    ) { OffsetForLeaderEpochHandler(loop: $0).offsetForLeaderEpoch($1, $2) }
}

/// OffsetForLeaderEpoch (key 23): where an epoch ends in the leader's log (KIP-101, KIP-320).
private struct OffsetForLeaderEpochHandler {
    unowned let loop: any RequestServices

    func offsetForLeaderEpoch(_ request: OffsetForLeaderEpochRequest, _ context: RequestContext) {
        let isForCluster = loop.allows(
            .clusterAction, .cluster, ACLResource.clusterName, context, auditsDenial: false)
        let count = request.topics.reduce(0) { $0 + $1.partitions.count }
        loop.respond(to: context, work: count) { view, permits in
            OffsetForLeaderEpochResponse(
                topics: request.topics.map { topic in
                    let found =
                        isForCluster || permits(.describe, .topic, topic.topic, true)
                        ? FoundTopic(cells: view.topic(named: topic.topic)) : .forbidden
                    return .init(
                        topic: topic.topic,
                        partitions: topic.partitions.map {
                            Self.endOffset($0, found, topic.topic, view)
                        })
                })
        }
    }

    private static func endOffset(
        _ requested: OffsetForLeaderEpochRequest.OffsetForLeaderPartition, _ found: FoundTopic,
        _ topic: String, _ view: BrokerView
    ) -> OffsetForLeaderEpochResponse.EpochEndOffset {
        var response = OffsetForLeaderEpochResponse.EpochEndOffset(partition: requested.partition)
        response.leaderEpoch = -1
        response.endOffset = -1
        guard let cell = found[requested.partition] else {
            let error = found.denial ?? view.lookupError(named: topic, requested.partition)
            response.errorCode = error.rawValue
            return response
        }
        let replica = cell.enter()
        defer { cell.leave() }
        let known = LeaderEpoch(requested.currentLeaderEpoch)
        if case .failure(let error) = replica.lookupEpoch(known: known) {
            response.errorCode = error.rawValue
            return response
        }
        let (found, end) = replica.endOffset(forEpoch: LeaderEpoch(requested.leaderEpoch))
        response.leaderEpoch = found.rawValue
        response.endOffset = end.rawValue
        return response
    }
}
