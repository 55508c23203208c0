/// A set of related workloads and the check of their final state.
protocol Scenario: AnyObject {
    func start()
    /// Whether all work has completed.
    var isSettled: Bool { get }
    /// Describes the unfinished work, for failure reports.
    var state: String { get }
    /// Reads everything with new readers and verifies it. Called once the scenario has settled.
    func readAll()
    var isChecked: Bool { get }
}

/// Runs all scenarios of a simulation concurrently.
final class Scenarios: Scenario {
    private let all: [any Scenario]
    private let coordinatorLogs: CoordinatorLogs?

    init(_ world: SimulatedWorld) {
        var all: [any Scenario] = []
        if world.options.producers > 0 { all.append(LogScenario(world)) }
        if world.options.committingGroups > 0 { all.append(OffsetScenario(world)) }
        if let plan = world.options.shares {
            all.append(ShareScenario(world, plan))
        } else if world.options.transactionalProducers > 0 {
            all.append(TransactionScenario(world))
        }
        if world.options.clients.isPresent { all.append(SwiftClientScenario(world)) }
        if let records = world.options.keyedWork {
            all.append(CompactionScenario(world, records: records))
        }
        let changes = world.options.changes
        if changes.joinMs > 0 { all.append(JoinScenario(world)) }
        if changes.expires { all.append(ExpiryScenario(world)) }
        if let checker = world.damageChecker {
            all.append(DamageScenario(world, checker))
        } else if changes.reassignMs + changes.voterMs + changes.configMs + changes.moveMs > 0 {
            all.append(ChangeScenario(world))
        }
        if let plan = world.options.tiers, let checker = world.tierChecker {
            all.append(TierScenario(world, plan, checker))
        }
        if let checker = world.healingChecker { all.append(HealingScenario(world, checker)) }
        if let plan = world.options.mixed { all.append(MixedScenario(world, plan)) }
        if let plan = world.options.balance { all.append(BalanceScenario(world, plan)) }
        self.all = all
        coordinatorLogs = world.options.cleaning.map { CoordinatorLogs(world, $0) }
    }

    func start() {
        for scenario in all { scenario.start() }
        coordinatorLogs?.start()
    }
    var isSettled: Bool { all.allSatisfy(\.isSettled) }
    var state: String { all.filter { !$0.isSettled }.map(\.state).joined(separator: "; ") }
    func readAll() { for scenario in all { scenario.readAll() } }
    var isChecked: Bool { all.allSatisfy(\.isChecked) }
    /// The scenarios whose final read has not finished, for failure reports.
    var unchecked: String {
        all.filter { !$0.isChecked }.map { "\(type(of: $0))" }.joined(separator: ", ")
    }
}
