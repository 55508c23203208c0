import KafkaWire
import Testing

@testable import Rebalancing

/// Tests the planner's results and work with 1,000 brokers.
@Suite struct LargeClusterTests {
    private static let brokers = 1000

    /// Returns 5,000 partitions with replicas in three different racks, on the first `used`
    /// brokers.
    private func layout(used: Int = brokers, rack: (Int) -> Int = { $0 % 10 }) -> ClusterLayout {
        var generator = SplitMix64(seed: 1)
        var partitions: [LayoutPartition] = []
        for number in 0..<Int32(5000) {
            var replicas: [Int] = []
            while replicas.count < 3 {
                let broker = Int.random(in: 0..<used, using: &generator)
                if !replicas.contains(where: { rack($0) == rack(broker) }) {
                    replicas.append(broker)
                }
            }
            partitions.append(
                LayoutPartition(
                    id: TopicPartition(topic: "t", partition: number),
                    replicas: replicas.map { Int32($0) }, size: 100 << 20))
        }
        let brokers = (0..<Self.brokers).map { LayoutBroker(id: Int32($0), rack: "r\(rack($0))") }
        return ClusterLayout(brokers: brokers, partitions: partitions)
    }

    private func run(_ layout: ClusterLayout, _ goals: RebalanceGoals) -> RebalancePlanner {
        var planner = RebalancePlanner(layout, goals)
        planner.run()
        return planner
    }

    @Test func drainsAnOfflineRack() {
        var layout = layout()
        var goals = RebalanceGoals()
        for index in stride(from: 0, to: Self.brokers, by: 10) {
            layout.brokers[index].takesReplicas = false
            goals.drained.insert(Int32(index))
        }
        let plan = run(layout, goals).plan
        let before = layout.holdings
        let copies = plan.changes.reduce(0) { $0 + $1.added.count }
        #expect(copies == goals.drained.reduce(0) { $0 + (before[$1]?.replicas ?? 0) })
        let after = layout.applying(plan)
        #expect(goals.drained.isDisjoint(with: after.holdings.keys) && plan.problems.isEmpty)
        #expect(after.partitions.allSatisfy { Set($0.replicas.map { $0 % 10 }).count == 3 })
        #expect(after.holdings.values.allSatisfy { $0.replicas >= 15 })
    }

    @Test func fillsNewBrokers() {
        let layout = layout(used: 900)
        let planner = run(layout, RebalanceGoals())
        let holdings = layout.applying(planner.plan).holdings
        #expect(holdings.count == Self.brokers)
        #expect(holdings.values.allSatisfy { (14...16).contains($0.replicas) && $0.leaders == 5 })
        #expect(planner.misses < 15_000)
    }

    @Test func doesNotExamineEveryPairWhenRacksPreventBalance() {
        // Each rack holds a third of the replicas, but they have 500, 300 and 200 brokers.
        let layout = layout { $0 % 10 < 5 ? 0 : ($0 % 10 < 8 ? 1 : 2) }
        let planner = run(layout, RebalanceGoals())
        // Examining each replica for each broker once would take 15 million steps.
        #expect(planner.misses < 500_000)
        #expect(!planner.plan.changes.isEmpty)
    }
}
