import ClientCore
import ConnectCore
import KafkaRecords
import KafkaText
import KafkaWire
import Testing

@testable import ConnectWorkerCore

private let partition = TopicPartition(topic: "t", partition: 0)

private func identity(_ number: UInt64, in cluster: String = "c") -> TopicIdentity? {
    TopicIdentity(clusterID: cluster, topicID: KafkaUUID(high: 7, low: number))
}

private func log(_ number: UInt64, _ offsets: Range<Int64>, in cluster: String = "c")
    -> PartitionLog
{
    PartitionLog(
        topic: identity(number, in: cluster), start: offsets.lowerBound, end: offsets.upperBound)
}

extension PartitionCopy {
    /// Copies consecutive records, and returns the source offset of the last one.
    @discardableResult
    fileprivate mutating func copy(_ offsets: Range<Int64>, to first: Int64) -> ConnectMap? {
        let stored = read(Array(offsets), from: nil)?.last
        for offset in offsets { acknowledge(offset, at: first + offset - offsets.lowerBound) }
        return stored
    }
}

@Suite struct MirrorSimulationTests {
    @Test(arguments: 0..<10)
    func failoverSkipsNoRecords(_ share: Int) {
        var claims = 0
        for seed in share * 100..<(share + 1) * 100 {
            var simulation = MirrorSimulation(seed: seed)
            simulation.run(steps: 500)
            #expect(simulation.violation == nil, "seed \(seed)")
            claims += simulation.claims
        }
        // On average, at least two of the four offsets claim to be safe at each step.
        #expect(claims > 100 * 500 * 2)
    }
}

@Suite struct PartitionCopyTests {
    /// Returns a copy that resumes after records 0 to 499 of topic 1 were copied to topic 2.
    private func resumed() -> PartitionCopy {
        var copy = PartitionCopy(partition, maxLag: 100)
        _ = copy.start(from: log(1, 0..<500), to: log(2, 0..<0))
        copy.copy(0..<490, to: 0)
        let stored = copy.copy(490..<500, to: 490)
        copy = PartitionCopy(partition, maxLag: 100)
        copy.resume(after: stored)
        return copy
    }

    @Test func startsAgainOnlyIfATopicWasRecreated() {
        func start(_ from: PartitionLog, _ to: PartitionLog) -> (Int64?, PartitionCopy.Change?) {
            var copy = resumed()
            return copy.start(from: from, to: to)
        }
        #expect(start(log(1, 0..<800), log(2, 0..<500)) == (500, nil))
        #expect(start(log(3, 0..<800), log(2, 0..<500)) == (0, .sourceRecreated))
        #expect(start(log(1, 20..<800), log(4, 0..<0)) == (20, .remoteRecreated))
        #expect(start(log(1, 0..<800), log(2, 0..<300)) == (500, .remoteTruncated))
        #expect(
            start(log(3, 0..<800, in: "new"), log(4, 0..<500, in: "new")) == (500, .sourceMigrated))
    }

    @Test func attributesAnOffsetWithoutIdentitiesToTheFirstTopicsItSees() {
        var copy = PartitionCopy(partition, maxLag: 100)
        copy.resume(after: ["offset": .int64(499)])
        #expect(copy.start(from: log(1, 0..<500), to: log(2, 0..<500)) == (500, nil))
        copy.verify(source: identity(3), remote: identity(2))
        #expect(copy.start(from: log(3, 0..<800), to: log(2, 0..<500)) == (0, .sourceRecreated))
    }

    @Test func withholdsSyncsUntilRepeatedRecordsAreOvertaken() {
        // The killed task had copied up to record 599, which is 110 after its newest stored one.
        var copy = resumed()
        _ = copy.start(from: log(1, 0..<9_000), to: log(2, 0..<600))
        copy.copy(500..<609, to: 600)
        #expect(copy.takeSyncs(all: true).isEmpty)
        copy.copy(609..<610, to: 709)
        #expect(copy.takeSyncs(all: true).map(\.upstream) == [500, 601, 609])
    }

    @Test func emitsSyncsAtTheLagAndAtTheEndOfEachRun() {
        var copy = PartitionCopy(partition, maxLag: 10)
        _ = copy.start(from: log(1, 0..<50), to: log(2, 0..<0))
        copy.copy(5..<19, to: 0)
        copy.copy(20..<22, to: 14)
        #expect(
            copy.takeSyncs(all: false).map { [$0.upstream, $0.runLength] }
                == [[5, 1], [16, 12], [18, 14]])
        // The last record follows once the partition is idle.
        #expect(copy.takeSyncs(all: false).map(\.upstream) == [21])
        #expect(copy.takeSyncs(all: true).isEmpty)
    }

    @Test func emitsNoSyncForARecordThatFollowsLaterOnes() {
        var copy = PartitionCopy(partition, maxLag: 0)
        _ = copy.start(from: log(1, 0..<4), to: log(2, 0..<0))
        _ = copy.read([0, 1, 2, 3], from: nil)
        for (downstream, upstream) in [0, 2, 1, 3].enumerated() {
            copy.acknowledge(Int64(upstream), at: Int64(downstream))
        }
        #expect(copy.takeSyncs(all: true).map(\.upstream) == [0, 2, 3])
    }

    @Test func startsANewPassIfTheSourceReusesOffsets() {
        var copy = PartitionCopy(partition, maxLag: 100)
        _ = copy.start(from: log(1, 0..<9), to: log(2, 0..<0))
        copy.copy(0..<9, to: 0)
        #expect(copy.read([5, 6], from: nil) == nil)
        #expect(copy.start(from: log(1, 0..<7), to: log(2, 0..<9)) == (5, nil))
        copy.copy(5..<7, to: 9)
        #expect(copy.takeSyncs(all: true).last?.downstream == 10)
    }

    @Test(arguments: [(1_024, 1_024), (1_025, 1)])
    func mergesTheSyncsThatCannotBeWritten(_ records: Int64, _ syncs: Int) {
        var copy = PartitionCopy(partition, maxLag: 0)
        _ = copy.start(from: log(1, 0..<records), to: log(2, 0..<0))
        copy.copy(0..<records, to: 0)
        let taken = copy.takeSyncs(all: true)
        #expect(taken.count == syncs && taken.last?.runLength == records)
    }
}

@Suite struct OffsetTranslationTests {
    private func sync(_ upstream: Int64, _ downstream: Int64) -> OffsetSync {
        OffsetSync(partition, upstream: upstream, downstream: downstream)
    }

    /// The guide's bound: `offset.lag.max` records or, with gaps, a quarter of the group's lag.
    @Test(arguments: [0, 100], [0, 2, 50])
    func repeatsNoMoreThanTheBound(_ maxLag: Int64, _ gapEvery: Int) throws {
        var random = SplitMix64(seed: 1)
        var copy = PartitionCopy(partition, maxLag: maxLag)
        _ = copy.start(from: log(1, 0..<0), to: log(2, 0..<0))
        var translation = OffsetTranslation()
        var upstreams: [Int64] = []
        for downstream in Int64(0)..<40_000 {
            let isGap = gapEvery > 0 && Int.random(in: 0..<gapEvery, using: &random) == 0
            upstreams.append((upstreams.last ?? 0) + (isGap ? 3 : 1))
            copy.acknowledge(upstreams[Int(downstream)], at: downstream)
            guard downstream % 3_000 == 0 || downstream == 39_999 else { continue }
            for sync in copy.takeSyncs(all: false) { translation.read(sync) }
        }
        let end = try #require(upstreams.last) + 1
        for (exact, upstream) in upstreams.enumerated().reversed() where exact % 7 == 0 {
            let found = translation.downstream(upstream, of: partition, in: log(2, 0..<40_000))
            let repeated = Int64(exact) - (try #require(found))
            let isRecent = Int64(upstreams.count - exact) <= maxLag
            let bound = isRecent ? maxLag : gapEvery == 0 ? 0 : (end - upstream) / 4
            #expect((0...bound).contains(repeated), "\(repeated) at \(upstream)")
        }
    }

    @Test(arguments: [(512, true), (513, false)])
    func dropsOldRunsAboveTheLimit(_ runs: Int64, _ isExact: Bool) {
        var translation = OffsetTranslation()
        for run in 0..<runs { translation.read(sync(2 * run, run)) }
        let found = (0..<runs).map {
            translation.downstream(2 * $0, of: partition, in: log(2, 0..<runs))
        }
        #expect((found == Array(0..<runs)) == isExact)
    }

    @Test func discardsSyncsWithoutIdentityAfterARecreation() {
        var read = OffsetTranslation()
        for one in [sync(0, 0), sync(900, 900)] { read.read(one) }
        var translation = read
        #expect(translation.downstream(950, of: partition, in: log(2, 0..<1_000)) == 901)
        #expect(translation.downstream(950, of: partition, in: log(3, 0..<2_000)) == nil)
        translation = read
        #expect(translation.downstream(50, of: partition, in: log(3, 0..<100)) == nil)
        translation = read
        translation.read(sync(1_100, 100))
        #expect(translation.downstream(50, of: partition, in: log(3, 0..<2_000)) == nil)
    }

    @Test func rejectsInvalidSyncs() throws {
        func decode(_ sync: OffsetSync, length: Int64) throws -> OffsetSync? {
            var sync = sync
            sync.runLength = length
            return OffsetSync(key: try sync.key(), value: sync.value, headers: sync.headers)
        }
        #expect(try decode(sync(4, 9), length: 5)?.runLength == 5)
        for (one, length) in [
            (sync(4, 9), 6), (sync(4, 9), 0), (sync(-1, 0), 1), (sync(.max, 0), 1),
        ] {
            #expect(try decode(one, length: Int64(length)) == nil)
        }
    }
}

@Suite struct GroupCheckpointsTests {
    private let logs = [partition: log(2, 10..<1_000)]

    private func update(_ core: inout GroupCheckpoints, _ offset: Int64?) -> [Int64] {
        let committed = offset.map { [partition: CommittedOffset(Offset($0))] } ?? [:]
        return core.update("g", committed: committed, logs: logs).map(\.downstream)
    }

    private func restored(_ downstream: Int64) -> GroupCheckpoints {
        var core = GroupCheckpoints(sourceAlias: "east")
        core.restore(Checkpoint(group: "g", partition, upstream: 900, downstream: downstream))
        return core
    }

    @Test func keepsACheckpointWithoutIdentityIfItIsInTheLog() {
        var core = restored(880)
        #expect(update(&core, 900) == [880])
        #expect(update(&core, 950) == [])
        core = restored(1_001)
        #expect(update(&core, 900) == [10])
    }

    @Test func lowersOnlyTheMirrorsOwnOffsets() throws {
        var core = restored(880)
        _ = update(&core, 900)
        let own = try #require(core.commits(for: "g", existing: [:], logs: logs)[partition])
        func commit(over old: CommittedOffset) -> Offset? {
            core.commits(for: "g", existing: [partition: old], logs: logs)[partition]?.offset
        }
        // A checkpoint that was lost in a restart does not move the group back.
        core = restored(500)
        _ = update(&core, 900)
        #expect(commit(over: own) == nil)
        #expect(update(&core, 100) == [10])
        #expect(commit(over: own) == Offset(10))
        #expect(commit(over: CommittedOffset(own.offset)) == nil)
        #expect(commit(over: CommittedOffset(Offset(890), metadata: own.metadata)) == nil)
    }

    @Test func doesNotCommitForAGroupThatLostItsOffset() {
        var core = restored(880)
        _ = update(&core, 900)
        #expect(update(&core, nil) == [])
        #expect(core.commits(for: "g", existing: [:], logs: logs).isEmpty)
    }
}

/// Samples of what a mirror stores. Later versions must still read them.
@Suite struct MirrorFormatTests {
    private let remote = "AAAAAAAAAAcAAAAAAAAAAg@c"

    @Test func storesSourceOffsetsWithBothTopics() throws {
        let sample = """
            {"offset":499,"martlet.source.topic":"AAAAAAAAAAcAAAAAAAAAAQ@c",\
            "martlet.remote.topic":"\(remote)","martlet.newest.upstream":489,\
            "martlet.newest.downstream":489}
            """
        var copy = PartitionCopy(partition, maxLag: 100)
        _ = copy.start(from: log(1, 0..<500), to: log(2, 0..<0))
        copy.copy(0..<490, to: 0)
        let stored = copy.copy(490..<500, to: 490)
        #expect(PlainJSON.bytes(.map(try #require(stored))) == Array(sample.utf8))
        copy = PartitionCopy(partition, maxLag: 100)
        copy.resume(after: try PlainJSON.parse(Array(sample.utf8)).map)
        #expect(copy.start(from: log(1, 0..<500), to: log(3, 0..<0)) == (0, .remoteRecreated))
    }

    @Test func namesTheRemoteTopicInHeadersAndOffsetMetadata() throws {
        let header = RecordHeader(key: "martlet.remote.topic", value: Array(remote.utf8))
        let headers = [header, RecordHeader(key: "martlet.run.length", value: Array("3".utf8))]
        let plain = OffsetSync(partition, upstream: 9, downstream: 7)
        let sync = try #require(OffsetSync(key: plain.key(), value: plain.value, headers: headers))
        #expect(sync.remote == identity(2) && sync.runLength == 3 && sync.headers == headers)

        var core = GroupCheckpoints(sourceAlias: "east")
        core.read(sync)
        let logs = [partition: log(2, 0..<8)]
        let emitted = core.update("g", committed: [partition: .init(Offset(8))], logs: logs)
        let checkpoint = try #require(emitted.first)
        #expect(checkpoint.headers == [header])
        let encoded = RecordHeader(
            key: header.key, value: Array(Base64.encode(Array(remote.utf8)).utf8))
        for header in [header, encoded] {
            let key = try checkpoint.key()
            let value = try checkpoint.value()
            #expect(Checkpoint(key: key, value: value, headers: [header]) == checkpoint)
        }
        #expect(
            core.commits(for: "g", existing: [:], logs: logs)[partition]?.metadata
                == "martlet.mirror:east:6:8:AAAAAAAAAAcAAAAAAAAAAg")
    }
}
