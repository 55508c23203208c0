import BrokerCore
import KafkaWire
import LogStorage
import MetadataQuorum

/// Damages the victim while it runs, while it is stopped, or during an outage of all brokers.
final class DamageFaults {
    private let world: SimulatedWorld
    private let checker: DamageChecker
    private let victim: SimulatedNode
    private let draws: Draws
    /// An earlier state of the victim's disk.
    private var image: MemoryFileSystem?

    /// Mean virtual time between two faults, in ms.
    private static let intervalMs: Int64 = 2200
    private static let dayMs: Int64 = 86_400_000

    init(_ world: SimulatedWorld, _ checker: DamageChecker) {
        self.world = world
        self.checker = checker
        victim = world.nodes[Int(checker.plan.victim) - 1]
        draws = Draws(seed: world.options.seed ^ 0xDA3A_FA17)
    }

    func start() {
        after(ms: 0...500) { [self] in takeImage() }
        world.repeatingFault(Self.intervalMs) { [self] in
            guard let kind = draws.pick(checker.plan.kinds) else { return }
            switch draws.draw(0...9) {
            case 0...2 where kind != .olderImage: inflict(kind)
            case 0...6: stopVictim(for: kind)
            default: stopBrokers(for: kind)
            }
        }
    }

    /// Runs `action` after a delay, unless the world has healed by then.
    private func after(ms: ClosedRange<Int64>, _ action: @escaping () -> Void) {
        world.scheduler.after(draws.draw(ms) * 1_000_000) { [self] in
            if !world.isHealed { action() }
        }
    }

    // MARK: Outages

    private func stop(_ node: SimulatedNode, cleanly: Bool, then: @escaping () -> Void) {
        if cleanly, node.isUp { return node.stop(then) }
        if draws.chance(50) { node.kill() } else { world.crash(node) }
        then()
    }

    private func stopVictim(for kind: DamageKind) {
        stop(victim, cleanly: draws.chance(60)) { [self] in
            if world.isHealed { return victim.start() }
            after(ms: 1...400) { [self] in
                inflict(kind)
                victim.start()
            }
        }
    }

    /// Stops all brokers, at once or with the victim as the last leader, and starts them in any
    /// order.
    private func stopBrokers(for kind: DamageKind) {
        world.fault("all brokers stop")
        checker.counts.count(.outage)
        let others = checker.healthyBrokers
        let isClean = draws.chance(30)
        for node in others {
            stop(node, cleanly: isClean) { [self] in if world.isHealed { node.start() } }
        }
        after(ms: draws.chance(40) ? 0...0 : 100...1800) { [self] in
            stopVictim(for: kind)
            for node in others { after(ms: 100...1200) { node.start() } }
        }
    }

    // MARK: Damage

    private func inflict(_ kind: DamageKind) {
        let description =
            switch kind {
            case .clockJump: moveClock()
            case .olderImage: restoreImage()
            default: damageFiles(kind)
            }
        guard let description else { return }
        world.fault("\(victim.name) is damaged: \(description)")
        checker.damaged(by: kind)
        checker.counts.count(victim.isUp ? .whileRunning : .whileStopped)
    }

    private func damageFiles(_ kind: DamageKind) -> String? {
        let directories = NodeProcess.directories(world.options.changes.directories)
        guard let key = draws.pick(checker.plan.topics)?.key,
            let directory = directories.first(where: { victim.holds("\($0)/\(key)") })
        else { return nil }
        // A running node sees the disk's contents only once they have left the page cache.
        if victim.isUp { victim.disk.dropCaches() }
        do throws(FileError) {
            return try FileDamage(key, in: directory, on: victim.disk, draws: draws).apply(kind)
        } catch {
            preconditionFailure("cannot change a file on a working disk: \(error)")
        }
    }

    private func moveClock() -> String {
        let days = draws.draw(8...400) * (draws.chance(85) ? 1 : -1)
        victim.wallSkewMs = days * Self.dayMs
        if draws.chance(50) {
            after(ms: 500...4000) { [self] in
                world.trace.record(world.scheduler.now, "\(victim.name)'s wall clock is corrected")
                victim.wallSkewMs = 0
            }
        }
        return "its wall clock is off by \(days) days"
    }

    private func takeImage() {
        if checker.plan.kinds.contains(.olderImage) { image = victim.disk.afterPowerCut() }
    }

    private func restoreImage() -> String? {
        guard let older = image, !victim.isUp, mayLoseMetadata else { return nil }
        // The next image may be that of a clean shutdown, or of a history that was abandoned.
        if draws.chance(50) { takeImage() }
        victim.replaceDisk(with: older.afterKill())
        world.quorumChecker.forget(victim.id)
        return "its disk is replaced with an older image"
    }

    /// Whether no vote and no committed metadata depends on the victim. Raft assumes that a voter
    /// retains both.
    private var mayLoseMetadata: Bool {
        guard world.options.topology.controllers.contains(victim.id) else { return true }
        let others = checker.healthyBrokers.compactMap { $0.process?.controller }
        return others.count == 2 && others.contains { $0.quorumPromises.leads }
            && others[0].quorumPromises.epoch == others[1].quorumPromises.epoch
            && others[0].committedEnd == others[1].committedEnd
    }
}
