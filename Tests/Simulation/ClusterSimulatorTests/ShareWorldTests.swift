import KafkaRecords
import KafkaWire
import NodeStatus
import Testing

@testable import ClusterSimulator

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

    @Test func undeliveredRecordNeedsAReportedLimit() {
        let due = RecordHeader(
            key: SharePlan.deliverAtHeader, value: Array("\(SharePlan.longDelayMs)".utf8))
        let log = [
            Record(offset: Offset(0), timestamp: 0, key: nil, value: nil, headers: [due]),
            Record(offset: Offset(1), timestamp: 0, key: nil, value: nil, headers: []),
        ]
        let history = ShareHistory(plan: SharePlan())
        var status = SharePartitionStatus(topic: SharePlan.topic, partition: 0)
        status.oldestState = .delayed
        #expect(history.unexplainedOffset(in: log, status) == 1)
        status.limit = .storedRanges
        #expect(history.unexplainedOffset(in: log, status) == nil)
        status.ready = 1
        #expect(history.unexplainedOffset(in: log, status) == 1)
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
