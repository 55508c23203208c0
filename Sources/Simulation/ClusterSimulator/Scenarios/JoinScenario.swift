import ClusterController
import KafkaProtocol
import KafkaWire

/// Requests coordinators while only the first broker is up. The internal topics are then created
/// with fewer replicas than the cluster allows, and must gain the others over time.
final class JoinScenario: Scenario {
    private let world: SimulatedWorld
    private let client: SimulatedClient

    init(_ world: SimulatedWorld) {
        self.world = world
        client = SimulatedClient(world, "early")
    }

    func start() { for keyType in 0...1 as ClosedRange<Int8> { find(keyType) } }

    private func find(_ keyType: Int8) {
        let request = FindCoordinatorRequest(keyType: keyType, coordinatorKeys: ["early"])
        client.call(request, version: 4) { [self] response in
            guard response?.message.coordinators.first?.errorCode != 0 else { return }
            world.scheduler.after(100_000_000) { [self] in find(keyType) }
        }
    }

    /// Describes an internal topic that is incomplete; `nil` once both look as if all brokers had
    /// been up from the start.
    private var obstacle: String? {
        let notes = world.checker.image.configs[.allBrokers]["martlet.internal.topics"] ?? ""
        for topic in [InternalTopic.groups, .transactions] {
            guard let found = world.checker.image.topics[topic.name] else {
                return "topic \(topic.name) does not exist"
            }
            if notes.contains("\(topic.name):growing") {
                return "the replication factor of \(topic.name) is still being increased"
            }
            // Skip a topic whose replicas an operator has chosen: the controller does not add any
            // to it.
            if notes.contains("\(topic.name):manual-replicas") { continue }
            let factor = Int(world.options.topology.replicationFactor)
            if let small = found.partitions.first(where: { $0.replicas.count < factor }) {
                return "\(topic.name)-\(small.id) has \(small.replicas.count) replicas"
            }
        }
        return nil
    }

    var isSettled: Bool { obstacle == nil }
    var state: String { obstacle ?? "" }
    func readAll() {}
    var isChecked: Bool { true }
}
