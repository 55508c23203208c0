import KafkaProtocol
import KafkaWire
import NodeStatus

/// The part of a source's log that a copy may share.
struct SourceBounds {
    var start: Offset
    /// The source's latest epoch up to the copy's last one; `.none` if it is unknown.
    var epoch = LeaderEpoch.none
    /// The end of `epoch`, or else the source's high watermark.
    var end: Offset
}

extension SourceClient {
    /// Requests the bounds for a copy whose last record has `lastEpoch`.
    func bounds(
        of partition: TopicPartition, at leader: SourceCluster.Leader, after lastEpoch: LeaderEpoch,
        then: @escaping Then<SourceBounds>
    ) {
        end(of: lastEpoch, in: partition, at: leader) { [self] result in
            guard case .success(let (epoch, end)) = result else {
                return then(result.map { SourceBounds(start: .zero, end: $0.1) })
            }
            // The start is read last, so that records which expire meanwhile count as expired.
            offset(.earliest, of: partition, at: leader) { start in
                then(start.map { SourceBounds(start: $0, epoch: epoch, end: max(end, $0)) })
            }
        }
    }

    private func end(
        of epoch: LeaderEpoch, in partition: TopicPartition, at leader: SourceCluster.Leader,
        then: @escaping Then<(LeaderEpoch, Offset)>
    ) {
        func latest() {
            offset(.latest, of: partition, at: leader) { then($0.map { (.none, $0) }) }
        }
        guard epoch != .none else { return latest() }
        var request = OffsetForLeaderEpochRequest(replicaID: SpecialReplicaID.consumer)
        request.topics = [.init(topic: partition.topic)]
        request.topics[0].partitions = [
            .init(
                partition: partition.partition, currentLeaderEpoch: leader.epoch,
                leaderEpoch: epoch.rawValue)
        ]
        send(request, versions: 3...4, to: leader.address) { result in
            switch result.map({ $0.topics.first?.partitions.first }) {
            case .failure(let problem): then(.failure(problem))
            case .success(let found?) where found.errorCode == 0:
                guard found.endOffset >= 0 else { return latest() }
                then(.success((LeaderEpoch(found.leaderEpoch), Offset(found.endOffset))))
            case .success(let found):
                let error = found.map { KafkaError(code: $0.errorCode) } ?? .unknownServerError
                then(.failure(LinkFinding(error, "\(partition)", "OffsetForLeaderEpoch")))
            }
        }
    }

    private func offset(
        _ timestamp: SpecialTimestamp, of partition: TopicPartition,
        at leader: SourceCluster.Leader,
        then: @escaping Then<Offset>
    ) {
        offsets(of: [partition: leader], at: timestamp.rawValue) { found in
            let unknown = LinkFinding(.offsetNotAvailable, "\(partition)", "ListOffsets")
            let result = found[partition] ?? .failure(unknown)
            then(result.flatMap { $0 < 0 ? .failure(unknown) : .success(Offset($0)) })
        }
    }
}
