import BrokerCore
import KafkaWire
import RemoteLog

/// Runs a `--backups` seed: a cluster loses all its disks, and another is restored from its store.
///
/// Each cluster has its own `SimulatedWorld`, because a restore undoes the history on which the
/// other checks rely. Only the store and the time carry over.
final class BackupSimulation {
    private struct Violation: Error {
        let text: String
    }

    private let options: SimulationOptions
    private let plan: BackupPlan
    private let draws: Draws
    private var world: SimulatedWorld
    /// The inputs that were acknowledged before a completed backup was requested.
    private var backedUp: [BackupInput] = []

    /// The time within which a cluster without faults must complete any step.
    private static let timeoutMs: Int64 = 60_000
    /// The duration of the faults before a loss, and after the last restore.
    private static let lifetimeMs: ClosedRange<Int64> = 0...3500
    private static let lastFaultsMs: ClosedRange<Int64> = 0...2000

    init(_ options: SimulationOptions, _ plan: BackupPlan, print: ((String) -> Void)?) {
        self.options = options
        self.plan = plan
        draws = Draws(seed: options.seed ^ 0xD15A_57E2)
        world = SimulatedWorld(options)
        world.trace.print = print
    }

    /// Runs the seed, and returns its last world, which has the totals of all.
    func run() -> SimulatedWorld {
        do throws(Violation) {
            for generation in 0..<plan.losses {
                try runUntilLoss(start(generation), isFirst: generation == 0)
                guard world.violations.isEmpty else { return world }
                try restore()
            }
            try finish(start(plan.losses))
        } catch {
            world.violation(error.text)
        }
        return world
    }

    private func start(_ generation: Int) -> BackupApplications {
        for node in world.nodes where options.skewMs > 0 {
            node.wallSkewMs = draws.draw(-options.maxSkewMs...options.maxSkewMs)
        }
        if generation == 0 { world.start() } else { for node in world.nodes { node.start() } }
        world.checker.start()
        let applications = BackupApplications(world, plan, generation: generation)
        applications.start()
        return applications
    }

    /// Runs the world until `condition` holds, but for at most `ms`.
    private func run(ms: Int64, until condition: () -> Bool = { false }) {
        let end = world.scheduler.now + ms * 1_000_000
        while !condition(), world.scheduler.runNext(upTo: end) {}
    }

    private func expect(
        _ failure: @autoclosure () -> String, unless condition: () -> Bool
    ) throws(Violation) {
        run(ms: Self.timeoutMs, until: condition)
        guard condition() else { throw Violation(text: failure()) }
    }

    /// Expects `condition`, and ends the faults if it does not hold after `ms`.
    private func expect(
        _ failure: String, healingAfterMs ms: Int64, unless condition: () -> Bool
    ) throws(Violation) {
        run(ms: ms, until: condition)
        if !condition() { world.heal() }
        try expect(failure, unless: condition)
    }

    // MARK: The loss

    private func runUntilLoss(_ applications: BackupApplications, isFirst: Bool) throws(Violation) {
        if isFirst {
            // The store fails from the start, and may be too slow for the load until it is healed.
            try expect("the cluster takes no recovery point", healingAfterMs: Self.timeoutMs) {
                world.tierCounts[.point] > 0
            }
        }
        Faults(world).start()
        run(ms: draws.draw(Self.lifetimeMs))
        guard draws.chance(20) else { return }
        let inputs = applications.acknowledged
        var isBackedUp = false
        applications.backUp { isBackedUp = true }
        let faultsMs = draws.draw(Self.lifetimeMs)
        try expect("the requested backup does not complete", healingAfterMs: faultsMs) {
            isBackedUp
        }
        backedUp += inputs
        world.tierCounts.count(.requestedBackup)
    }

    /// Replaces the world with one whose nodes are restored from the store, but not started.
    private func restore() throws(Violation) {
        world.fault("all disks are destroyed")
        let lost = world
        world = SimulatedWorld(after: lost, seed: draws.next())
        lost.end()
        guard let old = lost.store, let store = world.store?.memory else {
            preconditionFailure("a world with backups has a store")
        }
        store.objects = old.memory.objects
        // The requests in flight take effect before the restore, after it, or never.
        for request in old.changesInFlight where draws.chance(70) {
            world.scheduler.after(draws.draw(0...2000) * 1_000_000) { _ = store.perform(request) }
        }
        run(ms: draws.draw(0...2000))
        if plan.deletesPoints {
            store.objects = store.objects.filter { !$0.key.hasPrefix(ClusterObjects.Point.prefix) }
        }
        do {
            let stored = try world.nodes[0].restorer(store).createPlan(using: &world.random)
            record(stored.plan)
            for node in world.nodes { try node.restore(stored, from: store) }
        } catch {
            throw Violation(text: "the restore fails: \(error)")
        }
    }

    private func record(_ restored: ClusterBackup) {
        world.tierCounts.count(.restore)
        if !restored.warnings.isEmpty { world.tierCounts.count(.warnedRestore) }
        var lines = restored.warnings + restored.omitted
        for topic in restored.topics {
            guard let offsets = topic.partitions.first?.source?.offsets else { continue }
            lines.append("\(topic.name) has the offsets \(offsets)")
            guard topic.name == BackupPlan.inputs.topic else { continue }
            world.tierCounts.count(.restoredInput, times: Int(offsets.upperBound.rawValue))
        }
        for line in lines { world.trace.log(world.scheduler.now, "restore: \(line)") }
    }

    // MARK: The last cluster

    private func finish(_ applications: BackupApplications) throws(Violation) {
        if draws.chance(25) {
            Faults(world).start()
            run(ms: draws.draw(Self.lastFaultsMs))
        }
        world.heal()
        try expect("the applications do not finish: \(applications.state)") {
            applications.isFinished
        }
        try expect("the cluster does not recover: \(world.checker.obstacle ?? "")") {
            world.checker.isConverged
        }
        world.checker.compareReplicas()
        // A job whose lock has yet to expire is not skipped, so only the last result counts.
        var violations: [String]?
        for pauseMs: Int64 in [0, 500, 2000, 10_000] where violations != [] {
            run(ms: pauseMs)
            violations = nil
            applications.check(backedUp: backedUp) { violations = $0 }
            try expect("the final read does not finish") { violations != nil }
        }
        for text in violations ?? [] { world.violation(text) }
    }
}
