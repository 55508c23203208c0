import BrokerCore
import ClusterController
import KafkaReplication
import KafkaWire
import LogStorage

/// Runs the faults of a `--mixed` world one after another, and compares the replicas after each.
/// The other scenarios supply most of the load, and check what its clients read.
final class MixedScenario: Scenario {
    private let world: SimulatedWorld
    private let plan: MixedPlan
    private let draws: Draws
    private let backfill: BackfillWorkload
    private let victim: SimulatedNode
    /// The time by which two scrubs have followed the last fault, in ns.
    private var scrubbedAt: Int64 = 0

    private static let absenceMs: ClosedRange<Int64> = 8000...20_000
    private static let slowSyncMs: Int64 = 1500
    /// The time within which writes must be fast again although a disk is slow, in ms.
    private static let withdrawalMs: Int64 = 20_000
    /// The time within which all replicas must be in sync after a fault, in ms.
    private static let recoveryMs: Int64 = 120_000
    /// The number of consecutive fast writes that show a healthy write path.
    private static let fastWrites = 5

    init(_ world: SimulatedWorld, _ plan: MixedPlan) {
        self.world = world
        self.plan = plan
        draws = Draws(seed: world.options.seed ^ 0x313E_FA17)
        backfill = BackfillWorkload(world)
        victim = world.nodes[Int(plan.victim) - 1]
    }

    func start() {
        backfill.start(leader: plan.victim)
        let filled = HealingStep.expect(withinMs: Self.recoveryMs) { [self] in
            backfill.end < 20 ? "the topics are not filled" : world.checker.obstacle
        }
        world.run([filled], draws) { [self] in inject(plan.faults[...]) }
    }

    private func inject(_ faults: ArraySlice<MixedFault>) {
        guard let fault = faults.first else { return world.heal() }
        guard world.admitsFault() else { return inject(faults.dropFirst()) }
        world.run((steps(of: fault) + recovery)[...], draws) { [self] in inject(faults.dropFirst())
        }
    }

    // MARK: Faults

    private func steps(of fault: MixedFault) -> [HealingStep] {
        let brokers = draws.pick(3, of: plan.topology.brokers).compactMap(world.node)
        switch fault {
        case .absence: return stopped(brokers[0], [.pause(ms: Self.absenceMs)])
        case .damage:
            return draws.chance(50) ? [.run(damage)] : stopped(victim, [.run(damage)])
        case .lostIndexes: return stopped(victim, [.run(loseIndexes)]) + [.pause(ms: 6000...9000)]
        case .absenceAndDamage:
            let other = brokers[0] === victim ? brokers[1] : brokers[0]
            return stopped(other, [.pause(ms: Self.absenceMs), .run(damage), .pause(ms: 0...3000)])
        case .slowDisk: return slowDisk(of: brokers[0])
        }
    }

    /// Stops or crashes a node, runs `steps`, and starts the node again.
    private func stopped(_ node: SimulatedNode, _ steps: [HealingStep]) -> [HealingStep] {
        let stop = HealingStep.run { [self] in
            world.fault("\(node.name) goes down")
            if draws.chance(50) { node.stop {} } else { world.crash(node) }
        }
        let down = HealingStep.expect(withinMs: Self.withdrawalMs) {
            node.isUp ? "\(node.name) has not stopped" : nil
        }
        return [stop, down] + steps + [.pause(ms: 1...400), .run(node.start)]
    }

    private func slowDisk(of node: SimulatedNode) -> [HealingStep] {
        [
            .run { [self] in
                world.fault("\(node.name)'s syncs take \(Self.slowSyncMs) ms")
                node.stall.slow(byMs: Self.slowSyncMs, includesMetadata: draws.chance(50))
                backfill.resetTiming()
            },
            .expect(withinMs: Self.withdrawalMs) { [self] in
                backfill.fastWrites < Self.fastWrites ? "writes wait for a slow disk" : nil
            },
            .pause(ms: 0...10_000), .run(node.stall.end),
        ]
    }

    /// The partitions that have a directory on the victim.
    private var replicas: [PartitionKey] {
        world.checker.partitions(of: world.checker.image.topics.sorted.map(\.name)).map(\.key)
            .filter { victim.holds("/data/\($0)") }
    }

    private func damage() {
        guard let key = draws.pick(replicas) else { return }
        changeFiles { () throws(FileError) in
            let files = try FileDamage(key, in: "/data", on: victim.disk, draws: draws)
            for kind in draws.pick(DamageKind.allCases.count, of: DamageKind.allCases) {
                if let description = try files.apply(kind) { return description }
            }
            return "no file is suitable"
        }
    }

    private func loseIndexes() {
        let isZeroed = draws.chance(50)
        changeFiles { () throws(FileError) in
            for key in replicas {
                for path in try victim.disk.files(in: "/data/\(key)")
                where path.hasSuffix(".timeindex") || path.hasSuffix(".txnindex") {
                    let file = try victim.disk.open(path, .create)
                    let zeros = [UInt8](repeating: 0, count: isZeroed ? try file.size : 0)
                    try file.truncate(to: 0)
                    try victim.disk.overwrite(path, at: 0, with: zeros)
                }
            }
            return "its time and transaction indexes are \(isZeroed ? "zeroed" : "emptied")"
        }
    }

    private func changeFiles(_ change: () throws(FileError) -> String) {
        // A running node sees the disk's contents only once they have left the page cache.
        if victim.isUp { victim.disk.dropCaches() }
        do throws(FileError) {
            let description = try change()
            world.fault("\(victim.name) is damaged: \(description)")
            world.damagedNodes.insert(victim.id)
        } catch {
            preconditionFailure("cannot change a file on a working disk: \(error)")
        }
    }

    // MARK: Checks

    /// The steps that wait for all replicas, and compare the undamaged ones before a scrub can.
    private var recovery: [HealingStep] {
        [
            .run(backfill.resetTiming),
            .expect(withinMs: Self.recoveryMs) { [self] in
                let isWriting = backfill.fastWrites >= Self.fastWrites
                return world.checker.obstacle ?? (isWriting ? nil : "writes have not resumed")
            },
            .run { [self] in
                world.checker.compareReplicas(except: world.damagedNodes)
                scrubbedAt = world.scheduler.now + 2 * plan.scrubMs * 1_000_000
            },
        ]
    }

    private var obstacle: String? {
        guard !world.damagedNodes.isEmpty else { return nil }
        if world.scheduler.now < scrubbedAt { return "the victim has not been scrubbed" }
        let cells = victim.process?.view.topicsByName.flatMap { $0.partitions.compactMap { $0 } }
        return cells?.first { $0.locked { $0.log.hasDamage } }
            .map { "\($0.topicPartition) on \(victim.name) is not repaired" }
    }

    var isSettled: Bool { obstacle == nil }
    var state: String { obstacle ?? "" }

    func readAll() {
        let end = world.checker.committed(BackfillWorkload.key)
        guard end < backfill.end else { return }
        world.violation("\(BackfillWorkload.key) ends at \(end), below \(backfill.end)")
    }

    var isChecked: Bool { true }
}
