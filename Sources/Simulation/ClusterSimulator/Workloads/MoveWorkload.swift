import ClusterController
import KafkaProtocol
import KafkaWire
import LogStorage

/// Moves replicas between a broker's log directories while clients run (KIP-113). At the end, each
/// replica must be only in the directory that the metadata names.
final class MoveWorkload {
    private let world: SimulatedWorld
    private let client: SimulatedClient

    init(_ world: SimulatedWorld) {
        self.world = world
        client = SimulatedClient(world, "mover")
    }

    func start() { world.operating(world.options.changes.moveMs) { [self] in move() } }

    private func move() {
        let brokers = world.options.topology.brokers
        guard client.inFlight == 0, let broker = world.operators.pick(brokers),
            let process = world.node(broker)?.process
        else { return }
        let cells = process.view.topicsByName.flatMap { $0.partitions.compactMap { $0 } }
        let directories = NodeProcess.directories(world.options.changes.directories)
        guard let cell = world.operators.pick(cells),
            let target = world.operators.pick(directories)
        else { return }
        let partition = cell.topicPartition
        world.fault("moving \(partition) on broker \(broker) to \(target)")
        let request = AlterReplicaLogDirsRequest(
            dirs: [
                .init(
                    path: target,
                    topics: [.init(name: partition.topic, partitions: [partition.partition])])
            ])
        client.call(request, version: 2, to: .node(broker)) { [self] response in
            let code = response?.message.results.first?.partitions.first?.errorCode
            let error = code.flatMap { KafkaError(rawValue: $0) }
            world.trace.record(world.scheduler.now, "\(partition), move: \(error?.name ?? "-")")
            if case KafkaError.none? = error { world.history.countOperation() }
        }
    }

    // MARK: Final checks

    var obstacle: String? {
        for node in world.nodes {
            guard let process = node.process else { continue }
            if process.isMoving { return "\(node.name) is moving replicas" }
            if let text = misplaced(on: node, process) { return text }
        }
        return client.inFlight > 0 ? "a replica move is still waiting for its response" : nil
    }

    /// Describes a replica that is not in the directory named by the metadata, or is in several;
    /// `nil` if there is none.
    private func misplaced(on node: SimulatedNode, _ process: NodeProcess) -> String? {
        let ids = node.directoryIDs
        for topic in process.view.topicsByName {
            for cell in topic.partitions.compactMap({ $0 }) {
                let partition = cell.topicPartition
                let image = process.view.image.topics[cell.topicID]?[partition.partition]
                let named = image?.directory(of: node.id)
                if named != ids[cell.logDirectory] {
                    return "\(partition) on \(node.name) is in \(cell.logDirectory), but the "
                        + "metadata assigns it to \(named.map { "\($0)" } ?? "no directory")"
                }
                let homes = ids.keys.filter { node.holds("\($0)/\(partition)") }
                guard homes.count == 1 else {
                    return "\(partition) on \(node.name) exists in directories \(homes.sorted())"
                }
            }
        }
        return nil
    }
}
