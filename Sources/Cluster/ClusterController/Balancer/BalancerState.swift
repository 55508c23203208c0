import KafkaConfig
import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

extension SupportedFeatures {
    /// Registered by the nodes that know the balancer's steps and throttle. Never finalized.
    package static let balancer = "martlet.balancer"
}

/// A partition of one incarnation of a topic.
package struct BalancedPartition: Hashable, Sendable {
    package let topicID: KafkaUUID
    package let index: Int32

    /// Creates the identity of a partition.
    package init(topicID: KafkaUUID, index: Int32) {
        self.topicID = topicID
        self.index = index
    }
}

/// A reassignment that the balancer makes.
package struct BalancerMove: Equatable, Sendable {
    package let partition: BalancedPartition
    /// The replicas before and after the move, the preferred leader first. Both have the same
    /// number of distinct brokers.
    package let from: [Int32]
    package let to: [Int32]
    package let reason: MoveReason
    /// The rate at which each new replica may copy.
    package var bytesPerSecond: Int64

    /// The brokers that get a replica; empty if the move only changes the preferred leader.
    package var added: [Int32] { to.filter { !from.contains($0) } }
    /// The brokers that lose their replica.
    package var removed: [Int32] { from.filter { !to.contains($0) } }

    /// Creates a move.
    package init(
        _ partition: BalancedPartition, from: [Int32], to: [Int32], reason: MoveReason,
        bytesPerSecond: Int64 = 0
    ) {
        self.partition = partition
        self.from = from
        self.to = to
        self.reason = reason
        self.bytesPerSecond = bytesPerSecond
    }

    /// Parses `json`. Returns `nil` if it is incomplete, or would change the replication factor.
    fileprivate init?(_ fields: JSONFields) {
        guard let topicID = fields.id("topicId"), let index: Int32 = fields.number("partition"),
            let reason: MoveReason = fields.choice("reason")
        else { return nil }
        self.init(
            BalancedPartition(topicID: topicID, index: index), from: fields.numbers("from"),
            to: fields.numbers("to"), reason: reason,
            bytesPerSecond: fields.amount("bytesPerSecond") ?? 0)
        guard !to.isEmpty, from.count == to.count, Set(to).count == to.count else { return nil }
    }

    fileprivate var json: JSONValue {
        .members([
            "topicId": .string("\(partition.topicID)"), "partition": .integer(partition.index),
            "from": .integers(from), "to": .integers(to), "reason": .string(reason.rawValue),
            "bytesPerSecond": .integer(bytesPerSecond),
        ])
    }

    /// Returns whether the metadata shows this reassignment as in progress.
    package func isRunning(in image: MetadataImage) -> Bool {
        guard let current = image[partition], current.isReassigning else { return false }
        return current.targetReplicas == to
    }
}

/// The balancer's part of the metadata (ADR 95): the value of the cluster-wide config
/// `martlet.balance.state`, which exists while the balancer is on.
///
/// It changes in the same batch as the partitions that it lists, so every reassignment in progress
/// that it does not list is an operator's.
package struct BalancerState: Equatable, Sendable {
    /// The config that stores it.
    package static let key = ConfigKey.martletBalanceState

    /// Increases with each change, and fences the steps that are based on an earlier state.
    package var revision: Int64 = 0
    /// The number of operators' reassignment requests, after each of which the balancer waits.
    package var interventions: Int64 = 0
    /// The moves that have started, and were in progress at the last change.
    package var moves: [BalancerMove] = []

    /// Creates the state before the first step.
    package init() {}

    /// Returns `nil` if the image has no state, or one that this release cannot read. The moves of
    /// the latter then count as an operator's, and are left alone.
    package init?(_ image: MetadataImage) {
        guard let json = image.configs[.allBrokers][Self.key.name] else { return nil }
        self.init(json: json)
    }

    /// Parses `json`, ignoring unknown members. Returns `nil` if it is malformed, or lists a
    /// partition twice.
    package init?(json: String) { self.init(JSONFields(json)) }

    init?(_ fields: JSONFields?) {
        guard let fields, let revision = fields.amount("revision"),
            let count = fields["moves"]?.array?.count
        else { return nil }
        self.revision = revision
        interventions = fields.amount("interventions") ?? 0
        moves = fields.objects("moves").compactMap(BalancerMove.init)
        guard Set(moves.map(\.partition)).count == count else { return nil }
    }

    /// The state as a JSON object.
    package var json: JSONValue {
        [
            "revision": .integer(revision), "interventions": .integer(interventions),
            "moves": .array(moves.map(\.json)),
        ]
    }

    /// Returns the record that stores this state as the next revision.
    func nextRecord() -> MetadataRecord {
        var next = self
        next.revision += 1
        return .configRecord(ConfigRecord(.allBrokers, Self.key.name, next.json.description))
    }
}

extension ConfigRecord {
    /// Whether the record stores or deletes the `BalancerState`.
    var holdsBalancerState: Bool {
        resourceType == ConfigResourceType.broker.rawValue && resourceName.isEmpty
            && name == BalancerState.key.name
    }
}

extension MetadataImage {
    /// The metadata of a partition; `nil` once its topic is deleted.
    package subscript(partition: BalancedPartition) -> PartitionImage? {
        topics[partition.topicID]?[partition.index]
    }

    /// Returns the number of reassignments in progress that are not the balancer's.
    package func reassignmentCount(besides state: BalancerState?) -> Int {
        topics.leaders.reassigning - (state?.moves.count { $0.isRunning(in: self) } ?? 0)
    }

    /// The IDs in `martlet.balance.remove.brokers`.
    package var brokersMarkedForRemoval: Set<Int32> {
        let entries = configs[.allBrokers].listIfSet(.martletBalanceRemoveBrokers) ?? []
        return Set(entries.compactMap { Int32($0) })
    }

    /// The broker that runs the balancer, which is the active one with the lowest ID.
    package var balancingBroker: Int32? { brokers.values.first(where: \.isActive)?.id }
}
