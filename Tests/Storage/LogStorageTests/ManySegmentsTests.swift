import KafkaWire
import Testing

@testable import LogStorage

/// Tests that lookups do not visit every segment, and find the same results as a full scan.
@Suite struct ManySegmentsTests {
    private static let count = 200

    /// Returns a reopened log with one record in each segment, at 1000 ms plus its offset.
    private func restartedLog() throws -> PartitionLog {
        let files = try TestLog.fileSystem()
        var config = TestLog.config
        config.segmentBytes = try testBatch([.init("k", "v")]).count
        let log = try TestLog.open(files, config)
        for number in 0..<Int64(Self.count) {
            try log.append(try testBatch([.init("k", "v", at: 1000 + number)]))
        }
        try log.close()
        return try TestLog.open(files, config, clean: true)
    }

    @Test func committedReadVisitsNoSegmentWithoutAborts() throws {
        let log = try restartedLog()
        let read = try log.read(
            from: .zero, maxBytes: 1, upTo: log.logEndOffset, atLeastOneBatch: true,
            listingAborted: true)
        #expect(log.segmentCount == Self.count && read.aborted.isEmpty)
        #expect(log.segments.dropLast().count { $0.aborted != nil } == 0)
    }

    @Test func interruptedLookupContinuesWhereItStopped() throws {
        let log = try restartedLog()
        let last = Int64(Self.count - 1)
        var visits = 0
        var found: TimestampedOffset?
        for _ in 0..<4 * Self.count where found == nil {
            let start = log.access.timestamps.firstCandidate(for: 1000 + last)
            let result = try log.withoutWaiting { () throws(LogError) in
                try log.offset(forTimestamp: 1000 + last, upTo: log.logEndOffset)
            }
            let passed = log.access.timestamps.firstCandidate(for: 1000 + last) - start
            #expect(passed <= ReadAccess.maxSurveys + 1)
            visits += passed
            switch result {
            case .success(let record): found = record
            case .failure(let cold): try cold.slice.prefetch()
            }
        }
        #expect(found?.offset == Offset(last) && visits == Self.count - 1)
        #expect(log.access.timestamps.firstCandidate(for: 1150) == 150)
    }

    @Test(arguments: UInt64(1)...4) func lookupsAgreeWithScan(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        func draw(_ limit: Int64) -> Int64 { Int64.random(in: 0..<limit, using: &random) }
        let files = try TestLog.fileSystem()
        var log = try TestLog.open(files)
        for step in Int64(0)..<200 {
            let time = 1000 + step + draw(40)
            switch draw(30) {
            case 0: try log.truncate(to: max(log.logStartOffset, log.logEndOffset - draw(12)))
            case 1:
                try log.deleteRecords(before: min(log.logEndOffset, log.logStartOffset + draw(9)))
                _ = try log.applyRetention(now: 1000, highWatermark: log.logEndOffset)
            case 2:
                try log.close()
                log = try TestLog.open(files, clean: true)
            case 3, 4:
                let producer = TestProducer(id: step, isTransactional: true)
                try log.append(try testBatch([.init("k", "v", at: time)], by: producer))
                try log.append(
                    try testMarker(commit: false, of: producer, at: time), origin: .coordinator)
            default: try log.append(try testBatch([.init("k", "v", at: time)]))
            }
            try compare(log, at: 1000 + draw(step + 50))
        }
    }

    private func compare(_ log: PartitionLog, at time: Int64) throws {
        let end = log.logEndOffset
        let headers = try log.batches().map(\.header)
        let found = try log.offset(forTimestamp: time, upTo: end)
        #expect(found?.offset == headers.first { $0.maxTimestamp >= time }?.baseOffset)
        if let largest = try log.maxTimestampOffset() {
            #expect(largest.timestamp == headers.map(\.maxTimestamp).max())
            let first = headers.first { $0.maxTimestamp == largest.timestamp }
            #expect(largest.offset == first?.baseOffset)
        }
        let aborted = try log.abortedTransactions(from: log.logStartOffset, upTo: end)
        let markers = headers.filter(\.isControl).map(\.baseOffset)
        #expect(aborted.map(\.lastOffset) == markers)
        #expect(log.sizeInBytes == log.segments.map(\.size).reduce(0, +))
    }
}
