import Testing

@testable import ClusterSimulator

/// Clusters that copy each other through links.
@Suite struct LinkWorldTests {
    @Test func seedsAreDeterministic() throws {
        let options = SimulationOptions(seed: 1, shape: .links)
        let again = try #require(SimulationOptions(arguments: options.arguments))
        let outcome = Simulation.run(options)
        #expect(outcome.violations == [] && outcome.linkCounts.summary != nil)
        #expect(Simulation.run(again).traceHash == outcome.traceHash)
    }
}
