import ClusterController
import KafkaReplication
import LogStorage
import PartitionCells

/// Flips a bit in the first batch of one partition of a `--balance` world. If all replicas are
/// affected, no repair succeeds and the damage stays known until one copy is restored.
final class PartitionDamage {
    private let world: SimulatedWorld
    private let draws: Draws
    private var key: PartitionKey?
    /// The node whose copy is restored; `nil` if another replica is intact.
    private var source: SimulatedNode?

    init(_ world: SimulatedWorld, draws: Draws) {
        self.world = world
        self.draws = draws
    }

    /// Damages a partition that is at rest, if possible one of `broker`. Returns `false` if there
    /// is none.
    func inject(preferring broker: Int32) -> Bool {
        let resting = world.checker.partitions(of: [BalancePlan.topic]).filter { key, partition in
            key.partition >= BalancePlan.readPartitions && world.history.end(of: key) > 0
                && !partition.isReassigning && partition.isr.count == partition.replicas.count
                && partition.replicas.allSatisfy { world.checker.replica(of: key, on: $0) != nil }
        }
        let preferred = resting.filter { $0.partition.hasReplica(on: broker) }
        guard let (key, partition) = draws.pick(preferred) ?? draws.pick(resting) else {
            return false
        }
        let count = draws.chance(75) ? partition.replicas.count : Int(draws.draw(1...2))
        let ids = draws.pick(count, of: partition.replicas)
        world.fault("the first batch of \(key) is damaged on nodes \(ids)")
        world.damagedNodes.formUnion(ids)
        self.key = key
        let nodes = ids.compactMap(world.node)
        for node in nodes { flip(key, on: node) }
        source = count == partition.replicas.count ? nodes.first : nil
        return true
    }

    /// Undoes the damage on one node, as an operator would from a backup.
    func restoreOneCopy() {
        guard let key, let source else { return }
        world.trace.record(world.scheduler.now, "\(key) is restored on \(source.name)")
        flip(key, on: source)
    }

    private func flip(_ key: PartitionKey, on node: SimulatedNode) {
        let files = ReplicaFiles("\(key)", on: node)
        guard let batch = files.batches.min(by: { $0.offset < $1.offset }) else {
            return world.violation("\(key) has no records on \(node.name)")
        }
        files.flip(batch)
    }

    /// Describes a replica that is still damaged; `nil` once all are repaired.
    var remainder: String? {
        guard let key else { return nil }
        let replicas = world.checker.image.topics[key.topic]?[key.partition]?.replicas ?? []
        return replicas.compactMap(world.node).first { node in
            world.checker.replica(of: key, on: node.id)?.locked { $0.log.hasDamage } != false
                || !ReplicaFiles("\(key)", on: node).isIntact
        }.map { "\(key) is not repaired on \($0.name)" }
    }
}
