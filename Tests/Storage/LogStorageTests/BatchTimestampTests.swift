import KafkaProtocol
import KafkaWire
import Testing

@testable import KafkaRecords
@testable import LogStorage

/// Tests how the leader handles the maximum timestamp that a client writes in a batch header.
@Suite struct BatchTimestampTests {
    private static let hour: Int64 = 3_600_000
    private static let now: Int64 = 1_700_000_000_000
    /// Unordered record timestamps, with the largest in the middle.
    private static let times = [now - 2 * hour, now - 10, now - hour]

    private func log(_ change: (inout LogConfig) -> Void = { _ in }) throws -> PartitionLog {
        var config = TestLog.config
        config.segmentBytes = 1 << 20
        config.timestampAfterMaxMs = LogConfig().timestampAfterMaxMs
        change(&config)
        return try TestLog.open(try TestLog.fileSystem(), config, now: Self.now)
    }

    /// Returns a batch whose header claims `claim` as its maximum timestamp.
    private func claiming(
        _ claim: Int64?, _ times: [Int64] = times, _ compression: CompressionType = .none,
        value: String = "v", by producer: TestProducer = .none
    ) throws -> [UInt8] {
        var bytes = try testBatch(
            times.map { TestRecord("k", value, at: $0) }, by: producer, compression: compression)
        guard let claim else { return bytes }
        var span = bytes.mutableSpan
        // Bytes have no padding.
        var raw = unsafe span.mutableBytes
        RecordBatchHeader.setMaxTimestamp(claim, type: .createTime, in: &raw)
        return bytes
    }

    private static let claims: [Int64] = [
        -1, .min, 0, 1, times[0], times[2], now, now + 2 * hour, .max,
    ]

    @Test(arguments: CompressionType.allCases)
    func correctsMaxTimestampInHeader(
        _ compression: CompressionType
    ) throws {
        for claim in Self.claims {
            let log = try log()
            try log.append(try claiming(claim, Self.times, compression), now: Self.now)
            let stored = try #require(try log.batches().first)
            #expect(stored.header.maxTimestamp == Self.now - 10, "\(claim)")
            // Bytes have no padding.
            try unsafe RecordBatchHeader.verifyCRC(stored.bytes.span.bytes, header: stored.header)
            #expect(try log.allRecords().map(\.timestamp) == Self.times)
            let found = try log.offset(forTimestamp: Self.now - 20, upTo: Offset(3))
            #expect(found?.offset == Offset(1))
            #expect(try log.maxTimestampOffset()?.offset == Offset(1))
        }
    }

    @Test func retentionKeepsSegmentWithRecentRecords() throws {
        let log = try log { $0.retentionMs = Self.hour }
        try log.append(try claiming(nil, [Self.now - 2 * Self.hour]), now: Self.now)
        for _ in 0..<3 { try log.append(try claiming(-1, [Self.now]), now: Self.now) }
        let plan = try log.retentionPlan(now: Self.now + Self.hour, highWatermark: Offset(4))
        #expect(plan.count == 0)
        let later = try log.retentionPlan(now: Self.now + Self.hour + 1, highWatermark: Offset(4))
        #expect(later.reasons == [.time])
    }

    @Test func logAppendTimeReplacesTimestamps() throws {
        let log = try log { $0.timestampType = .logAppendTime }
        for compression in CompressionType.allCases {
            try log.append(try claiming(-1, Self.times, compression), now: Self.now)
        }
        #expect(try log.allRecords().allSatisfy { $0.timestamp == Self.now })
    }

    // MARK: Bounds

    private func refused(_ batch: [UInt8], by log: PartitionLog) throws -> [Int]? {
        do {
            try log.append(batch, now: Self.now)
            return nil
        } catch AppendError.invalidRecords(.invalidTimestamp, let records) {
            return records.map(\.index)
        }
    }

    @Test(arguments: CompressionType.allCases)
    func rejectsFutureRecordRegardlessOfHeader(_ compression: CompressionType) throws {
        let log = try log()
        let last = Self.now + Self.hour
        for claim in [nil, -1, Self.now] as [Int64?] {
            let early = try claiming(claim, [Self.now, last], compression)
            let late = try claiming(claim, [Self.now, last + 1, last], compression)
            #expect(try refused(early, by: log) == nil)
            #expect(try refused(late, by: log) == [1])
        }
    }

    /// Explicitly configured bounds are checked for every record of every batch.
    @Test func configuredTimestampBoundAppliesToLargeBatches() throws {
        let value = String(repeating: "v", count: 10)
        let times = (0...2000 as ClosedRange<Int64>).map { Self.now - $0 * 7 % 2000 }
        let batch = try claiming(Self.now, times + [Self.now + 5000], .gzip, value: value)
        let early = try claiming(Self.now, times + [Self.now - 5000], .gzip, value: value)
        #expect(try refused(batch, by: try log { $0.timestampAfterMaxMs = 4999 }) == [2001])
        #expect(try refused(early, by: try log { $0.timestampBeforeMaxMs = 4999 }) == [2001])
        #expect(try refused(early, by: try log { $0.timestampBeforeMaxMs = 5000 }) == nil)
    }

    // MARK: Large batches

    @Test func correctsHeaderOfLargeRecentCompressedBatch() throws {
        var random = SplitMix64(seed: 1)
        let text = (0..<400).map { _ in String(random.next(), radix: 16) }.joined()
        let batch = try claiming(Self.now, [Self.now, Self.now + 1000], .lz4, value: text)
        let log = try log()
        try log.append(batch, now: Self.now)
        #expect(try log.batches().first?.header.maxTimestamp == Self.now + 1000)
    }

    @Test func validatesBatchThatDoesNotFitInMemory() throws {
        let log = try log { $0.maxDecompressedBatchBytes = 1000 }
        let batch = try claiming(-1, [5, 7], .zstd, value: String(repeating: "v", count: 1000))
        try log.append(batch, now: Self.now)
        #expect(try log.batches().first?.header.maxTimestamp == 7)
    }

    @Test func rejectsWrongRecordCount() throws {
        let log = try log()
        let batch = patched(
            try claiming(nil), at: BatchLayout.lastOffsetDelta, with: [0, 0, 0, 3])
        let wrong = patched(batch, at: BatchLayout.recordCount, with: [0, 0, 0, 4])
        #expect {
            try log.append(wrong, now: Self.now)
        } throws: {
            if case AppendError.kafka(.invalidRecord, _) = $0 { true } else { false }
        }
    }

    // MARK: Logs with batch headers that lack timestamps

    /// Returns a batch as a leader of an earlier release stored it.
    private func old(
        _ times: [Int64], at offset: Int64, by producer: TestProducer = .none
    ) throws -> [UInt8] {
        var bytes = try claiming(-1, times, by: producer)
        var span = bytes.mutableSpan
        // Bytes have no padding.
        var raw = unsafe span.mutableBytes
        RecordBatchHeader.setBaseOffset(Offset(offset), in: &raw)
        RecordBatchHeader.setPartitionLeaderEpoch(LeaderEpoch(1), in: &raw)
        return bytes
    }

    private func replicate(_ bytes: [UInt8], to log: PartitionLog) throws {
        // Bytes have no padding.
        _ = try unsafe log.appendReplicated(bytes.span.bytes)
    }

    /// - Parameter forgets: Whether the time index has no entries for such batches.
    @Test(arguments: [false, true]) func storedBatchesWithoutMaxTimestampDoNotExpireEarly(
        forgets: Bool
    ) throws {
        let files = try TestLog.fileSystem()
        var config = TestLog.config
        config.segmentBytes = 1 << 20
        config.retentionMs = Self.hour
        var log = try TestLog.open(files, config, now: Self.now)
        for index in 0..<20 as Range<Int64> {
            let time = Self.now + index * 10
            let producer = TestProducer(id: 7, sequence: Int32(index) * 2)
            try replicate(try old([time, time + 5], at: index * 2, by: producer), to: log)
        }
        if forgets {
            try log.close()
            try files.open(TestLog.path(0, .timeIndex), .readWrite).truncate(to: 0)
            log = try TestLog.open(files, config, clean: true, now: Self.now)
        }
        for (preferred, offset) in [(0, 0), (5, 1), (6, 2), (191, 39), (195, 39)]
            as [(Int64, Int64)]
        {
            let found = try log.offset(forTimestamp: Self.now + preferred, upTo: log.logEndOffset)
            #expect(found?.offset == Offset(offset), "\(preferred)")
        }
        #expect(try log.offset(forTimestamp: Self.now + 196, upTo: log.logEndOffset) == nil)
        #expect(try log.maxTimestampOffset()?.offset == Offset(39))
        let end = log.logEndOffset
        let plan = try log.retentionPlan(now: Self.now + 195 + Self.hour, highWatermark: end)
        #expect(plan.count == 0)
        log.expireProducers(now: Self.now + Self.hour)
        #expect(log.producer(ProducerID(7)) != nil)
    }

    @Test func segmentRollsOnTimeWithoutFirstMaxTimestamp() throws {
        let log = try log { $0.segmentMs = 1000 }
        try replicate(try old([Self.now], at: 0), to: log)
        try replicate(try old([Self.now + 1000], at: 1), to: log)
        #expect(log.segments.count == 1)
        try replicate(try old([Self.now + 1001], at: 2), to: log)
        #expect(log.segments.count == 2)
    }

    /// The age of records without timestamps is that of their file.
    @Test func segmentWithoutTimestampsUsesModificationTime() throws {
        let files = try TestLog.fileSystem()
        files.setTime(Self.now)
        var config = TestLog.config
        config.retentionMs = Self.hour
        let log = try TestLog.open(files, config, now: Self.now)
        try log.append(try testBatch([TestRecord("k", "v", at: -1)]), now: Self.now)
        files.setTime(Self.now + Self.hour)
        try log.append(
            try testBatch([TestRecord("k", "v", at: -1)]), now: Self.now + Self.hour)
        let end = Offset(2)
        #expect(
            try log.retentionPlan(now: Self.now + 2 * Self.hour, highWatermark: end).count == 0)
        #expect(
            try log.retentionPlan(now: Self.now + 2 * Self.hour + 1, highWatermark: end).count == 1)
    }

    /// Earlier releases copied a producer's timestamp into snapshots from headers that had none.
    @Test func producerWithoutTimestampSurvivesRestart() throws {
        let files = try TestLog.fileSystem()
        let log = try TestLog.open(files, now: -1)
        try log.append(
            try testBatch([TestRecord("k", "v", at: -1)], by: TestProducer(id: 7)), now: -1)
        #expect(log.producer(ProducerID(7))?.lastTimestamp == -1)
        try log.rollSegment(at: log.logEndOffset, now: -1)
        try log.flush()
        try TestLog.write(.recoveryPoint, log.logEndOffset, files)
        let next = try TestLog.open(files, clean: true, now: Self.now)
        #expect(next.producer(ProducerID(7))?.lastTimestamp == Self.now)
    }

    /// A producer that writes old records is not idle, so its retries are still deduplicated.
    @Test func producerOfOldRecordsDoesNotExpire() throws {
        let log = try log()
        let batch = try claiming(nil, [5], by: TestProducer(id: 7))
        try log.append(batch, now: Self.now)
        log.expireProducers(now: Self.now + Self.hour)
        #expect(try log.append(batch, now: Self.now + Self.hour).isDuplicate)
        log.expireProducers(now: Self.now + LogConfig().producerIDExpirationMs)
        #expect(log.producer(ProducerID(7)) == nil)
    }
}
