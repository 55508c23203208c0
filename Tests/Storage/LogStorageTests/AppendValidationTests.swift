import KafkaProtocol
import KafkaWire
import Testing

@testable import KafkaRecords
@testable import LogStorage

/// Returns `batch` with `replacement` written at `position` and the checksum updated.
func patched(_ batch: [UInt8], at position: Int, with replacement: [UInt8]) -> [UInt8] {
    var bytes = batch
    bytes.replaceSubrange(position..<position + replacement.count, with: replacement)
    var span = bytes.mutableSpan
    // Bytes have no padding.
    var raw = unsafe span.mutableBytes
    RecordBatchHeader.updateCRC(in: &raw, at: 0)
    return bytes
}

/// Returns a control batch with an arbitrary record instead of a valid transaction marker.
func controlBatch(key: [UInt8], value: [UInt8], at offset: Int64 = 0) throws -> [UInt8] {
    var options = RecordBatchBuilder.Options(TestProducer(id: 7, isTransactional: true))
    options.baseOffset = Offset(offset)
    options.baseSequence = RecordBatchHeader.noSequence
    options.isControl = true
    var builder = RecordBatchBuilder(options)
    builder.append(timestamp: 1000, key: key, value: value)
    return try builder.finish()
}

/// Tests that a rejected batch yields the right error and leaves the log unchanged.
@Suite struct AppendValidationTests {
    private func refusal(of body: () throws -> Void) throws -> KafkaError? {
        do {
            try body()
            return nil
        } catch AppendError.kafka(let error, _) {
            return error
        }
    }

    private func log(_ change: (inout LogConfig) -> Void = { _ in }) throws -> PartitionLog {
        var config = TestLog.config
        change(&config)
        return try TestLog.open(try TestLog.fileSystem(), config)
    }

    private func data(
        _ producer: TestProducer = .none, value: String = "v"
    ) throws -> [UInt8] {
        try testBatch([TestRecord("k", value)], by: producer)
    }

    enum Flaw: CaseIterable {
        case oldFormat, recordCount, baseOffset, control, sequence, checksum

        var error: KafkaError { self == .checksum ? .corruptMessage : .invalidRecord }

        func batch() throws -> [UInt8] {
            switch self {
            case .oldFormat:
                // Format 1: offset, size, checksum, magic, attributes, time, null key and value.
                let head: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 22, 0, 0, 0, 0, 1, 0]
                return head + [UInt8](repeating: 0, count: 8) + [UInt8](repeating: 255, count: 8)
            case .recordCount:
                return patched(
                    try testBatch([TestRecord("k", "v")]), at: BatchLayout.lastOffsetDelta,
                    with: [0, 0, 0, 5])
            case .baseOffset:
                var builder = RecordBatchBuilder(.init(baseOffset: Offset(3)))
                builder.append(timestamp: 1000, key: nil, value: [1])
                return try builder.finish()
            case .control: return try testMarker(commit: true, of: TestProducer(id: 7))
            case .sequence:
                return try testBatch(
                    [TestRecord("k", "v")], by: TestProducer(id: 7, sequence: -1))
            case .checksum:
                var bytes = try testBatch([TestRecord("k", "v")])
                bytes[bytes.count - 1] ^= 1
                return bytes
            }
        }
    }

    @Test(arguments: Flaw.allCases) func rejectsInvalidClientBatch(_ flaw: Flaw) throws {
        let log = try log()
        let batch = try flaw.batch()
        #expect(try refusal { try log.append(batch) } == flaw.error)
        #expect(log.logEndOffset == .zero && log.failure == nil)
        #expect(try log.append(try data()).baseOffset == .zero)
    }

    // MARK: Timestamps

    private func claiming(_ timestamp: Int64, type: TimestampType = .createTime) throws -> [UInt8] {
        var bytes = try data()
        var span = bytes.mutableSpan
        // Bytes have no padding.
        var raw = unsafe span.mutableBytes
        RecordBatchHeader.setMaxTimestamp(timestamp, type: type, in: &raw)
        return bytes
    }

    @Test func rejectsLogAppendTimeFromProducer() throws {
        let log = try log { $0.timestampType = .logAppendTime }
        let batch = try claiming(1000, type: .logAppendTime)
        #expect(try refusal { try log.append(batch) } == .invalidTimestamp)
        #expect(log.logEndOffset == .zero)
    }

    @Test func maxTimestampComesFromValidatedRecords() throws {
        let log = try log { $0.compact = true }
        try log.append(try claiming(5000))
        let stored = try #require(try log.batches().first)
        #expect(stored.header.maxTimestamp == 1000)
        // Bytes have no padding.
        try unsafe RecordBatchHeader.verifyCRC(stored.bytes.span.bytes, header: stored.header)
    }

    // MARK: Producers

    @Test func rejectsDuplicateBatchAmongNewOnes() throws {
        let log = try log()
        let first = try data(TestProducer(id: 7))
        let second = try data(TestProducer(id: 7, sequence: 1))
        try log.append(first)
        #expect(try refusal { try log.append(second + first) } == .duplicateSequenceNumber)
        #expect(log.logEndOffset == Offset(1))
        #expect(try log.append(first).isDuplicate)
        #expect(try log.append(second).baseOffset == Offset(1))
    }

    @Test func rejectsNonTransactionalWriteDuringTransaction() throws {
        let log = try log()
        try log.append(try data(TestProducer(id: 7, isTransactional: true)))
        let outside = try data(TestProducer(id: 7, sequence: 1))
        #expect(try refusal { try log.append(outside) } == .invalidTxnState)
        #expect(log.logEndOffset == Offset(1))
    }

    @Test func markerWithStaleEpochChangesNothing() throws {
        let log = try log()
        try log.append(try data(TestProducer(id: 7, epoch: 3, isTransactional: true)))
        let late = try testMarker(commit: true, of: TestProducer(id: 7, epoch: 2))
        let refused = try refusal { try log.append(late, origin: .coordinator) }
        #expect(refused == .invalidProducerEpoch)
        #expect(log.producer(ProducerID(7))?.currentTxnFirstOffset == .zero)
    }

    @Test func rejectsTruncatedMarker() throws {
        let log = try log()
        try log.append(try data(TestProducer(id: 7, isTransactional: true)))
        let marker = try controlBatch(key: ControlRecordType.commit.key, value: [0, 0])
        let refused = try refusal { try log.append(marker, origin: .coordinator) }
        #expect(refused == .corruptMessage)
        #expect(log.logEndOffset == Offset(1))
    }

    // MARK: Limits

    @Test func oneAppendMustFitInOneSegment() throws {
        let log = try log()
        let batch = try data(value: String(repeating: "v", count: 100))
        let most = TestLog.config.segmentBytes / batch.count
        let tooMany = Array(repeatElement(batch, count: most + 1).joined())
        #expect(try refusal { try log.append(tooMany) } == .recordListTooLarge)
        #expect(log.logEndOffset == .zero)
        try log.append(Array(repeatElement(batch, count: most).joined()))
        #expect(log.logEndOffset == Offset(Int64(most)))
    }

    /// A wrong checkpoint or file name can put a log there. A further batch would be unreadable.
    @Test func appendsEndAtTheLargestBaseOffset() throws {
        let log = try log()
        let largest = Offset(.max) - Int64(Int32.max) - 2
        try log.truncateFullyAndStart(at: largest)
        try log.append(try data())
        #expect(try refusal { try log.append(try data()) } == .unknownServerError)
        #expect(try log.batches().count == 1 && log.logEndOffset == largest + 1)
        try log.truncateFullyAndStart(at: Offset(.max))
        #expect(try refusal { try log.append(try data()) } == .unknownServerError)
    }

    /// Otherwise a coordinator that could not write would fail permanently, and a follower would
    /// never catch up after the topic's segment size was reduced.
    @Test func replicatedDataMayExceedSegmentSize() throws {
        let size = TestLog.config.segmentBytes
        let large = try data(value: String(repeating: "v", count: size))
        let files = try TestLog.fileSystem()
        let log = try TestLog.open(files)
        #expect(try refusal { try log.append(large) } == .recordListTooLarge)
        for batch in [try data(), large, large, try data()] {
            try log.append(batch, origin: .coordinator)
        }
        #expect(log.segments.map { $0.size > size } == [false, true, true, false])
        #expect(try TestLog.open(files.afterKill()).logEndOffset == Offset(4))
        let follower = try self.log()
        for batch in try log.batches() { try replicate(batch.bytes, to: follower) }
        #expect(try follower.batches().map(\.bytes) == log.batches().map(\.bytes))
        #expect(follower.segments.count == 4)
    }

    private func replicate(_ bytes: [UInt8], to log: PartitionLog) throws {
        // Bytes have no padding.
        _ = try unsafe log.appendReplicated(bytes.span.bytes)
    }

    private func batch(at offset: Int64) throws -> [UInt8] {
        var options = RecordBatchBuilder.Options(baseOffset: Offset(offset))
        options.partitionLeaderEpoch = LeaderEpoch(1)
        var builder = RecordBatchBuilder(options)
        builder.append(timestamp: 1000, key: nil, value: [1])
        return try builder.finish()
    }

    @Test func segmentOffsetSpanFitsItsIndex() throws {
        let last = LogSegment.maxOffsetSpan
        for (end, segments) in [(last, 1), (last + 1, 2)] {
            let log = try log()
            try replicate(try batch(at: 0) + batch(at: end), to: log)
            #expect(log.logEndOffset == Offset(end + 1))
            #expect(log.segmentCount == segments)
        }
    }

    @Test func validatesReplicatedBatches() throws {
        let log = try log()
        var damaged = try batch(at: 0)
        damaged[damaged.count - 1] ^= 1
        #expect(try refusal { try replicate(damaged, to: log) } == .corruptMessage)
        #expect(log.logEndOffset == .zero)
    }
}
