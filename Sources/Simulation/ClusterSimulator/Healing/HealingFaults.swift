import ClusterController
import KafkaWire
import LogStorage

/// Injects the elementary faults of a `--healing` world, and ends them.
struct HealingFaults {
    private let world: SimulatedWorld
    private let checker: HealingChecker
    private let draws: Draws

    init(_ checker: HealingChecker, draws: Draws) {
        world = checker.world
        self.checker = checker
        self.draws = draws
    }

    /// Returns a random broker, usually the leader.
    func anyBroker() -> SimulatedNode {
        let leader = world.node(checker.partition?.leader ?? -1)
        return (draws.chance(45) ? leader : nil) ?? checker.brokers[Int(draws.draw(0...2))]
    }

    /// Ends all faults, except that damage remains.
    func end() {
        world.network.heal()
        for node in world.nodes {
            node.stall.end()
            setFreeSpace(HealingPlan.volumeBytes / 2, on: node)
            node.start()
        }
    }

    // MARK: Machines and disks

    /// Kills a node or cuts its power.
    func crash(_ node: SimulatedNode) {
        world.fault("crash of \(node.name)")
        if draws.chance(30) { node.kill() } else { world.crash(node) }
    }

    /// Blocks a node's syncs, with or without those of its metadata log.
    func hangDisk(of node: SimulatedNode) {
        let isShared = draws.chance(65)
        world.fault("\(node.name)'s disk hangs\(isShared ? ", with the metadata log" : "")")
        node.stall.hang(includesMetadata: isShared)
    }

    /// Delays the syncs of all brokers, by less or more than the limit for a stall.
    func slowDisks() {
        let ms = draws.draw(500...checker.plan.stallMs * 3 / 2)
        world.fault("all syncs take \(ms) ms")
        for node in checker.brokers { node.stall.extraUs = ms * 1000 }
    }

    /// Fills a node's volume beyond the limit for produce requests, as another program might.
    func fillDisk(of node: SimulatedNode) {
        let bytes = HealingPlan.volumeBytes / draws.draw(21...200)
        world.fault("\(node.name)'s disk has \(bytes) free bytes")
        setFreeSpace(bytes, on: node)
    }

    private func setFreeSpace(_ bytes: Int64, on node: SimulatedNode) {
        node.disk.setSpace(of: "/data", total: HealingPlan.volumeBytes, usable: bytes)
    }

    // MARK: Links

    /// Cuts one direction between a node and one or all of the others. Clients are unaffected.
    func cutLinks(of node: SimulatedNode) {
        let others = world.nodes.map(\.id).filter { $0 != node.id }
        let isInbound = draws.chance(50)
        let ways = (draws.chance(70) ? others : draws.pick(1, of: others)).map {
            SimulatedNetwork.Way(from: isInbound ? $0 : node.id, to: isInbound ? node.id : $0)
        }
        let list = ways.map { "\($0.from)>\($0.to)" }.joined(separator: " ")
        let rules: [SimulatedNetwork.Rule] = [.drop, .drop, .refuse]
        guard draws.chance(75), let rule = draws.pick(rules) else {
            world.fault("network blocks \(list)")
            return world.network.block(ways)
        }
        let ports = draws.pick(
            Int(draws.draw(1...2)), of: [NodeProcess.brokerPort, NodeProcess.controllerPort])
        world.fault("a firewall has the rule \(rule) for \(list), ports \(ports)")
        for way in ways {
            for port in ports {
                world.network.setRule(rule, from: way.from, to: way.to, port: port)
            }
        }
    }

    // MARK: Damage

    /// Applies one of these kinds of damage to a replica.
    func damage(_ node: SimulatedNode, by kinds: [DamageKind]) {
        if node.isUp { node.disk.dropCaches() }
        do throws(FileError) {
            let key = checker.plan.topic.key
            let files = try FileDamage(key, in: "/data", on: node.disk, draws: draws)
            for kind in draws.pick(kinds.count, of: kinds) {
                guard let description = try files.apply(kind) else { continue }
                checker.counts.count(kind)
                return checker.recordDamage(to: node, description)
            }
        } catch {
            preconditionFailure("cannot change a file on a working disk: \(error)")
        }
    }

    /// Damages disjoint ranges of acknowledged batches on two or three replicas. The ranges are
    /// often adjacent, so that no replica has an intact copy of the segment.
    func scatterDamage() {
        let end = checker.ledger.end
        var next = draws.draw(max(0, end - 50)...max(0, end - 15))
        for node in draws.pick(Int(draws.draw(2...3)), of: checker.brokers) {
            let range = next..<next + draws.draw(2...6)
            next = range.upperBound + (draws.chance(50) ? 0 : draws.draw(1...12))
            let files = checker.files(on: node)
            let zeroes = draws.chance(40)
            for batch in files.batches where range.contains(batch.offset) && batch.offset < end {
                damage(batch, of: files, on: node, zeroes: zeroes)
            }
        }
    }

    /// Damages a batch of a node's metadata log or of a snapshot.
    func damageMetadata(of node: SimulatedNode) {
        let files = ReplicaFiles(metadataOf: node)
        guard let batch = draws.pick(files.batches) else { return }
        damage(batch, of: files, on: node, zeroes: draws.chance(30))
    }

    /// Zeroes a batch, or flips a bit in it.
    func damage(
        _ batch: ReplicaFiles.Batch, of files: ReplicaFiles, on node: SimulatedNode, zeroes: Bool
    ) {
        if zeroes { files.zero(batch) } else { files.flip(batch) }
        let effect = zeroes ? "is zeroed" : "has a flipped bit"
        checker.recordDamage(to: node, "batch \(batch.offset) of \(batch.path) \(effect)")
    }
}
