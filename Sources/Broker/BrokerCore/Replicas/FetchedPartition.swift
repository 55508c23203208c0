import KafkaProtocol
import KafkaWire
import LogStorage
import Replication

/// A fetcher's state for one of its partitions.
struct FetchedPartition {
    let cell: PartitionCell
    /// The leader epoch in which the partition is followed.
    let epoch: LeaderEpoch
    var phase = Phase.syncing
    /// The sequence number of the first Fetch request sent for the partition's current fetch
    /// offset; `nil` if none has been sent. Responses to earlier requests are stale and ignored.
    var fetchedBy: Int?
    var isRequested: Bool { fetchedBy != nil }
    /// The number of consecutive errors.
    var failures = 0
    /// The number of committed records that the leader had beyond the last response.
    var lag: Int64 = 0

    /// The fetch state of a partition.
    enum Phase: Equatable {
        /// The partition is fetched from this position.
        case ready(PartitionReplica.FetchPosition)
        /// The appended records are not on disk yet.
        case syncing
        /// The log is being truncated.
        case truncating
        /// The fetch offset was out of range, and the leader's log start and end offsets are being
        /// requested.
        case comparing
        /// The partition is backing off after an error, until the given time (monotonic ns).
        case backingOff(until: Int64)
    }
}

extension PartitionCell {
    /// The follower's next fetch offset, last epoch and log start offset, whether or not its
    /// records are synced to disk.
    var position: PartitionReplica.FetchPosition {
        locked { $0.position }
    }
}

/// Requests the leader's log start and end offsets for one partition, after the follower's offset
/// was out of range.
final class LeaderOffsets {
    private let partition: FetchedPartition
    private let leader: BrokerID
    private let lane: PeerLane
    private let endpoint: PeerEndpoint
    private var latest: Offset?
    private var earliest: Offset?
    private var outstanding = 2

    init(
        _ partition: FetchedPartition, leader: BrokerID, lane: PeerLane, _ endpoint: PeerEndpoint
    ) {
        self.partition = partition
        self.leader = leader
        self.lane = lane
        self.endpoint = endpoint
    }

    /// - Parameter then: receives both offsets, or `nil` if the leader did not return both.
    func find(
        on loop: BrokerLoop,
        then: @escaping ((earliest: Offset, latest: Offset)?, ClockReading) -> Void
    ) {
        sendRequest(-1, on: loop) {
            self.latest = $0
        } then: {
            self.settle($0, then)
        }
        sendRequest(-2, on: loop) {
            self.earliest = $0
        } then: {
            self.settle($0, then)
        }
    }

    private func settle(
        _ now: ClockReading,
        _ then: ((earliest: Offset, latest: Offset)?, ClockReading) -> Void
    ) {
        outstanding -= 1
        guard outstanding == 0 else { return }
        guard let earliest, let latest else { return then(nil, now) }
        then((earliest, latest), now)
    }

    private func sendRequest(
        _ timestamp: Int64, on loop: BrokerLoop, _ store: @escaping (Offset?) -> Void,
        then: @escaping (ClockReading) -> Void
    ) {
        let name = partition.cell.topicPartition
        let request = ListOffsetsRequest(
            replicaID: loop.view.settings.nodeID.rawValue,
            topics: [
                .init(
                    name: name.topic,
                    partitions: [
                        .init(
                            partitionIndex: name.partition,
                            currentLeaderEpoch: partition.epoch.rawValue, timestamp: timestamp)
                    ])
            ])
        loop.sendRequest(
            leader, at: endpoint, lane: lane, request, versions: 4...9,
            timeoutMs: loop.view.settings.replication.socketTimeoutMs
        ) { outcome, now in
            if case .success(let response) = outcome.decoded(ListOffsetsResponse.self),
                let found = response.topics.first?.partitions.first,
                found.errorCode == KafkaError.none.rawValue, found.offset >= 0
            {
                store(Offset(found.offset))
            }
            then(now)
        }
    }
}
