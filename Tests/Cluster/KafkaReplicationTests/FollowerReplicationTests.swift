import KafkaRecords
import KafkaWire
import LogStorage
import Testing

@testable import KafkaReplication

/// Tests a follower's log: appends, high watermark and truncation.
@Suite struct FollowerReplicationTests {
    private let replica: PartitionReplica
    private let files = MemoryFileSystem()

    init() throws {
        let log = try PartitionLog.open(
            directory: "/words-0", topicPartition: TopicPartition(topic: "words", partition: 0),
            topicID: KafkaUUID(high: 1, low: 1), config: LogConfig(),
            fileSystem: files, recoveryPoint: .zero, logStartOffset: .zero,
            cleanShutdown: false, now: 0)
        replica = PartitionReplica(
            log: log, role: .offline(reason: "starting"), highWatermark: .zero)
        follow(epoch: 9)
    }

    @discardableResult
    private func follow(epoch: Int32, of leader: Int32 = 2) -> PartitionReplica.Wakes {
        replica.adopt(
            PartitionAssignment(
                leader: BrokerID(leader), leaderEpoch: LeaderEpoch(epoch), partitionEpoch: epoch,
                replicas: [BrokerID(1), BrokerID(2)], isr: [BrokerID(1), BrokerID(2)]),
            as: BrokerID(1), durability: .flushed)
    }

    private func batch(_ count: Int, at offset: Int64, epoch: Int32) throws -> [UInt8] {
        var builder = RecordBatchBuilder()
        for _ in 0..<count { builder.append(timestamp: 1, key: nil, value: [1]) }
        var bytes = try builder.finish()
        var span = bytes.mutableSpan
        var raw = span.mutableBytes
        RecordBatchHeader.setBaseOffset(Offset(offset), in: &raw, at: 0)
        RecordBatchHeader.setPartitionLeaderEpoch(LeaderEpoch(epoch), in: &raw, at: 0)
        return bytes
    }

    private func append(_ count: Int, epoch: Int32, at offset: Int64? = nil) throws {
        let bytes = try batch(count, at: offset ?? replica.log.logEndOffset.rawValue, epoch: epoch)
        try replica.appendAsFollower(bytes.span.bytes, epoch: LeaderEpoch(9))
    }

    private func cut(epoch: Int32, end: Int64) -> Int64 {
        replica.truncationOffset(
            divergingEpoch: LeaderEpoch(epoch), endOffset: Offset(end)
        ).rawValue
    }

    private let ticket = WaitTicket(loop: 0, request: 1)

    @Test func fetchesNextOffsetOnlyAfterSync() throws {
        try append(3, epoch: 1)
        #expect(replica.fetchPosition(durability: .flushed, ticket: ticket) == nil)
        #expect(
            replica.takeFlushRequest(durability: .flushed, mostBytes: 1 << 20) == .required)
        let flush = try #require(replica.beginFlush())
        #expect(
            try replica.completeFlush(flush.run(), durability: .flushed) == [ticket])
        let position = replica.fetchPosition(durability: .flushed, ticket: ticket)
        #expect(
            position
                == .init(
                    offset: Offset(3), lastEpoch: LeaderEpoch(1), logStartOffset: .zero))
    }

    @Test func deletesOnlyRecordsThatAreProvenUncommitted() throws {
        for _ in 0..<3 { try append(1, epoch: 1) }
        _ = try replica.learn(highWatermark: Offset(1), logStartOffset: .zero)
        #expect(try replica.planSetAside(from: Offset(1))?.offsets == Offset(1)..<Offset(3))
        follow(epoch: 10)
        #expect(try replica.planSetAside(from: Offset(1)) == nil)
        #expect(try replica.planSetAside(from: .zero)?.offsets == Offset(0)..<Offset(3))
        #expect(throws: LogError.self) { try replica.truncate(to: .zero) }
        // An election that this replica missed, and a leader from outside the ISR.
        for (epoch, leader) in [(12, 2), (13, 3)] as [(Int32, Int32)] {
            follow(epoch: epoch, of: leader)
            #expect(try replica.planSetAside(from: Offset(1)) != nil)
        }
    }

    @Test func rejectsBatchOfAnOlderEpoch() throws {
        try append(1, epoch: 3)
        #expect(throws: AppendError.self) { try append(1, epoch: 2) }
        #expect(replica.log.latestEpoch == LeaderEpoch(3) && replica.log.logEndOffset == Offset(1))
    }

    @Test(arguments: [1, 2] as [Int32]) func logAheadOfTheMetadataGoesOffline(leader: Int32) {
        #expect(replica.failIfInconsistent() == nil)
        replica.log.begin(epoch: LeaderEpoch(50))
        follow(epoch: 10, of: leader)
        #expect(replica.failIfInconsistent()?.violation.contains("epoch 50") == true)
        #expect(replica.currentEpoch == nil)
    }

    @Test func recordsAGapOnDiskBeforeItReportsProgress() throws {
        try append(1, epoch: 1, at: 5)
        #expect(replica.fetchPosition(durability: .replicated, ticket: ticket) == nil)
        #expect(replica.takeFlushRequest(durability: .replicated, mostBytes: .max) == .required)
        let flush = try #require(replica.beginFlush())
        #expect(try replica.completeFlush(flush.run(), durability: .replicated) == [ticket])
        try append(1, epoch: 1)
        #expect(replica.isSynced(durability: .replicated))
    }

    @Test func aLeaderCommitsNothingAfterAGapThatIsNotOnDisk() throws {
        try append(1, epoch: 1, at: 5)
        _ = replica.becomeLeader(epoch: LeaderEpoch(10), durability: .replicated)
        #expect(replica.highWatermark == .zero)
        let flush = try #require(replica.beginFlush())
        _ = try replica.completeFlush(flush.run(), durability: .replicated)
        #expect(replica.highWatermark == Offset(6))
    }

    /// The first batch starts below the log start offset, so the log is restarted, and the disk
    /// fails meanwhile.
    @Test func failedLogResetIsDiskFailure() throws {
        try replica.truncateFullyAndStart(at: Offset(5))
        files.fail(.init(operation: "create"))
        let error = #expect(throws: AppendError.self) { try append(3, epoch: 1, at: 4) }
        guard case .io(let cause) = error else {
            Issue.record("\(String(describing: error))")
            return
        }
        #expect(cause.operation == "create" && replica.log.failure == cause)
    }

    @Test func logWithoutEpochsTruncatesToLeaderOffset() throws {
        #expect(cut(epoch: 3, end: 5) == 0)
        try append(3, epoch: -1)
        #expect(cut(epoch: 3, end: 2) == 2)
        #expect(cut(epoch: 3, end: 5) == 3)
    }

    @Test func highWatermarkFollowsLeaderUpToLogEnd() throws {
        try append(3, epoch: 1)
        replica.awaitData(ticket: ticket)
        #expect(try replica.learn(highWatermark: Offset(5), logStartOffset: .zero) == [ticket])
        #expect(replica.highWatermark == Offset(3))
        // The high watermark never decreases.
        #expect(try replica.learn(highWatermark: Offset(1), logStartOffset: .zero).isEmpty)
        #expect(replica.highWatermark == Offset(3))
        #expect(try replica.learn(highWatermark: Offset(3), logStartOffset: Offset(2)).isEmpty)
        #expect(replica.log.logStartOffset == Offset(2))
    }

    @Test func skipsBatchesOfLaterEpoch() throws {
        let bytes =
            try batch(2, at: 0, epoch: 9) + batch(2, at: 2, epoch: 10)
            + batch(2, at: 4, epoch: 9)
        try replica.appendAsFollower(bytes.span.bytes, epoch: LeaderEpoch(9))
        #expect(replica.log.logEndOffset == Offset(2))
    }

    @Test func splitsAppendLargerThanSegment() throws {
        let first = try batch(2, at: 0, epoch: 1)
        replica.log.config.segmentBytes = first.count + 10
        let bytes = try first + batch(2, at: 2, epoch: 1)
        try replica.appendAsFollower(bytes.span.bytes, epoch: LeaderEpoch(9))
        #expect(replica.log.logEndOffset == Offset(2))
        try append(2, epoch: 1)
        #expect(replica.log.logEndOffset == Offset(4))
    }

    @Test func emptyLogMayStartInsideBatch() throws {
        try replica.truncateFullyAndStart(at: Offset(102))
        try append(5, epoch: 3, at: 100)
        #expect(replica.log.logStartOffset == Offset(100))
        #expect(replica.log.logEndOffset == Offset(105))
        _ = try replica.learn(highWatermark: Offset(105), logStartOffset: Offset(102))
        #expect(replica.log.logStartOffset == Offset(102))
    }

    @Test func onlyEpochChangeWakesWaiters() throws {
        replica.awaitData(ticket: ticket)
        #expect(follow(epoch: 9).isEmpty)
        #expect(follow(epoch: 10) == [ticket])
    }

    // MARK: KIP-101 and KIP-279

    @Test func kip101TruncatesToLeaderEpochEnd() throws {
        try append(10, epoch: 1)
        try append(5, epoch: 2)
        // The leader never had epoch 2; its epoch 1 ended at 8.
        #expect(cut(epoch: 1, end: 8) == 8)
        // The leader has more records of epoch 1 than this log.
        #expect(cut(epoch: 1, end: 30) == 10)
    }

    @Test func kip279TruncatesToLastCommonEpoch() throws {
        try append(10, epoch: 1)
        try append(5, epoch: 3)
        // The leader reports epoch 2, which this log never had, so nothing after epoch 1 is shared.
        #expect(cut(epoch: 2, end: 20) == 10)
        #expect(cut(epoch: 1, end: 20) == 10)
    }

    @Test func epochBeforeLocalLogTruncatesToLeaderEndOffset() throws {
        try replica.truncateFullyAndStart(at: Offset(50))
        try append(10, epoch: 5)
        #expect(cut(epoch: 2, end: 55) == 50)
    }

    @Test func unknownEndOffsetTruncatesToHighWatermark() throws {
        try append(10, epoch: 1)
        _ = try replica.learn(highWatermark: Offset(4), logStartOffset: .zero)
        #expect(cut(epoch: -1, end: -1) == 4)
    }

    @Test func truncationLowersHighWatermark() throws {
        try append(4, epoch: 1)
        try append(4, epoch: 1)
        _ = try replica.learn(highWatermark: Offset(8), logStartOffset: .zero)
        #expect(try !replica.prepareTruncation(to: Offset(4)))
        var planned = try #require(try replica.planSetAside(from: Offset(4)))
        try planned.copy()
        #expect(try replica.truncate(planned)?.highWatermark == Offset(8))
        #expect(replica.log.logEndOffset == Offset(4))
        #expect(replica.highWatermark == Offset(4))
    }

    @Test func truncationInvalidatesFlushInProgress() throws {
        try append(4, epoch: 1)
        let flush = try #require(replica.beginFlush())
        #expect(try !replica.prepareTruncation(to: .zero))
        _ = try replica.completeFlush(flush.run(), durability: .flushed)
        #expect(replica.log.flushedOffset == .zero)
        try replica.log.flush()
        #expect(try replica.prepareTruncation(to: Offset(2)))
        #expect(replica.log.flushedOffset == .zero, "the whole batch is truncated")
    }

    @Test func dropsEmptyEpochWithoutTruncation() throws {
        try append(4, epoch: 1)
        // This replica led epoch 10 without appending any records.
        _ = replica.adopt(
            PartitionAssignment(
                leader: BrokerID(1), leaderEpoch: LeaderEpoch(10), partitionEpoch: 10,
                replicas: [BrokerID(1), BrokerID(2)], isr: [BrokerID(1), BrokerID(2)]),
            as: BrokerID(1), durability: .flushed)
        #expect(replica.log.latestEpoch == LeaderEpoch(10))
        follow(epoch: 11)
        try replica.truncate(to: cutOffset(epoch: 1, end: 4))
        #expect(replica.log.latestEpoch == LeaderEpoch(1))
        #expect(replica.log.logEndOffset == Offset(4))
    }

    private func cutOffset(epoch: Int32, end: Int64) -> Offset {
        Offset(cut(epoch: epoch, end: end))
    }
}
