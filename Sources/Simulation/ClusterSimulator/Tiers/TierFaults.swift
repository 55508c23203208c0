import PartitionCells
import RemoteLog

/// Injects the faults that only `--tiers` worlds have.
final class TierFaults {
    private let world: SimulatedWorld
    private let store: SimulatedStore
    private let plan: TierPlan
    /// Whether the steps of an unclean election are in progress.
    private var isElecting = false
    private var draws: Draws { store.draws }

    /// Mean virtual time between two attempts at an unclean election, in ms.
    private static let uncleanMs: Int64 = 2000
    /// The longest wait for one of its steps, which other faults may prevent, in ms.
    private static let stepMs: Int64 = 6000
    /// Mean virtual time between two wrong views of the store, in ms.
    private static let wrongViewMs: Int64 = 2000

    init?(_ world: SimulatedWorld) {
        guard let store = world.store, let plan = world.options.tiers else { return nil }
        self.world = world
        self.store = store
        self.plan = plan
    }

    func start() {
        world.repeatingFault(plan.outageMs) { self.outage() }
        world.repeatingFault(plan.depositionMs) { self.store.onNextChange = self.depose }
        world.repeatingFault(plan.repairMs) { self.requestRepair() }
        if plan.has(.unclean) { world.repeatingFault(Self.uncleanMs) { self.isolateLeader() } }
        guard world.options.hasDamage,
            let victim = draws.pick(world.options.topology.brokers).flatMap(world.node)
        else { return }
        world.repeatingFault(Self.wrongViewMs) { self.mislead(victim) }
    }

    /// Runs `action` after a delay, unless the world has healed by then.
    private func after(ms: ClosedRange<Int64>, _ action: @escaping () -> Void) {
        world.scheduler.after(draws.draw(ms) * 1_000_000) { if !self.world.isHealed { action() } }
    }

    /// Makes the store fail for all nodes, or for one.
    private func outage() {
        let all = world.nodes.map(\.id)
        let ids = draws.chance(50) ? all : draws.pick(1, of: all)
        world.fault("the store is down for nodes \(ids)")
        for id in ids { store.outages[id, default: 0] += 1 }
        after(ms: 200...4000) { [self] in
            world.trace.record(world.scheduler.now, "the store is up for nodes \(ids)")
            for id in ids { store.outages[id, default: 0] -= 1 }
        }
    }

    /// Makes a leader upload its local records again, as a comparison of the replicas does once it
    /// has repaired a difference (ADR 73).
    private func requestRepair() {
        guard let partition = draws.pick(world.tierChecker?.partitions ?? []),
            partition.topic != .mirror,
            let view = world.node(partition.image.leader)?.process?.view,
            let cell = view.topic(id: partition.topicID, name: "", version: 13)?[
                partition.key.partition]
        else { return }
        world.fault("the leader of \(partition.key) uploads its records again")
        cell.locked { replica in
            guard let epoch = replica.leaderEpoch,
                replica.log.config.tiering?.isCopyDisabled == false
            else { return }
            cell.uploadRepair = UploadRepair(epoch: epoch, start: replica.log.localStartOffset)
        }
    }

    /// Gives a node a wrong view of the store, and often restarts it or another node, so that it
    /// leads without knowing the real store.
    private func mislead(_ node: SimulatedNode) {
        // A new cluster rightly claims whichever empty store its controller sees.
        let listing = ClusterObjects(store.memory.objects.keys.map { .init(key: $0, size: 0) })
        guard listing.newestBackup != nil, store.wrongViews[node.id] == nil,
            let kind = draws.pick(WrongView.Kind.allCases)
        else {
            return
        }
        world.fault("\(node.name) has a wrong view of the store: \(kind)")
        world.tierCounts.count(.wrongView)
        store.wrongViews[node.id] = WrongView(kind, of: store.memory, draws)
        after(ms: draws.chance(30) ? 1...200 : 200...5000) { [self] in
            world.trace.record(world.scheduler.now, "\(node.name) sees the real store")
            store.wrongViews[node.id] = nil
        }
        guard draws.chance(50), !world.isDiskMissing,
            let stopped = draws.pick(world.options.topology.brokers).flatMap(world.node)
        else { return }
        stopped.kill()
        after(ms: 1...1000) { stopped.start() }
    }

    /// Crashes, pauses or isolates a node that has just sent a write or deletion, for long enough
    /// that another replica takes over. Returns the time for which the request stalls, in ms.
    private func depose(_ node: SimulatedNode) -> Int64 {
        guard !world.isHealed, !world.isDiskMissing else { return 0 }
        switch draws.draw(0...(world.nodes.count > 1 ? 2 : 0)) {
        case 0:
            world.fault("crash of \(node.name) during a store request")
            world.crash(node)
            after(ms: 1...2000) { node.start() }
        case 1:
            world.fault("halt of \(node.name) during a store request")
            node.halt()
            after(ms: 1700...4000) { node.resume() }
        default:
            let ways = world.nodes.filter { $0 !== node }.flatMap {
                [SimulatedNetwork.Way(from: node.id, to: $0.id), .init(from: $0.id, to: node.id)]
            }
            world.fault("network isolates \(node.name) during a store request")
            world.network.block(ways)
            after(ms: 2000...5000) { self.world.network.unblock(ways) }
        }
        return draws.chance(30) ? 0 : draws.draw(1...4000)
    }

    // MARK: Unclean elections

    /// Stops the followers of the unclean topic, so that its leader uploads records that they lack.
    private func isolateLeader() {
        let key = PartitionKey(topic: TierPlan.Topic.unclean.rawValue, partition: 0)
        guard !isElecting, !world.isDiskMissing, let partition = world.tierChecker?.partition(key),
            let leader = world.node(partition.image.leader),
            let end = partition.replica(on: leader)?.end
        else { return }
        let followers = partition.image.replicas.filter { $0 != leader.id }.compactMap(world.node)
        guard let successor = draws.pick(followers) else { return }
        world.fault("the followers of unclean-0 are killed")
        isElecting = true
        for follower in followers { follower.kill() }
        let finish = { [self] in
            for node in followers + [leader] { node.start() }
            isElecting = false
        }
        when({ partition.catalog?.endOffset.rawValue ?? 0 > end }) { [self] in
            swap(leader, with: successor, in: partition) { [self] in
                // The former leader may return uncleanly too, and need objects that were cut.
                guard draws.chance(40) else { return finish() }
                swap(successor, with: leader, in: partition, then: finish)
            }
        }
    }

    private func swap(
        _ leader: SimulatedNode, with successor: SimulatedNode, in partition: StoredPartition,
        then next: @escaping () -> Void
    ) {
        if !world.isDiskMissing {
            world.fault("\(leader.name) is killed, and \(successor.name) starts")
            leader.kill()
        }
        successor.start()
        when({ partition.image.leader == successor.id }) { self.after(ms: 1...2000, next) }
    }

    /// Runs `action` once the condition holds or the time has passed. Fixed delays would miss the
    /// election whenever the controller's timing changes.
    private func when(
        _ condition: @escaping () -> Bool, withinMs limit: Int64 = stepMs,
        _ action: @escaping () -> Void
    ) {
        guard limit > 0, !condition() else { return action() }
        after(ms: 100...100) { self.when(condition, withinMs: limit - 100, action) }
    }
}
