import ClusterSimulator
import KafkaWire
import Testing

/// Tiered topics with a faulty remote store.
@Suite struct TierWorldTests {
    @Test(arguments: 1...4) func guaranteesHoldAndSeedsAreDeterministic(seed: UInt64) throws {
        let options = SimulationOptions(seed: seed, shape: .tiers)
        let outcome = Simulation.run(options)
        #expect(outcome.violations == [], "\(outcome.details.joined(separator: "\n"))")
        #expect(outcome.tierCounts[.upload] > 0 && outcome.faults > 0)
        let again = try #require(SimulationOptions(arguments: options.arguments))
        #expect(Simulation.run(again).traceHash == outcome.traceHash)
    }

    @Test func recordsSurviveWrongViewsAndARollback() {
        let outcome = Simulation.run(SimulationOptions(seed: 1, shape: .tiers, hasDamage: true))
        #expect(outcome.violations == [], "\(outcome.details.joined(separator: "\n"))")
        #expect(outcome.tierCounts[.wrongView] > 0)
    }

    @Test func uncleanElectionsCutUploadedRecords() {
        let outcomes = (UInt64(1)...60).lazy.map {
            Simulation.run(SimulationOptions(seed: $0, shape: .tiers))
        }
        #expect(outcomes.contains { $0.tierCounts[.cut] > 0 })
    }

    #if DEBUG || PLANTED_BUGS
        @Test(arguments: PlantedBug.allCases.filter { SimulatedShape(exposing: $0) == .tiers })
        func findsPlantedBug(bug: PlantedBug) throws {
            let outcomes = (UInt64(1)...500).lazy.map {
                Simulation.run(
                    SimulationOptions(seed: $0, shape: .tiers, hasDamage: bug.needsDamage),
                    planted: bug)
            }
            let failure = try #require(outcomes.first { !$0.violations.isEmpty })
            #expect(failure.details.contains { $0.contains("local start") })
            #expect(Simulation.run(failure.options).violations == [])
        }

        @Test(arguments: [
            (1, PlantedBug.tierUploadBeforeCatalog), (2, .tierForgottenWrite),
            (3, .tierHastyRetention), (4, .tierUnsettledStart), (5, .tierDeletedAbandoned),
        ])
        func plantedBugTripsItsRule(rule: Int, bug: PlantedBug) throws {
            let violations = (UInt64(1)...500).lazy.compactMap {
                Simulation.run(SimulationOptions(seed: $0, shape: .tiers), planted: bug).violations
                    .first
            }
            #expect(try #require(violations.first).contains("rule \(rule) of ADR 44"))
        }
    #endif
}
