import KafkaRecords
import KafkaWire
import Testing

@testable import LogStorage

/// Appends run on event loops, so they must not read from disk, even after a restart.
@Suite struct FirstAppendTests {
    enum Start: CaseIterable { case clean, crash, truncation, emptySegment }
    enum Writer: CaseIterable { case client, follower, coordinator }

    private static let producer = TestProducer(id: 7, isTransactional: true)

    private static var config: LogConfig {
        var config = TestLog.config
        config.segmentBytes = 1 << 20
        config.segmentMs = 10_000
        return config
    }

    /// Returns a reopened log of which nothing is in the page cache. Unless its active segment is
    /// empty, that segment has the timestamps from 1000 to at least 1005.
    private func reopened(after start: Start) throws -> (MemoryFileSystem, PartitionLog) {
        let written = try TestLog.fileSystem()
        let first = try TestLog.open(written, Self.config)
        try first.append(testBatch([TestRecord("k", "v")], by: Self.producer))
        for number in Int64(1)..<10 {
            try first.append(testBatch([TestRecord("k", "v", at: 1000 + number)]))
        }
        if start == .truncation || start == .emptySegment {
            try first.rollSegment(at: first.logEndOffset, now: 1000)
        }
        if start != .crash { try first.close() }
        let files = written.afterKill()
        let log = try TestLog.open(files, Self.config, clean: start != .crash)
        if start == .truncation { try log.truncate(to: Offset(6)) }
        log.closeIdleFiles()
        files.dropCaches()
        return (files, log)
    }

    private func append(as writer: Writer, to log: PartitionLog, at timestamp: Int64) throws {
        var batch = try testBatch([TestRecord("k", "v", at: timestamp)])
        switch writer {
        case .client: try log.append(batch)
        case .coordinator:
            let marker = try testMarker(commit: false, of: Self.producer, at: timestamp)
            try log.append(marker, origin: .coordinator)
        case .follower:
            var offset: [UInt8] = []
            offset.appendBigEndian(UInt64(log.logEndOffset.rawValue))
            batch.replaceSubrange(0..<8, with: offset)
            // Bytes have no padding.
            _ = try unsafe log.appendReplicated(batch.span.bytes)
        }
    }

    @Test(arguments: Start.allCases, Writer.allCases)
    func appendsReadNothing(start: Start, writer: Writer) throws {
        let (files, log) = try reopened(after: start)
        let end = log.logEndOffset
        // Old timestamps add no time index entry, so each append compares with the stored one.
        for timestamp: Int64 in [900, 900, 900, 2000, 2001] {
            try append(as: writer, to: log, at: timestamp)
        }
        #expect(files.readsFromDisk == 0)
        #expect(try log.allRecords().count == Int(end.rawValue) + 5)
    }

    @Test(arguments: [Start.clean, .crash, .truncation], [Int64(11_000), 11_001])
    func rollsByTheFirstTimestampWithoutReading(start: Start, timestamp: Int64) throws {
        let (files, log) = try reopened(after: start)
        try append(as: .client, to: log, at: timestamp)
        #expect(log.segmentCount == (timestamp == 11_000 ? 1 : 2))
        #expect(files.readsFromDisk == 0)
    }

    @Test(
        arguments: [(Start.clean, 1009), (.crash, 1009), (.truncation, 1005)] as [(Start, Int64)])
    func timeIndexContinuesAfterItsLastEntry(start: Start, largest: Int64) throws {
        let (_, log) = try reopened(after: start)
        for timestamp in [900, 900, largest + 1] { try append(as: .client, to: log, at: timestamp) }
        let index = try log.active.loadedIndexes().time
        let timestamps = try (0..<index.count).map { try index.timestamp($0) }
        #expect(timestamps == Array(1001...largest + 1))
    }
}
