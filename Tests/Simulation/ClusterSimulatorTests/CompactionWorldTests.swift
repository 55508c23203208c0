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
}
