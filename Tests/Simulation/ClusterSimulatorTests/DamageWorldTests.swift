import KafkaWire
import Testing

@testable import ClusterSimulator

/// Three brokers, of which one has a damaged disk or a wrong clock.
@Suite struct DamageWorldTests {
    @Test(arguments: 1...4) func guaranteesHoldAndSeedsAreDeterministic(seed: UInt64) throws {
        let options = SimulationOptions(seed: seed, hasDamage: true)
        let outcome = Simulation.run(options)
        #expect(outcome.violations == [])
        #expect(!outcome.damageCounts.faults.isEmpty)
        #expect(outcome.damageCounts.events[.acknowledged, default: 0] > 20)
        let again = try #require(SimulationOptions(arguments: options.arguments))
        #expect(Simulation.run(again).traceHash == outcome.traceHash)
    }

    #if DEBUG || PLANTED_BUGS
        @Test(arguments: [
            (PlantedBug.skippedDamage, DamageKind.zeroedBlock), (.deletedCommitted, .olderImage),
            (.inferredStart, .missingOldest), (.trustedClock, .clockJump),
        ])
        func findsPlantedBug(bug: PlantedBug, kind: DamageKind) throws {
            let failing = (UInt64(1)...1000).lazy
                .map { SimulationOptions(seed: $0, hasDamage: true) }
                .filter { $0.damage?.kinds.contains(kind) == true }
                .first { !Simulation.run($0, planted: bug).violations.isEmpty }
            #expect(Simulation.run(try #require(failing)).violations == [])
        }
    #endif
}
