/// Runs clients that commit offsets for groups without members, and checks the final offsets.
final class OffsetScenario: Scenario {
    private let groups: [OffsetWorkload]
    private var checked = 0

    init(_ world: SimulatedWorld) {
        let count = world.options.committingGroups
        // With compaction, scale the pause so that all groups together commit as often as a single
        // group would.
        let pauseMs = world.options.cleaning == nil ? 400 : 400 * Int64(count)
        groups = (1...count).map { OffsetWorkload(world, "plain-\($0)", pauseMs: pauseMs) }
    }

    func start() { for group in groups { group.start() } }
    /// Always `true`: this scenario has no work to wait for before the final read.
    var isSettled: Bool { true }
    var state: String { "" }
    func readAll() {
        for group in groups { group.read(isSettled: true) { [self] in checked += 1 } }
    }
    var isChecked: Bool { checked == groups.count }
}
