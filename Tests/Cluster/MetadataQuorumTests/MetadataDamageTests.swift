import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import Testing

@testable import MetadataQuorum

extension MemoryFileSystem {
    /// Durably flips a bit. A negative position counts from the end of the file.
    func flip(_ path: String, at position: Int) throws {
        let file = try open(path, .readWrite)
        let at = position < 0 ? try file.size + position : position
        let bytes = [try file.readBytes(at: at, count: 1)[0] ^ 1]
        try file.write(bytes.span.bytes, at: at)
        try file.sync()
    }

    /// Returns whether the metadata log has set aside a file that starts with these bytes.
    func keeps(_ bytes: [UInt8]?) throws -> Bool {
        let bytes = try #require(bytes)
        return try list(VoterScenario.path).filter { $0.hasPrefix("set-aside-") }.contains { name in
            let directory = "\(VoterScenario.path)/\(name)"
            return try list(directory).contains {
                try readFile("\(directory)/\($0)", limit: .max)?.starts(with: bytes) == true
            }
        }
    }
}

extension VoterScenario {
    /// Takes a snapshot on `node`, commits one more record, and returns the snapshot's path.
    @discardableResult fileprivate func snapshot(_ node: Node) throws -> String {
        try quorum.snapshot(node)
        try commit("more")
        return "\(Self.path)/\(try #require(node.member?.latestSnapshot).fileName)"
    }

    fileprivate func expectHealed(sourceLocation: SourceLocation = #_sourceLocation) throws {
        try commit("last")
        quorum.checks.allCaughtUp(quorum.running)
        #expect(quorum.failures + quorum.checks.violations == [], sourceLocation: sourceLocation)
        for node in quorum.running {
            #expect(node.member?.measures().isIncomplete == false, sourceLocation: sourceLocation)
        }
    }
}

/// Tests members whose log or snapshots are damaged. Even seeds have static voters.
@Suite struct MetadataDamageTests {
    private static let segment = VoterScenario.segment

    @Test(arguments: [(1, false), (2, true), (4, false)])
    func snapshotIsReplacedFromLocalFiles(snapshots: Int, isCut: Bool) throws {
        let test = try VoterScenario(seed: 1)
        let node = test.voters[1]
        let path = try (0..<snapshots).map { _ in try test.snapshot(node) }[snapshots - 1]
        let end = node.member?.endOffset
        test.stop([node])
        if isCut {
            try node.disk.replaceFile(path, with: [])
        } else {
            try node.disk.flip(path, at: 70)
        }
        let damaged = try node.disk.readFile(path, limit: .max)
        try test.quorum.start(node)
        #expect(node.member?.endOffset == end && node.member?.measures().damageCount == 1)
        #expect(try node.disk.keeps(damaged))
        try test.expectHealed()
    }

    /// The first batch's offset, length, epoch, magic byte or records are damaged.
    @Test(arguments: [7, 10, 12, 16, 70]) func recordsAfterASnapshotSurvive(position: Int) throws {
        let test = try VoterScenario(seed: 0)
        let node = test.voters[1]
        try test.snapshot(node)
        let end = node.member?.endOffset
        test.stop([node])
        try node.disk.flip(Self.segment, at: position)
        let damaged = try test.log(of: node)
        try test.quorum.start(node)
        #expect(node.member?.endOffset == end && node.member?.epoch == test.voters[0].member?.epoch)
        #expect(try node.disk.keeps(damaged))
        try test.expectHealed()
    }

    @Test(arguments: UInt64(0)..<2, [true, false])
    func onlySnapshotIsFetchedAgain(seed: UInt64, knowsItsEnd: Bool) throws {
        let test = try VoterScenario(seed: seed)
        let leader = test.voters[0]
        let node = test.voters[1]
        let path = try test.snapshot(leader)
        test.stop([node])
        node.disk = try #require(test.formatted[node.id])
        try node.disk.createDirectory(VoterScenario.path)
        try leader.member?.state.write(in: VoterScenario.path, node.disk)
        try test.quorum.start(node)
        try test.commit("new")
        test.stop(test.quorum.sorted)
        try node.disk.flip(path, at: -2)
        if !knowsItsEnd { try node.disk.remove(VoterScenario.path + "/committed-offset") }
        #expect(throws: QuorumError.self) {
            try StoredRecords.forEach(in: "/meta", node.disk, isAlone: true) { _ in }
        }
        test.voters[2].disk = try #require(test.older[test.voters[2].id])
        for voter in test.voters.dropFirst() { try test.quorum.start(voter) }
        try test.quorum.run(ms: 8000)
        #expect(test.quorum.leader == nil && node.member?.measures().isIncomplete == true)
        try test.quorum.start(leader)
        try test.expectHealed()
    }

    /// The leader has committed a record with this voter's copy, but has not notified it yet.
    @Test(arguments: UInt64(0)..<2) func lostAcknowledgementStillCounts(seed: UInt64) throws {
        let test = try VoterScenario(seed: seed)
        let leader = test.voters[0]
        let node = test.voters[1]
        let lagging = test.voters[2]
        test.stop([lagging, test.broker])
        let offset = try #require(try test.quorum.append("new", on: leader))
        try test.quorum.run(ms: 1000) { leader.appliedEnd > offset }
        try #require(node.appliedEnd == offset)
        test.stop([leader, node])
        try node.disk.flip(Self.segment, at: -2)
        for voter in [node, lagging] { try test.quorum.start(voter) }
        try test.quorum.run(ms: 8000)
        #expect(test.quorum.leader == nil)
        // It still votes for a complete log.
        test.stop([lagging])
        try test.quorum.start(leader)
        try test.expectHealed()
        test.expectAllHave(["old", "new", "last"])
    }

    /// The bit is in a key of the file, or in the topic id.
    @Test(arguments: [("quorum-state", -6), ("partition.metadata", 0), ("partition.metadata", -1)])
    func smallFilesAreReplaced(name: String, position: Int) throws {
        let test = try VoterScenario(seed: 1)
        let path = "\(VoterScenario.path)/\(name)"
        for node in [test.voters[0], test.broker] {
            let end = node.member?.endOffset
            test.stop([node])
            try node.disk.flip(path, at: position)
            let damaged = try node.disk.readFile(path, limit: .max)
            try test.quorum.start(node)
            #expect(node.member?.endOffset == end && node.member?.measures().damageCount == 1)
            #expect(try node.disk.keeps(damaged))
            try test.expectHealed()
        }
    }

    @Test(arguments: UInt64(0)..<2) func voterWithAnUnknownVoteAbstains(seed: UInt64) throws {
        let test = try VoterScenario(seed: seed)
        let leader = test.voters[0]
        let node = test.voters[1]
        test.stop([leader, node])
        try node.disk.replaceFile(VoterScenario.path + "/quorum-state", with: [])
        try test.quorum.start(node)
        test.stop([node])
        try test.quorum.start(node)
        try test.quorum.run(ms: 8000)
        #expect(test.quorum.leader == nil)
        try test.quorum.start(leader)
        try test.expectHealed()
    }

    @Test func leaderResignsWithoutItsUncommittedRecords() throws {
        let test = try VoterScenario(seed: 0)
        let member = try #require(test.voters[0].member)
        let offset = try test.quorum.append("new", on: test.voters[0])
        try test.voters[0].disk.flip(Self.segment, at: -2)
        member.noteDamage(in: Self.segment, "CRC")
        member.repair(now: test.quorum.time)
        #expect(member.endOffset == offset && !member.isActiveLeader && !member.needsRepair)
        try test.expectHealed()
    }

    @Test func repairWaitsForASnapshotOfTheDamagedRecords() throws {
        let test = try VoterScenario(seed: 0)
        let member = try #require(test.voters[1].member)
        try test.voters[1].disk.flip(Self.segment, at: -2)
        let damaged = try test.log(of: test.voters[1])
        member.noteDamage(in: Self.segment, "CRC")
        member.repair(now: test.quorum.time)
        #expect(try test.log(of: test.voters[1]) == damaged && member.needsRepair)
    }

    @Test func unknownRecordIsNotDamage() throws {
        let test = try VoterScenario(seed: 0)
        let node = test.voters[1]
        let path = try test.snapshot(node)
        test.stop([node])
        var builder = RecordBatchBuilder(
            .init(baseOffset: .zero, partitionLeaderEpoch: LeaderEpoch(1)))
        builder.append(timestamp: 0, key: nil, value: [1, 120, 0])
        let bytes = try builder.finish() + (try #require(try node.disk.readFile(path, limit: .max)))
        try node.disk.replaceFile(path, with: bytes)
        #expect(try MetadataLogFiles.damage(inSnapshot: path, node.disk) == nil)
        #expect(throws: QuorumError.self) { try test.quorum.start(node) }
        #expect(try node.disk.readFile(path, limit: .max) == bytes)
    }

    @Test func obsoleteInitialSnapshotMayBeDamaged() throws {
        let test = try VoterScenario(seed: 1)
        let node = test.voters[1]
        let path = VoterScenario.path + "/00000000000000000000-0000000000.checkpoint"
        test.stop([node])
        try node.disk.flip(path, at: 70)
        try test.quorum.start(node)
        try test.expectHealed()
        try test.formatted[node.id]?.flip(path, at: 70)
        node.disk = try #require(test.formatted[node.id])
        #expect(throws: QuorumError.self) { try test.quorum.start(node) }
    }

    @Test func repairSurvivesAPowerCutAtEveryStep() throws {
        let test = try VoterScenario(seed: 0)
        let node = test.voters[1]
        try test.snapshot(node)
        try node.disk.flip(try test.snapshot(node), at: 70)
        try node.disk.flip(Self.segment, at: 10)
        let member = try #require(node.member)
        func open(_ disk: MemoryFileSystem) throws -> LogEnd {
            try MetadataLog(
                logDirectory: "/meta", settings: member.settings, fileSystem: disk, now: 0
            ).end
        }
        for step in 0... {
            let disk = node.disk.afterKill()
            disk.fail(.init(after: step, isPermanent: true))
            let isComplete = (try? open(disk)) != nil
            for left in PowerCuts(of: disk, limit: 6) {
                try #require(try open(left) == member.log.end, "step \(step)")
            }
            if isComplete { return #expect(step > 10) }
        }
    }

    @Test func readsBothFormsOfTheCommittedOffsetFile() throws {
        let disk = MemoryFileSystem()
        try disk.createDirectory("/log")
        let lines = "00000000000000001240 2424018625\n00000000000000000007 2551278403\n"
        let synced = LogEnd(epoch: LeaderEpoch(7), offset: Offset(1240))
        for (rest, flushed) in [("", .zero), (lines, synced)] {
            let text = "00000000000000001234 0764201115\n" + rest
            try disk.replaceFile("/log/committed-offset", with: Array(text.utf8))
            #expect(try CommittedOffsetFile.read(in: "/log", disk) == (Offset(1234), flushed))
            // Earlier releases read the first 32 bytes.
            try CommittedOffsetFile(in: "/log", disk).write()
            let written = try disk.readFile("/log/committed-offset", limit: .max)
            #expect(written?.starts(with: text.utf8) == true)
        }
    }
}
