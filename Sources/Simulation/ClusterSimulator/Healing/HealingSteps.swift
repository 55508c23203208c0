import ClusterController
import KafkaRecords
import KafkaWire

/// Defines the course of each fault, and the cluster's obligations while it lasts.
struct HealingSteps {
    private let world: SimulatedWorld
    private let checker: HealingChecker
    private let faults: HealingFaults
    private let draws: Draws

    /// The longest pause of writes during a single fault, in ms.
    private static let failoverMs: Int64 = 15_000
    /// The same for a link, which may take one and a half times `replica.lag.time.max.ms` longer.
    private static let linkFailoverMs: Int64 = 30_000
    /// The same for a hung disk, in addition to `martlet.disk.stall.ms`.
    private static let handOverMs: Int64 = 5000
    private static let recoveryMs: Int64 = 60_000

    init(_ checker: HealingChecker, draws: Draws) {
        world = checker.world
        self.checker = checker
        self.draws = draws
        faults = HealingFaults(checker, draws: draws)
    }

    /// The steps that fill several segments.
    var preparation: [HealingStep] {
        [
            .run(faults.end),
            expect("the topic is not filled") { checker.ledger.end >= 45 }, .pause(ms: 0...1000),
        ]
    }

    /// The steps that end a fault, and wait for three equal replicas that accept writes.
    var recovery: [HealingStep] {
        let healed = HealingStep.expect(withinMs: Self.recoveryMs) {
            checker.obstacle.map { "not healed: \($0)" }
        }
        return [
            .run {
                world.trace.record(world.scheduler.now, "the fault ends")
                faults.end()
                checker.awaitScrub()
            },
            write(withinMs: Self.recoveryMs, "after the fault"),
            healed, .run(checker.recordRecovery), .pause(ms: 0...500),
            // A late effect of the fault, such as a withdrawal, must not overlap the next one.
            healed,
        ]
    }

    /// Returns the steps of a fault that starts now, in a healthy cluster.
    func steps(of fault: HealingFault) -> [HealingStep] {
        let node = faults.anyBroker()
        let start = HealingStep.run { inject(fault, on: node) }
        switch fault {
        case .damage, .metadataDamage: return maybeStopped(node, during: start) + writes()
        case .scatteredDamage, .crash: return [start] + writes()
        case .hungDisk:
            return [start] + writes(withinMs: checker.plan.stallMs + Self.handOverMs)
        case .link: return [start] + writes(withinMs: Self.linkFailoverMs, holdMs: 6000)
        case .fullDisk: return [start, report("disk-full")] + writes()
        case .fullDisks: return fullDisks()
        case .slowDisks: return slowDisks()
        case .commonDamage: return commonDamage(restoredOn: node)
        case .outage:
            let before = draws.chance(60) ? fallBehind(node) : []
            let survivors = draws.pick(2, of: checker.brokers)
            return before + crashAll() + restart(survivors, apartMs: 3000) + writes()
        case .staleSurvivor: return staleSurvivor(node)
        case .shortSurvivor:
            let all = draws.pick(3, of: checker.brokers)
            return crashAll() + [start] + restart(all, apartMs: 3000) + writes()
        case .overlap:
            return draws.pick(2, of: HealingFault.overlapping).flatMap { part -> [HealingStep] in
                [.run { inject(part, on: faults.anyBroker()) }, .pause(ms: 0...6000)]
            }
        }
    }

    private func inject(_ fault: HealingFault, on node: SimulatedNode) {
        switch fault {
        case .damage: faults.damage(node, by: DamageKind.allCases)
        case .shortSurvivor: faults.damage(node, by: [.missingLast, .missingDirectory])
        case .scatteredDamage: faults.scatterDamage()
        case .metadataDamage: faults.damageMetadata(of: node)
        case .hungDisk: faults.hangDisk(of: node)
        case .link: faults.cutLinks(of: node)
        case .fullDisk: faults.fillDisk(of: node)
        case .crash: faults.crash(node)
        default: preconditionFailure("\(fault) consists of several steps")
        }
    }

    // MARK: Expectations

    private func expect(
        _ failure: String, withinMs ms: Int64 = failoverMs, _ condition: @escaping () -> Bool
    ) -> HealingStep {
        .expect(withinMs: ms) { condition() ? nil : failure }
    }

    private func report(_ name: String) -> HealingStep {
        expect("no node has logged \(name)", withinMs: Self.recoveryMs) {
            checker.reports.contains(name)
        }
    }

    /// Waits for the acknowledgement of a record that is sent after the step starts.
    private func write(withinMs ms: Int64, _ period: String = "during the fault") -> HealingStep {
        var first: Int?
        return expect("writes have not resumed \(period)", withinMs: ms) {
            let entries = checker.ledger.entries
            first = first ?? entries.count
            return entries.dropFirst(first ?? 0).contains { $0.offset != nil }
        }
    }

    /// Expects writes twice, because a fault may take effect only after a timeout.
    private func writes(withinMs ms: Int64 = failoverMs, holdMs: Int64 = 2000) -> [HealingStep] {
        [write(withinMs: ms), .pause(ms: 0...holdMs), write(withinMs: ms)]
    }

    // MARK: Disks

    private func maybeStopped(_ node: SimulatedNode, during step: HealingStep) -> [HealingStep] {
        if draws.chance(45) { return [step] }
        return [
            .run { if draws.chance(60) { node.stop {} } else { faults.crash(node) } },
            expect("\(node.name) has not stopped") { !node.isUp }, step,
        ] + restart([node], apartMs: 400)
    }

    /// No record is appended while all disks are full, and the partition keeps a leader.
    private func fullDisks() -> [HealingStep] {
        var end: Int64 = 0
        return [
            .run { checker.brokers.forEach(faults.fillDisk) }, report("disk-full"),
            .pause(ms: 3000...3000), .run { end = checker.ledger.end }, .pause(ms: 500...2000),
            expect("full disks accept records", withinMs: 0) { checker.ledger.end == end },
            expect("full disks have no leader", withinMs: 0) { checker.partition?.leader != -1 },
        ]
    }

    /// Leadership does not flap. It may move once, and once more for a preferred election.
    private func slowDisks() -> [HealingStep] {
        let epoch = checker.partition?.leaderEpoch ?? 0
        let stallMs = checker.plan.stallMs
        return [
            .run(faults.slowDisks), .pause(ms: stallMs...4 * stallMs),
            expect("leadership flaps between slow disks", withinMs: 0) {
                (checker.partition?.leaderEpoch ?? 0) <= epoch + 2
            },
        ]
    }

    /// Without an intact copy, the nodes report that and keep all bytes of all batches.
    private func commonDamage(restoredOn source: SimulatedNode) -> [HealingStep] {
        let end = checker.ledger.end
        let offset = draws.pick(checker.files(on: source).batches.filter { $0.offset < end })?
            .offset
        func flip(on node: SimulatedNode) {
            let files = checker.files(on: node)
            for batch in files.batches where batch.offset == offset {
                faults.damage(batch, of: files, on: node, zeroes: false)
            }
        }
        func contents() -> [[ArraySlice<UInt8>]] {
            checker.brokers.map {
                checker.files(on: $0).batches.filter { $0.offset < end }.map(\.bytes)
            }
        }
        var damaged: [[ArraySlice<UInt8>]] = []
        return [
            .run { checker.brokers.forEach(flip) }, .run { damaged = contents() },
            report("repair-blocked"), .pause(ms: 0...6000), write(withinMs: Self.failoverMs),
            expect("a repair without a source has changed a log", withinMs: 0) {
                contents() == damaged
            },
            .run { flip(on: source) },
        ]
    }

    // MARK: Outages

    /// Crashes a node, and waits for an acknowledgement of records that it lacks.
    private func fallBehind(_ node: SimulatedNode) -> [HealingStep] {
        [.run { faults.crash(node) }, write(withinMs: Self.failoverMs), .pause(ms: 0...500)]
    }

    /// Crashes all brokers at once. A separate controller survives, or restarts.
    private func crashAll() -> [HealingStep] {
        let controllers = world.nodes.filter { !checker.plan.topology.brokers.contains($0.id) }
        let nodes = checker.brokers + (draws.chance(50) ? controllers : [])
        return [.run { nodes.filter(\.isUp).forEach(faults.crash) }]
            + restart(controllers, apartMs: 1000)
    }

    private func restart(_ nodes: [SimulatedNode], apartMs: Int64) -> [HealingStep] {
        nodes.flatMap { node -> [HealingStep] in [.pause(ms: 1...apartMs), .run(node.start)] }
    }

    /// An incomplete replica is not elected and keeps its records, and the controller reports why.
    private func staleSurvivor(_ node: SimulatedNode) -> [HealingStep] {
        let end = checker.ledger.end
        return fallBehind(node) + crashAll() + restart([node], apartMs: 1000) + [
            report("election-waiting"), .pause(ms: 0...2 * HealingPlan.sessionMs),
            expect("an incomplete replica leads", withinMs: 0) {
                checker.partition?.leader != node.id
            },
            expect("a replica without a leader has deleted records", withinMs: 0) {
                checker.missingOffsets(in: checker.files(on: node), on: node)
                    .allSatisfy { $0 >= end }
            },
        ]
    }
}
