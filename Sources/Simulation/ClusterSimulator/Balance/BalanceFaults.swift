import ClusterController

/// Injects brief faults into the nodes on which the moves of a `--balance` world depend: the active
/// controller, the balancing broker, sources and destinations. Each fault ends by itself.
final class BalanceFaults {
    private let world: SimulatedWorld
    private let draws: Draws
    /// The number of faults that may still start.
    var budget = 0
    /// The number of faults that have started and not ended.
    private(set) var activeCount = 0

    init(_ world: SimulatedWorld) {
        self.world = world
        draws = Draws(seed: world.options.seed ^ 0xBA1A_FA17)
    }

    /// Injects a fault after a random delay, with a probability in percent.
    func schedule(percent: Int64, withinMs ms: Int64) {
        guard draws.chance(percent) else { return }
        world.scheduler.after(draws.draw(0...ms) * 1_000_000) { [self] in inject() }
    }

    /// Kills a node or cuts its power.
    func crash(_ node: SimulatedNode) {
        world.fault("crash of \(node.name)")
        if draws.chance(40) { node.kill() } else { world.crash(node) }
    }

    /// Keeps a broker from fetching for a while, without affecting its heartbeats.
    func blockFetches(of broker: Int32) {
        func set(_ rule: SimulatedNetwork.Rule?) {
            for other in world.options.topology.brokers where other != broker {
                world.network.setRule(rule, from: broker, to: other, port: NodeProcess.brokerPort)
            }
        }
        world.fault("a firewall drops the requests of node \(broker) to other brokers")
        set(.drop)
        end(afterMs: 1000...6000) { set(nil) }
    }

    private func victim() -> SimulatedNode? {
        let image = world.checker.image
        let moving = draws.pick(image.balancedPartitions.filter(\.isReassigning))
        let ids = [
            world.activeController?.id, image.balancingBroker, moving?.leader,
            moving?.addingReplicas.first, moving?.removingReplicas.first,
        ]
        return draws.pick(ids.compactMap { $0.flatMap(world.node) }.filter(\.isUp))
    }

    private func inject() {
        guard budget > 0, !world.isHealed, let node = victim() else { return }
        budget -= 1
        guard world.admitsFault() else { return }
        let duration: ClosedRange<Int64> = draws.chance(70) ? 200...1500 : 1500...7000
        switch draws.draw(0...9) {
        case 0...4:
            crash(node)
            end(afterMs: duration, node.start)
        case 5:
            world.fault("halt of \(node.name)")
            node.halt()
            end(afterMs: duration, node.resume)
        case 6:
            world.fault("the connections of \(node.name) break")
            world.network.reset(from: node.id)
        default: separate(node, forMs: duration)
        }
    }

    /// Blocks one or both directions between a node and one or all of the others.
    private func separate(_ node: SimulatedNode, forMs duration: ClosedRange<Int64>) {
        let all = world.nodes.map(\.id).filter { $0 != node.id }
        let others = draws.chance(70) ? all : draws.pick(1, of: all)
        let directions = [
            others.map { SimulatedNetwork.Way(from: node.id, to: $0) },
            others.map { SimulatedNetwork.Way(from: $0, to: node.id) },
        ]
        let ways = Array(draws.pick(Int(draws.draw(1...2)), of: directions).joined())
        world.fault("network blocks " + ways.map { "\($0.from)>\($0.to)" }.joined(separator: " "))
        world.network.block(ways)
        end(afterMs: duration) { [world] in world.network.unblock(ways) }
    }

    private func end(afterMs duration: ClosedRange<Int64>, _ action: @escaping () -> Void) {
        activeCount += 1
        world.scheduler.after(draws.draw(duration) * 1_000_000) { [self] in
            world.trace.record(world.scheduler.now, "a fault ends")
            activeCount -= 1
            action()
        }
    }
}
