import KafkaProtocol
import KafkaWire

/// A share worker's membership in its group: its assignment, and the leaders of those partitions.
final class ShareMembership {
    private let world: SimulatedWorld
    private let name: String
    private let topics: [String]
    private let client: SimulatedClient
    private var epoch: Int32 = 0
    private var assigned: [KafkaUUID: [Int32]] = [:]
    private var leaders: [PartitionKey: Int32] = [:]
    private(set) var topicIDs: [String: KafkaUUID] = [:]
    var isStopped = false

    init(_ world: SimulatedWorld, _ name: String, topics: [String]) {
        self.world = world
        self.name = name
        self.topics = topics
        client = SimulatedClient(world, "\(name)-heartbeats")
    }

    /// The assigned partitions whose leader is known, by leader.
    var partitions: [Int32: [PartitionKey]] {
        var result: [Int32: [PartitionKey]] = [:]
        for topic in topics {
            for number in topicIDs[topic].flatMap({ assigned[$0] }) ?? [] {
                let key = PartitionKey(topic: topic, partition: number)
                if let leader = leaders[key] { result[leader, default: []].append(key) }
            }
        }
        return result
    }

    /// Whether some partitions are assigned but have no known leader.
    var needsLeaders: Bool {
        partitions.values.joined().count < assigned.values.joined().count
    }

    func forgetLeaders() { leaders = [:] }

    /// Looks up the leaders at any broker, which may have stale metadata.
    func findLeaders(then: @escaping () -> Void) {
        let request = MetadataRequest(
            topics: topics.map { .init(name: $0) }, allowAutoTopicCreation: false)
        client.call(request, version: 12) { [self] response in
            for topic in response?.message.topics ?? [] where topic.errorCode == 0 {
                let name = topic.name ?? ""
                topicIDs[name] = topic.topicID
                for partition in topic.partitions where partition.leaderID >= 0 {
                    leaders[PartitionKey(topic: name, partition: partition.partitionIndex)] =
                        partition.leaderID
                }
            }
            then()
        }
    }

    /// Sends heartbeats until stopped. Like Kafka's client, it keeps its assignment meanwhile.
    func beat(isFull: Bool = true) {
        guard !isStopped else { return }
        let request = ShareGroupHeartbeatRequest(
            groupID: SharePlan.group, memberID: name, memberEpoch: epoch,
            subscribedTopicNames: isFull ? topics : nil)
        client.call(request, version: 1, to: .group(SharePlan.group)) { [self] response in
            let error = response.map { KafkaError(code: $0.message.errorCode) } ?? .networkException
            switch error {
            case .none: if let message = response?.message { take(message) }
            case .unknownMemberID, .fencedMemberEpoch, .groupIDNotFound: epoch = 0
            case .networkException, .notCoordinator, .coordinatorLoadInProgress,
                .coordinatorNotAvailable:
                client.forgetRoutes()
            default: world.violation("\(name): heartbeat: \(error.name)")
            }
            let delayMs = assigned.isEmpty ? world.draw(100...300) : world.draw(700...1200)
            world.scheduler.after(delayMs * 1_000_000) { [self] in beat(isFull: error != .none) }
        }
    }

    private func take(_ response: ShareGroupHeartbeatResponse) {
        epoch = response.memberEpoch
        guard let topics = response.assignment?.topicPartitions else { return }
        assigned = Dictionary(topics.map { ($0.topicID, $0.partitions) }) { $1 }
        world.trace.record(
            world.scheduler.now, "\(name) in epoch \(epoch) is assigned \(topics.map(\.partitions))"
        )
    }
}
