import ClusterController
import KafkaWire
import NodeStatus
import TestSupport
import Testing

@testable import ClusterBalancer

/// Tests the stored state, and the limits of the messages between brokers.
@Suite struct FormatTests {
    @Test func theStoredSampleIsRead() throws {
        let text = try Repository.text("Tests/Cluster/ClusterBalancerTests/Golden/state.json")
        let state = try #require(BalancerState(json: text))
        #expect(state.revision == 12 && state.interventions == 2)
        #expect(state.moves.map(\.reason) == [.replace, .drain, .disk, .balance])
        let first = BalancerMove(
            .init(topicID: KafkaUUID(high: 1, low: 1), index: 0), from: [1, 2, 3], to: [1, 2, 4],
            reason: .replace, bytesPerSecond: 13_107_200)
        #expect(state.moves[0] == first && state.json.description + "\n" == text)
    }

    @Test func aLargeReportIsSplitAndIsUselessWithAMalformedPart() throws {
        var load = BrokerLoad()
        for index in Int32(0)..<600 {
            let partition = BalancedPartition(topicID: World.topicID, index: .max - index)
            load.replicas[partition] = .init(size: 1 << 44, bytesIn: .max, bytesOut: .max)
            load.damaged.insert(partition)
        }
        let values = load.entries.map(\.value)
        #expect(values.allSatisfy { $0.utf8.count <= JSONFields.maxBytes })
        #expect(BrokerLoad(entries: values) == load && BrokerLoad(entries: values + ["{"]) == nil)
    }

    @Test(arguments: [1, 3, 40]) func theLargestStepFitsIntoAConfig(factor: Int32) {
        let first = Int32.max - 10_000
        let ids = (0..<100 * factor * 2).map { first + $0 }
        var state = BalancerState()
        state.moves = (0..<Int(min(100, 600 / factor))).map { index in
            let own = ids.dropFirst(index * Int(factor) * 2)
            return BalancerMove(
                .init(topicID: World.topicID, index: .max - Int32(index)),
                from: Array(own.prefix(Int(factor))),
                to: Array(own.dropFirst(Int(factor)).prefix(Int(factor))), reason: .balance,
                bytesPerSecond: 1 << 41)
        }
        var step = BalancerStep(broker: first, state: state)
        step.gone = Array(ids.prefix(100))
        #expect(BalancerStep(json: step.json) == step)
    }

    @Test func requestsCountAsSlowedOnlyWhileTheyAre() {
        var delays = ProduceDelays()
        delays.add(requests: 100, ms: 1000, duringMoves: true, now: 1000)
        #expect(delays.slowedMicros(now: 1000) == nil)
        delays.add(requests: 100, ms: 400, duringMoves: false, now: 10_000)
        delays.add(requests: 100, ms: 550, duringMoves: true, now: 11_000)
        #expect(delays.slowedMicros(now: 11_000) == nil)
        delays.add(requests: 100, ms: 900, duringMoves: true, now: 12_000)
        #expect(delays.slowedMicros(now: 12_000) == 7250 && delays.slowedMicros(now: 15_000) == nil)
    }
}
