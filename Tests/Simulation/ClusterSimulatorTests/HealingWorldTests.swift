import KafkaWire
import Testing

@testable import ClusterSimulator

/// Three brokers that must recover from gray faults without an operator.
@Suite struct HealingWorldTests {
    /// Returns the first worlds that have only this fault.
    private func worlds(with fault: HealingFault, count: Int) -> [SimulationOptions] {
        (UInt64(1)...5000).lazy.filter { HealingPlan(seed: $0).faults == [fault] }.prefix(count)
            .map { SimulationOptions(seed: $0, shape: .healing) }
    }

    @Test(arguments: HealingFault.allCases) func theClusterHeals(fault: HealingFault) throws {
        let outcome = Simulation.run(try #require(worlds(with: fault, count: 1).first))
        #expect(outcome.violations == [], "\(outcome.options.arguments)")
        #expect(outcome.faults > 0)
    }

    /// In these worlds, a former leader has expired more than its successor, and a replica
    /// withdraws after its fault has ended.
    @Test(arguments: [8487, 10944] as [UInt64]) func lateEffectsAreNoViolations(seed: UInt64) {
        #expect(Simulation.run(SimulationOptions(seed: seed, shape: .healing)).violations == [])
    }

    @Test func seedsAreDeterministic() throws {
        let options = try #require(worlds(with: .overlap, count: 1).first)
        let again = try #require(SimulationOptions(arguments: options.arguments))
        #expect(Simulation.run(again).traceHash == Simulation.run(options).traceHash)
    }

    #if DEBUG || PLANTED_BUGS
        @Test(arguments: PlantedBug.allCases.filter { SimulatedShape(exposing: $0) == .healing })
        func findsPlantedBug(bug: PlantedBug) throws {
            let failing = worlds(with: try #require(bug.healingFault), count: 30)
                .first { !Simulation.run($0, planted: bug).violations.isEmpty }
            #expect(Simulation.run(try #require(failing)).violations == [])
        }
    #endif
}
