import ClusterController
import KafkaText
import KafkaWire
import Rebalancing

/// A plan whose moves fit on their disks, and keep each partition on as many racks.
///
/// The planner does not know free space. If it overfills a broker, the copies that fit are kept,
/// and the rest is planned again without that broker.
struct FittedPlan {
    private static let maxAttempts = 3

    /// The changes with their partitions, at most one for each.
    private(set) var changes: [(partition: Survey.Partition, change: RebalancePlan.Change)] = []
    private let survey: Survey
    /// The bytes that each broker can accept after `changes`.
    private var room: [Int32: Int64]
    /// The racks that no partition may leave. A rack is omitted only once all of its brokers are
    /// marked and offline, because its replicas are then lost in any case.
    private var keptRacks: Set<UTF8Key> = []

    /// - Parameter layout: has the partitions in the order of the survey.
    init(_ layout: ClusterLayout, _ goals: RebalanceGoals, _ survey: Survey) {
        self.survey = survey
        room = survey.room
        for broker in layout.brokers {
            guard let rack = survey.image.rack(of: broker.id) else { continue }
            let isLost =
                survey.settings.marked.contains(broker.id)
                && !survey.image.isActive(broker.id)
            if !isLost { keptRacks.insert(rack) }
        }
        var layout = layout
        var full = Set(room.filter { $0.value <= 0 }.keys)
        for _ in 0..<Self.maxAttempts {
            let plan = RebalancePlanner.plan(layout, self.goals(goals, without: full))
            let overfilled = admitCopies(of: plan, to: &layout)
            guard !overfilled.isSubset(of: full) else {
                for change in plan.changes where change.isReorder { admit(change, to: &layout) }
                return
            }
            full.formUnion(overfilled)
        }
    }

    /// Returns goals under which the full brokers lose replicas, but receive none.
    private func goals(_ goals: RebalanceGoals, without full: Set<Int32>) -> RebalanceGoals {
        var goals = goals
        if !goals.drained.isEmpty || !goals.evicted.isEmpty {
            goals.excluded = full
        } else if !full.isEmpty {
            goals.filled = Set(room.keys).subtracting(full)
            goals.keepsReplicas = goals.filled.isEmpty
        }
        return goals
    }

    /// Keeps the copies that fit, and returns the brokers that lack the space for others.
    private mutating func admitCopies(of plan: RebalancePlan, to layout: inout ClusterLayout)
        -> Set<Int32>
    {
        var overfilled: Set<Int32> = []
        for change in plan.changes where !change.isReorder {
            let added = change.added
            let lacking = added.filter { room[$0] ?? 0 < max(1, change.size) }
            overfilled.formUnion(lacking)
            let rackCount = keptRacks.intersection(change.from.compactMap(survey.image.rack)).count
            guard lacking.isEmpty, Set(change.to.compactMap(survey.image.rack)).count >= rackCount
            else { continue }
            for broker in added { room[broker]? -= change.size }
            admit(change, to: &layout)
        }
        return overfilled
    }

    private mutating func admit(_ change: RebalancePlan.Change, to layout: inout ClusterLayout) {
        let position = survey.position(of: change.partition)
        changes.append((survey.partitions[position], change))
        layout.partitions[position].replicas = change.to
        layout.partitions[position].isMovable = false
    }
}
