/// Runs the faults of a `--healing` world one after another, under a producer and a consumer. No
/// operator intervenes.
final class HealingScenario: Scenario {
    private let world: SimulatedWorld
    private let checker: HealingChecker
    private let draws: Draws
    private let steps: HealingSteps
    private let admin: AdminWorkload
    private let producer: DamageProducer
    private var readers = 0

    init(_ world: SimulatedWorld, _ checker: HealingChecker) {
        self.world = world
        self.checker = checker
        draws = Draws(seed: world.options.seed ^ 0x4EA1_FA17)
        steps = HealingSteps(checker, draws: draws)
        admin = AdminWorkload(world)
        producer = DamageProducer(world, checker, checker.ledger)
    }

    func start() {
        let plan = checker.plan
        let configs =
            plan.topic.configs(segmentBytes: plan.segmentBytes)
            + [("index.interval.bytes", "\(world.options.indexIntervalBytes)")]
        admin.create(plan.topic.rawValue, partitions: 1, configs: configs) { [self] in
            producer.start()
            // Without a consumer, only the scrubber finds damage.
            if draws.chance(50) { reread(with: SimulatedClient(world, "rereader")) }
            world.run(steps.preparation[...], draws) { [self] in inject(plan.faults[...]) }
        }
    }

    private func reread(with client: SimulatedClient) {
        world.scheduleOperatorAction(ms: 500...3000) { [self] in
            guard !world.isHealed else { return }
            let replica = world.chance(40) ? world.pick(checker.plan.topology.brokers) : nil
            DamageReader(checker.ledger, checker, client, replica: replica) { [self] _ in
                reread(with: client)
            }
            .read(from: world.draw(0...checker.ledger.end))
        }
    }

    private func inject(_ faults: ArraySlice<HealingFault>) {
        guard let fault = faults.first else { return world.heal() }
        guard world.admitsFault() else { return inject(faults.dropFirst()) }
        checker.counts.count(fault: fault)
        let all = steps.steps(of: fault) + steps.recovery
        world.run(all[...], draws) { [self] in inject(faults.dropFirst()) }
    }

    // MARK: Final checks

    var isSettled: Bool { producer.isIdle && checker.ledger.end > 0 }
    var state: String { "the topic is still empty, or its producer is waiting" }

    func readAll() {
        for node in checker.brokers {
            readers += 1
            readToEnd(on: node, SimulatedClient(world, "final-on-\(node.id)"))
        }
    }

    /// Repeats a read that an election or retention has interrupted.
    ///
    /// A former leader may have expired records that its successor retains, because their segments
    /// end at different offsets. As in Kafka, consumers read those from the leader.
    private func readToEnd(on node: SimulatedNode, _ client: SimulatedClient) {
        let start = checker.logStart(on: node).rawValue
        checker.checkStart(start, on: node.id)
        DamageReader(checker.ledger, checker, client, replica: node.id) { [self] position in
            guard position < checker.ledger.end, world.violations.isEmpty else {
                readers -= 1
                return
            }
            world.scheduler.after(HealingStep.pollNs) { [self] in readToEnd(on: node, client) }
        }
        .readFromEarliest(notBelow: start)
    }

    var isChecked: Bool { readers == 0 }
}
