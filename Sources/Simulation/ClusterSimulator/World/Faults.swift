import LogStorage

/// Injects faults until the world heals, each kind at random intervals determined by the seed.
struct Faults {
    private let world: SimulatedWorld
    private var options: SimulationOptions { world.options }

    init(_ world: SimulatedWorld) { self.world = world }

    func start() {
        world.repeatingFault(options.crashMs) { crash() }
        world.repeatingFault(options.diskFaultMs) { failDisk() }
        world.repeatingFault(options.resetMs) { breakConnection() }
        world.repeatingFault(options.cleaning?.killMs ?? 0) { killWhileCleaning() }
        world.operating(options.changes.lostCheckpointMs) { loseRecoveryPoints() }
        TierFaults(world)?.start()
        guard options.topology.nodes.count > 1 else { return }
        world.repeatingFault(options.partitionMs) { partition() }
        world.repeatingFault(options.haltMs) { halt() }
        world.repeatingFault(options.clogMs) { clog() }
        world.repeatingFault(options.skewMs) { skew() }
        world.operating(options.changes.wipeMs / 4) { wipe() }
        world.operating(options.changes.splitVoteMs) { splitVote() }
        LeaderRelay(world).start()
        LateProposals(world).start()
        LateRegistrations(world).start()
    }

    private func anyNode(_ condition: (SimulatedNode) -> Bool) -> SimulatedNode? {
        let isSpared = options.tiers?.sparesControllers == true
        let nodes = world.nodes.filter { !isSpared || options.topology.brokers.contains($0.id) }
        return world.pick(nodes.filter(condition))
    }

    private func after(ms: ClosedRange<Int64>, _ action: @escaping () -> Void) {
        world.scheduler.after(world.draw(ms) * 1_000_000, action)
    }

    // MARK: Processes and machines

    private func crash() {
        guard let node = anyNode(\.isUp) else { return }
        if world.isDiskMissing { return stopGracefully(node) }
        // Occasionally crash all nodes, as in a power outage.
        let all = world.nodes.count > 1 && world.chance(8) ? world.nodes.filter(\.isUp) : [node]
        let kind = world.draw(0...9)
        for node in all {
            world.fault("crash of \(node.name)")
            switch kind {
            case 0...1: node.stop { restart(node) }
            case 2...4: node.kill()
            case 5...7 where options.changes.cutsWhileSyncing && options.isFlushed:
                world.cutInSync(node) { restart(node) }
            default: world.crash(node)
            }
            if !node.isUp { restart(node) }
        }
    }

    /// Kills one node, or all at once, at a random disk call made by that node's compaction.
    private func killWhileCleaning() {
        let maximum: [Int64] = [30, 200, 1000]
        let calls = Int(world.draw(0...maximum[Int(world.draw(0...2))]))
        let takesAll = world.chance(30)
        let hasPower = world.chance(70)
        guard let victim = anyNode(\.isUp) else { return }
        victim.dieWhileCleaning(after: calls) { [self] in
            for node in takesAll ? world.nodes.filter(\.isUp) : [victim] {
                world.fault("\(node.name) is killed while \(victim.name) compacts")
                if hasPower { node.kill() } else { world.crash(node) }
                restart(node)
            }
        }
    }

    /// Kills a node and empties its checkpoints of recovery points. They are only caches, so it
    /// must recover every log from its start, across the gaps that compaction has left.
    private func loseRecoveryPoints() {
        let nodes = world.nodes.filter { $0.isUp && !$0.hasBadDisk }
        guard !world.isDiskMissing, let node = world.operators.pick(nodes) else { return }
        world.fault("\(node.name) is killed, and loses its recovery points")
        node.kill()
        for directory in NodeProcess.directories(options.changes.directories) {
            do {
                try OffsetCheckpoint(.recoveryPoint, in: directory, fileSystem: node.disk)
                    .write([:])
            } catch { world.violation("cannot empty a checkpoint of \(node.name): \(error)") }
        }
        restart(node)
    }

    /// Stops a node cleanly, the only kind of stop allowed while another node has lost its disk:
    /// unclean shutdowns must be fewer than `min.insync.replicas` (KIP-966).
    private func stopGracefully(_ node: SimulatedNode) {
        world.fault("\(node.name) stops")
        node.stop { restart(node) }
    }

    private func restart(_ node: SimulatedNode) {
        let isShort = world.chance(70)
        after(ms: isShort ? 1...300 : 300...8000) { node.start() }
    }

    /// Restarts a machine with a new disk. Does so only while every partition has a full ISR and
    /// the quorum has all its voters with no change pending, so that no acknowledged data depends
    /// on this machine alone.
    private func wipe() {
        let checker = world.checker
        guard !world.isDiskMissing, !world.isChangingVoters, checker.obstacle == nil,
            checker.hasAllVoters, checker.hasSpareReplicas,
            !world.nodes.contains(where: { $0.isHalted || $0.hasBadDisk })
        else { return }
        let draws = world.operators
        let extra = NodeProcess.directories(options.changes.directories).dropFirst()
        let bare = world.nodes.filter { checker.mayLoseMetadata($0) }
        let isWhole = extra.isEmpty || draws.chance(50)
        guard let node = draws.pick(isWhole ? bare : world.nodes) else { return }
        world.fault("\(node.name) loses \(isWhole ? "its disk" : "a log directory")")
        world.recordLostDisk()
        world.crash(node)
        if let directory = draws.pick(Array(extra)), !isWhole {
            node.wipe(directory)
        } else {
            node.wipe()
        }
        world.scheduler.after(draws.draw(50...6000) * 1_000_000) { node.start() }
    }

    /// Injects a disk error, and restarts the machine some time later, as an operator would.
    private func failDisk() {
        guard !world.isDiskMissing, let node = anyNode(\.isUp) else { return }
        let operations = [nil, "write", "sync", "rename", "create"]
        let operation = operations[Int(world.draw(0...4))]
        node.fail(
            .init(
                after: Int(world.draw(0...30)), operation: operation,
                code: world.chance(50) ? 5 : 28, isPermanent: world.chance(50)))
        world.fault("\(node.name)'s disk will fail \(operation ?? "any change")")
        let generation = node.generation
        after(ms: 100...4000) {
            guard node.generation == generation, !world.isHealed else { return }
            // Crash the node instead of stopping it cleanly, because the state after a failed sync
            // is undefined.
            world.crash(node)
            after(ms: 1...500) { node.start() }
        }
    }

    /// Pauses a process, as with SIGSTOP or heavy swapping.
    private func halt() {
        guard let node = anyNode({ $0.isUp && !$0.isHalted }) else { return }
        world.fault("halt of \(node.name)")
        node.halt()
        let isShort = world.chance(60)
        after(ms: isShort ? 10...1500 : 1500...20_000) { node.resume() }
    }

    /// Halts the quorum's leader, and separates the other voters. It then grants their pre-votes
    /// together, so that they compete for its vote, which random faults almost never cause.
    private func splitVote() {
        let leader = world.nodes.first { $0.process?.controller.quorumPromises.leads == true }
        guard let leader, !leader.isHalted else { return }
        let others = options.topology.controllers.filter { $0 != leader.id }
        let ways = others.flatMap { from in
            others.filter { $0 != from }.map { SimulatedNetwork.Way(from: from, to: $0) }
        }
        world.fault("halt of \(leader.name), while the other controllers are separated")
        leader.halt()
        world.network.block(ways)
        world.scheduleOperatorAction(ms: 3000...5000) {
            leader.resume()
            world.scheduleOperatorAction(ms: 100...1000) { world.network.unblock(ways) }
        }
    }

    /// Makes a node's wall clock jump.
    private func skew() {
        guard let node = anyNode({ _ in true }) else { return }
        node.wallSkewMs = world.draw(-options.maxSkewMs...options.maxSkewMs)
        world.fault("\(node.name)'s wall clock is off by \(node.wallSkewMs) ms")
    }

    // MARK: Network

    private func breakConnection() {
        world.fault("a connection breaks")
        world.network.breakOne()
    }

    /// Temporarily blocks traffic between some nodes, or between a node and the clients.
    private func partition() {
        let ids = world.nodes.map(\.id)
        guard let one = world.pick(ids), let other = world.pick(ids.filter { $0 != one }) else {
            return
        }
        var ways: [SimulatedNetwork.Way] = []
        func cut(_ a: Int32, _ b: Int32, bothWays: Bool) {
            ways.append(.init(from: a, to: b))
            if bothWays { ways.append(.init(from: b, to: a)) }
        }
        let bothWays = world.chance(65)
        switch world.draw(0...9) {
        case 0...2: cut(one, other, bothWays: bothWays)
        case 3...5: for id in ids where id != one { cut(one, id, bothWays: bothWays) }
        case 6: for id in ids where id != one { cut(id, one, bothWays: false) }
        case 7:
            for id in ids where id != one { cut(one, id, bothWays: true) }
            cut(one, SimulatedNetwork.clients, bothWays: true)
        case 8: cut(one, SimulatedNetwork.clients, bothWays: bothWays)
        default:
            let side = Set(ids.filter { _ in world.chance(50) })
            for a in ids where side.contains(a) {
                for b in ids where !side.contains(b) { cut(a, b, bothWays: true) }
            }
        }
        let list = ways.map { "\($0.from)>\($0.to)" }.joined(separator: " ")
        world.fault("network blocks \(list)")
        world.network.block(ways)
        let isShort = world.chance(60)
        after(ms: isShort ? 50...2000 : 2000...15_000) {
            guard !world.isHealed else { return }
            world.trace.record(world.scheduler.now, "network unblocks \(list)")
            world.network.unblock(ways)
        }
    }

    private func clog() {
        let ids = world.nodes.map(\.id)
        guard let one = world.pick(ids), let other = world.pick(ids.filter { $0 != one }) else {
            return
        }
        let way = SimulatedNetwork.Way(from: one, to: other)
        let delayMs = world.draw(1...800)
        world.fault("network delays \(one)>\(other) by \(delayMs) ms")
        world.network.clog(way, by: delayMs * 1_000_000)
        after(ms: 100...6000) { world.network.unclog(way) }
    }
}
