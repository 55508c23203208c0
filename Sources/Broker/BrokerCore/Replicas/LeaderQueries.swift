import ClusterPeers
import KafkaProtocol
import KafkaWire

/// A follower's requests for the offsets and epochs of one partition's leader.
struct LeaderQueries {
    /// An offset of the leader's log, with a leader epoch.
    typealias Found = (offset: Offset, epoch: LeaderEpoch)

    let partition: TopicPartition
    let leader: BrokerID
    let epoch: LeaderEpoch
    let endpoint: PeerEndpoint
    let lane: PeerLane

    /// Requests offsets, in one request each.
    ///
    /// - Parameter then: receives those that the leader returned.
    func offsets(
        _ positions: [SpecialTimestamp], on loop: BrokerLoop,
        then: @escaping ([SpecialTimestamp: Found], ClockReading) -> Void
    ) {
        var found: [SpecialTimestamp: Found] = [:]
        var outstanding = positions.count
        for position in positions {
            let requested = ListOffsetsRequest.ListOffsetsPartition(
                partitionIndex: partition.partition, currentLeaderEpoch: epoch.rawValue,
                timestamp: position.rawValue)
            let request = ListOffsetsRequest(
                replicaID: loop.view.settings.nodeID.rawValue,
                topics: [.init(name: partition.topic, partitions: [requested])])
            loop.sendRequest(
                leader, at: endpoint, lane: lane, request,
                versions: position == .earliestPendingUpload ? 4...11 : 4...9,
                timeoutMs: loop.view.settings.replication.socketTimeoutMs
            ) { outcome, now in
                if case .success(let response) = outcome.decoded(ListOffsetsResponse.self),
                    let result = response.topics.first?.partitions.first,
                    result.errorCode == KafkaError.none.rawValue, result.offset >= 0
                {
                    found[position] = (Offset(result.offset), LeaderEpoch(result.leaderEpoch))
                }
                outstanding -= 1
                if outstanding == 0 { then(found, now) }
            }
        }
    }

    /// Requests the leader's largest epoch up to `wanted`, and its end offset.
    ///
    /// - Parameter then: receives `nil` if the request failed or the leader has no such epoch.
    func end(
        of wanted: LeaderEpoch, on loop: BrokerLoop, then: @escaping (Found?, ClockReading) -> Void
    ) {
        let requested = OffsetForLeaderEpochRequest.OffsetForLeaderPartition(
            partition: partition.partition, currentLeaderEpoch: epoch.rawValue,
            leaderEpoch: wanted.rawValue)
        let request = OffsetForLeaderEpochRequest(
            replicaID: loop.view.settings.nodeID.rawValue,
            topics: [.init(topic: partition.topic, partitions: [requested])])
        loop.sendRequest(
            leader, at: endpoint, lane: lane, request, versions: 3...4,
            timeoutMs: loop.view.settings.replication.socketTimeoutMs
        ) { outcome, now in
            guard case .success(let response) = outcome.decoded(OffsetForLeaderEpochResponse.self),
                let result = response.topics.first?.partitions.first,
                result.errorCode == KafkaError.none.rawValue, result.endOffset >= 0
            else { return then(nil, now) }
            then((Offset(result.endOffset), LeaderEpoch(result.leaderEpoch)), now)
        }
    }
}
