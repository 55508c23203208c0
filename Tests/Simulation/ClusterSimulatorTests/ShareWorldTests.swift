import ClusterSimulator
import KafkaWire
import Testing

/// Share groups on three brokers, with faults.
@Suite struct ShareWorldTests {
    @Test(arguments: 1...4) func guaranteesHoldAndSeedsAreDeterministic(seed: UInt64) throws {
        let options = SimulationOptions(seed: seed, shape: .shares)
        let outcome = Simulation.run(options)
        #expect(outcome.violations == [])
        #expect(outcome.operations > 5 && outcome.faults > 0)
        let again = try #require(SimulationOptions(arguments: options.arguments))
        #expect(Simulation.run(again).traceHash == outcome.traceHash)
    }

    #if DEBUG || PLANTED_BUGS
        @Test(arguments: PlantedBug.allCases.filter { SimulatedShape(exposing: $0) == .shares })
        func findsPlantedBug(bug: PlantedBug) throws {
            let failing = (UInt64(1)...200).lazy.map { SimulationOptions(seed: $0, shape: .shares) }
                .first { !Simulation.run($0, planted: bug).violations.isEmpty }
            #expect(Simulation.run(try #require(failing)).violations == [])
        }
    #endif
}
