import KafkaWire
import Testing

@testable import ClusterSimulator

/// Three brokers whose transactions and compacted topics meet damage, absences and slow disks.
@Suite struct MixedWorldTests {
    /// Returns the first worlds that start with this fault.
    private func worlds(with fault: MixedFault, count: Int) -> [SimulationOptions] {
        (UInt64(1)...5000).lazy.filter { MixedPlan(seed: $0).faults[0] == fault }.prefix(count)
            .map { SimulationOptions(seed: $0, shape: .mixed) }
    }

    @Test func seedsAreDeterministic() throws {
        let options = try #require(worlds(with: .absenceAndDamage, count: 1).first)
        let outcome = Simulation.run(options)
        #expect(outcome.violations == [] && outcome.faults > 1)
        let again = try #require(SimulationOptions(arguments: options.arguments))
        #expect(Simulation.run(again).traceHash == outcome.traceHash)
    }

    #if DEBUG || PLANTED_BUGS
        @Test(arguments: PlantedBug.allCases.filter { SimulatedShape(exposing: $0) == .mixed })
        func findsPlantedBug(bug: PlantedBug) throws {
            let failing = worlds(with: try #require(bug.mixedFault), count: 15)
                .first { !Simulation.run($0, planted: bug).violations.isEmpty }
            #expect(Simulation.run(try #require(failing)).violations == [])
        }
    #endif
}
