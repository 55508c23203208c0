import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import MetadataQuorum

/// Tests voters that return with an empty, older or damaged disk. Even seeds have static voters.
@Suite struct LostVoterTests {
    @Test(arguments: UInt64(0)..<4, [true, false])
    func twoVotersWaitForTheIntactOne(seed: UInt64, areWiped: Bool) throws {
        let test = try VoterScenario(seed: seed)
        test.stop([test.voters[2], test.broker])
        try test.quorum.start(test.broker)
        try test.replace(2, with: areWiped ? test.formatted : test.older)
        try test.quorum.run(ms: 8000) { test.quorum.leader != nil }
        #expect(test.quorum.leader == nil)
        #expect(test.quorum.abstentions.contains { $0.contains("node 100 has a longer one") })
        try test.quorum.start(test.voters[2])
        try test.commit("new")
        test.expectAllHave(["old", "new"])
    }

    @Test(arguments: UInt64(0)..<8, [1, 2])
    func lostVotersRejoinRunningOnes(seed: UInt64, count: Int) throws {
        let test = try VoterScenario(seed: seed)
        test.stop([test.broker])
        try test.replace(count, with: seed < 6 ? test.formatted : test.older)
        try test.commit("new")
        test.expectAllHave(["old", "new"])
    }

    @Test func evidenceOfAStoppedNodeExpires() throws {
        let test = try VoterScenario(seed: 0)
        test.quorum.tune = { $0.retryBackoffMs = 500 }
        test.stop([test.voters[2]])
        try test.replace(2, with: test.formatted)
        try test.quorum.run(ms: 1000)
        test.stop([test.broker])
        try test.quorum.run(ms: LongerLog.lifetimeMs - 1000)
        #expect(test.quorum.leader == nil)
        try test.quorum.run(ms: 8000)
        #expect(test.quorum.leader != nil)
    }

    /// The second history is shorter than, as long as, or longer than the first.
    @Test(arguments: UInt64(0)..<8, [0, 1, 2])
    func brokerStopsAtASecondHistory(seed: UInt64, records: Int) throws {
        let test = try VoterScenario(seed: seed)
        test.quorum.island = [test.broker.id]
        test.stop([test.voters[2]])
        try test.replace(2, with: seed < 6 ? test.formatted : test.older)
        try test.quorum.run(ms: 20_000) { test.quorum.leader != nil }
        for _ in 0..<records { try test.commit("new") }
        test.quorum.island = []
        try test.expectBrokerStops()
    }

    enum Variant: CaseIterable { case laterEpoch, releasedDirectory, onlySnapshot }

    @Test(arguments: Variant.allCases) func brokerStopsWithOtherEvidence(_ variant: Variant) throws
    {
        let test = try VoterScenario(seed: 0)
        switch variant {
        case .laterEpoch:
            for _ in 0..<3 {
                try test.quorum.resign(try #require(test.quorum.leader))
                try test.commit("old")
            }
        case .releasedDirectory:
            try test.broker.disk.remove(VoterScenario.path + "/committed-offset")
        case .onlySnapshot: try test.quorum.snapshot(test.broker)
        }
        test.stop([test.voters[2], test.broker])
        try test.replace(2, with: test.formatted)
        try test.commit("new")
        guard variant == .onlySnapshot else { return try test.expectBrokerStops() }
        try test.broker.disk.remove(VoterScenario.segment)
        try test.quorum.start(test.broker)
        try test.quorum.run(ms: 3000)
        #expect(test.broker.member?.hasHistoryConflict == true)
    }

    /// Either side may win the next election. The other stops.
    @Test(arguments: UInt64(0)..<6) func intactVoterKeepsItsLog(seed: UInt64) throws {
        let test = try VoterScenario(seed: seed)
        let intact = test.voters[2]
        test.stop([intact, test.broker])
        let before = try test.log(of: intact)
        try test.replace(2, with: test.formatted)
        try test.commit("new")
        try test.quorum.start(intact)
        try test.quorum.run(ms: 30_000) { !test.quorum.failures.isEmpty }
        #expect(test.quorum.failures.first?.contains("a different metadata history") == true)
        #expect(try test.log(of: intact).starts(with: before) && intact.applied.isEmpty)
    }

    @Test func replacementVotesOnlyAfterCatchingUp() throws {
        let test = try VoterScenario(seed: 1)
        let marker = "\(VoterScenario.path)/\(QuorumFormat.replacementFileName)"
        try test.formatted[test.voters[0].id]?.replaceFile(marker, with: [])
        test.stop([test.voters[2], test.broker])
        try test.replace(1, with: test.formatted)
        try test.quorum.run(ms: 8000) { test.quorum.leader != nil }
        #expect(test.quorum.leader == nil)
        try test.quorum.start(test.voters[2])
        try test.commit("new")
        #expect(try test.voters[0].disk.status(marker) == nil)
        test.stop([try #require(test.quorum.leader)])
        try test.commit("last")
        test.expectAllHave(["old", "new", "last"])
    }

    /// A damaged voter and a lagging one are a majority without the committed record.
    @Test func damagedVoterDoesNotElectAShorterLog() throws {
        let test = try VoterScenario(seed: 0)
        test.stop(test.quorum.sorted)
        var bytes = try test.log(of: test.voters[1])
        bytes[bytes.count - 2] ^= 1
        try test.voters[1].disk.replaceFile(VoterScenario.segment, with: bytes)
        try test.quorum.start(test.voters[1])
        try test.replace(1, with: test.older)
        try test.quorum.run(ms: 8000) { test.quorum.leader != nil }
        #expect(test.quorum.leader == nil)
        try test.quorum.start(test.voters[2])
        try test.commit("new")
        test.expectAllHave(["old", "new"])
    }

    @Test func voterFormattedAsStandaloneStopsOnlyItself() throws {
        let test = try VoterScenario(seed: 1)
        let lost = test.voters[0]
        test.stop([lost])
        try test.commit("new")
        lost.disk = try #require(test.formatted[lost.id])
        try test.quorum.format([lost])
        for _ in 0..<3 {
            try test.quorum.start(lost)
            try test.quorum.run(ms: 3000)
            #expect(lost.member?.hasHistoryConflict == true)
            test.stop([lost])
        }
        #expect(test.quorum.running.allSatisfy { $0.member?.failure == nil })
    }

    @Test func readsTheStoredCommittedOffset() {
        let sample = Array("00000000000000001234 0764201115\n".utf8)
        #expect(CommittedOffsetFile.decode(sample) == Offset(1234))
        for index in sample.indices {
            var damaged = sample
            damaged[index] ^= 1
            #expect(CommittedOffsetFile.decode(damaged) == nil)
            #expect(CommittedOffsetFile.decode(Array(sample[..<index])) == nil)
        }
    }

    @Test func snapshotMustContinueRegistrationsAndProducerIDs() {
        func state(epoch: Int64, producers: Int64) -> ClusterIdentifiers {
            var broker = RegisterBrokerRecord()
            var block = ProducerIDsRecord()
            broker.brokerEpoch = epoch
            broker.incarnationID = KafkaUUID(high: 1, low: UInt64(epoch))
            block.nextProducerID = producers
            var state = ClusterIdentifiers()
            state.apply([
                .topicRecord(TopicRecord(name: "t", topicID: KafkaUUID(high: 9, low: 9))),
                .registerBrokerRecord(broker), .producerIDsRecord(block),
            ])
            return state
        }
        let cases: [(Int64, Int64, Bool)] = [
            (5, 1000, true), (20, 2000, true), (19, 1000, false), (5, 0, false),
        ]
        for (epoch, producers, follows) in cases {
            let reason = state(epoch: 5, producers: 1000)
                .contradiction(in: state(epoch: epoch, producers: producers), after: Offset(20))
            #expect((reason == nil) == follows)
        }
    }
}
