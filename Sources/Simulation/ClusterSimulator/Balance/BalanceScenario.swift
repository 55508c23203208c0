import LogStorage

/// Runs the episodes of a `--balance` world one after another, under a producer and consumers, and
/// then waits for the cluster to converge.
final class BalanceScenario: Scenario {
    /// The interval between two samples of the cluster, in ns.
    private static let sampleNs: Int64 = 100_000_000
    /// The number of batches that gives two a second over the longest fault period.
    private static let batches = 1000
    private static let firstBatchesPerPartition = 4
    private static let volumeBytes: Int64 = 2 << 30

    private let world: SimulatedWorld
    private let plan: BalancePlan
    private let steps: BalanceSteps
    private let producer: ProduceWorkload
    private var readers: [ReadWorkload] = []
    private var isFinished = false
    private var uncheckedCount = 0

    init(_ world: SimulatedWorld, _ plan: BalancePlan) {
        self.world = world
        self.plan = plan
        steps = BalanceSteps(world, plan)
        producer = ProduceWorkload(
            world, number: 1, topic: BalancePlan.topic, batches: Self.batches,
            burst: Self.firstBatchesPerPartition * plan.keys.count)
    }

    func start() {
        for node in world.nodes {
            node.disk.setSpace(of: "/data", total: Self.volumeBytes, usable: Self.volumeBytes / 2)
        }
        steps.checker.onStart = { [faults = steps.faults] in
            faults.schedule(percent: 30, withinMs: 1000)
        }
        sample()
        run([steps.expectActive(world.presentBrokers)]) { [self] in
            steps.admin.createTopic(plan) { [self] in
                startClients()
                run([.pause(ms: 500...5000)]) { [self] in play(plan.episodes[...]) }
            }
        }
    }

    private func startClients() {
        producer.start()
        readers = plan.keys.prefix(Int(BalancePlan.readPartitions)).map {
            ReadWorkload(world, "reader-\($0)", $0)
        }
        for reader in readers { reader.poll() }
    }

    private func sample() {
        guard !world.isHealed else { return producer.finish() }
        steps.checker.sample()
        steps.admin.applyConfigs()
        world.scheduler.after(Self.sampleNs) { [self] in sample() }
    }

    private func run(_ script: [HealingStep], then done: @escaping () -> Void) {
        world.run(script[...], steps.draws, then: done)
    }

    private func play(_ episodes: ArraySlice<BalanceEpisode>) {
        guard let episode = episodes.first else {
            return run(steps.convergence) { [self] in
                isFinished = true
                world.heal()
            }
        }
        let script = world.admitsFault() ? steps.steps(of: episode) : []
        guard !script.isEmpty else { return play(episodes.dropFirst()) }
        world.trace.record(world.scheduler.now, "episode: \(episode)")
        world.balanceCounts.count(episode: episode)
        steps.faults.budget = plan.faultsPerEpisode
        steps.faults.schedule(percent: 40, withinMs: 6000)
        run(script + [.pause(ms: 0...2000)]) { [self] in play(episodes.dropFirst()) }
    }

    // MARK: Final checks

    var isSettled: Bool { producer.isDone && (isFinished || !world.violations.isEmpty) }
    var state: String { producer.isDone ? "the episodes have not ended" : producer.state }

    func readAll() {
        for reader in readers { reader.stop() }
        uncheckedCount = plan.keys.count
        for key in plan.keys {
            ReadWorkload.check(key, in: world) { [self] _ in uncheckedCount -= 1 }
        }
    }

    var isChecked: Bool { uncheckedCount == 0 }
}
