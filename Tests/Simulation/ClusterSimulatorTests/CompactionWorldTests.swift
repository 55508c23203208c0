import KafkaWire
import Testing

@testable import ClusterSimulator

/// Tests compaction in simulated worlds.
@Suite struct CompactionWorldTests {
    @Test(arguments: [SimulatedShape.any, .alone, .short], [false, true])
    func everySimulationCompacts(shape: SimulatedShape, hasClients: Bool) {
        for seed in 1...50 {
            let options = SimulationOptions(
                seed: UInt64(seed), shape: shape, hasSwiftClients: hasClients)
            #expect(options.has(.cleaning) && options.has(.compaction))
            #expect(hasClients || options.committingGroups > 1)
        }
    }

    /// As in Apache Kafka, a replica that is offline for longer than `delete.retention.ms` misses
    /// expired markers and tombstones, so a transaction stays open in its log.
    @Test func markersOutliveReplicaOutages() throws {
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
