import KafkaWire
import Testing

@testable import ClusterSimulator

/// What worlds do to compaction.
@Suite struct CompactionWorldTests {
    @Test(arguments: [SimulatedShape.any, .alone, .short], [false, true])
    func everyWorldCompacts(shape: SimulatedShape, hasClients: Bool) {
        for seed in 1...50 {
            let options = SimulationOptions(
                seed: UInt64(seed), shape: shape, hasSwiftClients: hasClients)
            #expect(options.has(.cleaning) && options.has(.compaction))
            #expect(hasClients || options.committingGroups > 1)
        }
    }

    /// Seed 2352 kills a node in a round of the cleaner whose later logs grew while it cleaned the
    /// earlier ones: recovery that takes their gaps for losses deletes what was acknowledged.
    @Test func aWorldFindsGapsThatAreTakenForLosses() {
        let options = SimulationOptions(seed: 2352, shape: .alone)
        #expect(Simulation.run(options).violations == [])
        #expect(Simulation.run(options, planted: .unexplainedGap).violations != [])
    }

    /// A replica that was away for longer than `delete.retention.ms` does not hear of markers and
    /// tombstones that have expired, here as in Apache Kafka: a transaction stays open in its log.
    @Test func noReplicaIsAwayUntilMarkersExpire() throws {
        for seed in 1...200 {
            let options = SimulationOptions(seed: UInt64(seed))
            let plan = try #require(options.cleaning)
            if options.topology.nodes.count > 1 {
                // Wall clocks may jump by a minute, either way.
                #expect(plan.tombstoneMs > (options.seconds + 120) * 1000)
            }
        }
    }
}
