import KafkaWire
import Testing

@testable import ClusterSimulator

/// Clusters whose balancer replaces, fills and drains brokers.
@Suite struct BalanceWorldTests {
    /// Returns the first small worlds that have only this episode.
    private func worlds(with episode: BalanceEpisode, count: Int) -> [SimulationOptions] {
        (UInt64(1)...10_000).lazy.filter {
            let plan = BalancePlan(seed: $0)
            // That episode is skipped if each broker is the last of its rack.
            let isPossible = episode != .damage || plan.racks == 0
            return plan.episodes == [episode] && plan.topology.nodes.count <= 6 && isPossible
        }
        .prefix(count).map { SimulationOptions(seed: $0, shape: .balance) }
    }

    @Test(arguments: BalanceEpisode.allCases)
    func theClusterConverges(episode: BalanceEpisode) throws {
        let outcome = Simulation.run(try #require(worlds(with: episode, count: 1).first))
        #expect(outcome.violations == [], "\(outcome.options.arguments)")
        #expect(outcome.balanceCounts.episodes == [episode: 1])
        #expect(outcome.balanceCounts.events[.completed] != nil)
        #expect(outcome.balanceCounts.events[.steady] == 1)
    }

    @Test func seedsAreDeterministic() throws {
        let options = try #require(worlds(with: .death, count: 1).first)
        let again = try #require(SimulationOptions(arguments: options.arguments))
        #expect(Simulation.run(again).traceHash == Simulation.run(options).traceHash)
    }

    #if DEBUG || PLANTED_BUGS
        @Test(arguments: PlantedBug.allCases.filter { SimulatedShape(exposing: $0) == .balance })
        func findsPlantedBug(bug: PlantedBug) throws {
            let failing = worlds(with: try #require(bug.balanceEpisode), count: 30)
                .first { !Simulation.run($0, planted: bug).violations.isEmpty }
            #expect(Simulation.run(try #require(failing)).violations == [])
        }
    #endif
}
