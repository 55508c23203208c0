import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import MetadataQuorum

private func surviving(_ disk: MemoryFileSystem) throws -> SurvivingLog {
    try SurvivingLog(directory: VoterScenario.path, disk)
}

/// Recovers `node` from the most complete of its own log and `others`.
@discardableResult
private func recover(_ node: SimulatedQuorum.Node, from others: [SimulatedQuorum.Node]) throws
    -> SnapshotID
{
    try node.disk.createDirectory(VoterScenario.path)
    let logs = try ([node] + others).map { try surviving($0.disk) }
    let source = try #require(QuorumRecovery.mostComplete(of: logs))
    #expect(logs.compactMap { $0.conflict(with: source) } == [])
    let recovery = try QuorumRecovery(from: source, among: logs)
    let voter = node.isStatic ? nil : Voter(key: node.key, listeners: [node.listener])
    let bytes = try recovery.contents(of: source.contents.records, voter: voter)
        .encoded(epoch: recovery.id.epoch, now: 0) { _ in 0 }
    _ = try recovery.install(bytes, in: logs[0])
    return recovery.id
}

/// Tests the recovery from a lost majority. Even seeds have static voters.
@Suite struct QuorumRecoveryTests {
    /// The broker's log is ahead of the surviving voter's, and the lost voters' are ahead of both.
    @Test(arguments: UInt64(0)..<4) func formerVotersJoinTheRecoveredQuorum(seed: UInt64) throws {
        let test = try VoterScenario(seed: seed)
        let returning = test.voters[0]
        let survivor = test.voters[2]
        test.stop([survivor])
        try test.commit("kept")
        test.quorum.island = [test.broker.id]
        try test.quorum.resign(returning)
        try test.commit("lost")
        test.stop(test.voters)
        let tail = try test.log(of: returning)
        let own = try test.log(of: survivor)
        let id = try recover(survivor, from: [test.broker])
        #expect(try recover(survivor, from: [test.broker]) == id)
        if survivor.isStatic {
            test.voters[1].disk = try #require(test.formatted[test.voters[1].id])
            #expect(try recover(test.voters[1], from: [survivor]) == id)
        }
        test.quorum.island = []
        for voter in test.voters { try test.quorum.start(voter) }
        try test.quorum.run(ms: 15_000)
        try test.commit("new")
        test.expectAllHave(["new"])
        for node in test.quorum.sorted {
            let names = test.quorum.names(try surviving(node.disk).contents.records)
            #expect(names == ["old", "kept", "new"])
            #expect(node.member?.voters.count == (node.isStatic ? 3 : 1))
        }
        #expect(try returning.disk.keeps(tail))
        #expect(try survivor.disk.keeps(own))
    }

    @Test func epochsAndProducerIDsSkipTheLostOnes() throws {
        let log = try surviving(try VoterScenario(seed: 0).broker.disk)
        let recovery = try QuorumRecovery(from: log, among: [log])
        var partition = PartitionRecord()
        partition.leaderEpoch = .max - QuorumRecovery.epochGap
        partition.partitionEpoch = 5
        let block = ProducerIDsRecord(brokerID: 1, brokerEpoch: 1, nextProducerID: 3000)
        let records = try recovery.contents(
            of: [.partitionRecord(partition), .producerIDsRecord(block)], voter: nil
        ).records
        guard case .partitionRecord(let raised) = records[0],
            case .producerIDsRecord(let ids) = records[1]
        else { throw WireError.badValue("unexpected records \(records)") }
        #expect(raised.leaderEpoch == .max && raised.partitionEpoch == 1_000_005)
        #expect(ids.nextProducerID == 1_000_003_000)
        partition.leaderEpoch += 1
        #expect(throws: QuorumError.self) {
            try recovery.contents(of: [.partitionRecord(partition)], voter: nil)
        }
    }

    @Test func betterLogReplacesARecoveryThatHasNotStarted() throws {
        let test = try VoterScenario(seed: 1)
        let node = test.voters[2]
        test.stop([node])
        try test.commit("new")
        test.stop(test.quorum.sorted)
        let first = try recover(node, from: [])
        #expect(try recover(node, from: [test.broker]).endOffset == first.endOffset + 1)
        // Once it has, a recovery from the older history must overtake it.
        try test.quorum.start(node)
        let logs = [try surviving(test.broker.disk), try surviving(node.disk)]
        #expect(
            QuorumRecovery.separates(
                logs[1].end, from: try QuorumRecovery(from: logs[0], among: logs).id))
    }

    @Test(arguments: [0, 2]) func secondHistoryIsAConflict(records: Int) throws {
        let test = try VoterScenario(seed: 0)
        test.stop([test.voters[2], test.broker])
        try test.replace(2, with: test.formatted)
        try test.quorum.run(ms: 8000)
        for _ in 0..<records { try test.commit("new") }
        let old = try surviving(test.broker.disk)
        let new = try surviving(test.voters[0].disk)
        #expect(old.conflict(with: new) != nil && new.conflict(with: old) != nil)
    }

    @Test func recoverySurvivesAPowerCutAtEveryStep() throws {
        let test = try VoterScenario(seed: 1)
        let node = test.voters[1]
        test.stop(test.quorum.sorted)
        let original = node.disk
        let bytes = try test.log(of: node)
        let end = try surviving(node.disk).end
        for step in 0... {
            node.disk = original.afterKill()
            node.disk.fail(.init(after: step, isPermanent: true))
            let isComplete = (try? recover(node, from: [])) != nil
            for left in PowerCuts(of: node.disk, limit: 4) {
                node.disk = left.afterKill()
                try test.quorum.start(node)
                try #require(node.member?.log.end == end || node.member?.isActiveLeader == true)
                node.disk = left
                try #require(
                    try recover(node, from: []).endOffset == end.offset + QuorumRecovery.offsetGap)
                try #require(try left.keeps(bytes))
                try #require(test.quorum.names(try surviving(left).contents.records) == ["old"])
            }
            if isComplete { return #expect(step > 10) }
        }
    }
}
