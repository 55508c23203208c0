import KafkaWire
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

    #if DEBUG || PLANTED_BUGS
        /// Each bug is searched in the first seeds that promote after the given case.
        @Test(arguments: [
            (PlantedBug.linkIgnoredOmission, LinkCase.clash), (.linkOverwrittenCommit, .moving),
            (.linkKeptOffset, .moving), (.linkMissedLateRecord, .moving),
            (.linkForeignOffsets, .recreated),
        ])
        func findsPlantedBug(bug: PlantedBug, kind: LinkCase) throws {
            let seeds = (UInt64(1)...2000).lazy.filter {
                LinkPlan(seed: $0).has(kind) && !LinkPlan(seed: $0).has(.failover)
            }
            let failing = Array(seeds.prefix(30)).map { SimulationOptions(seed: $0, shape: .links) }
                .first { !Simulation.run($0, planted: bug).violations.isEmpty }
            #expect(Simulation.run(try #require(failing)).violations == [])
        }
    #endif
}
