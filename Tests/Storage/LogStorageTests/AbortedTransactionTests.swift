import KafkaWire
import Testing

@testable import LogStorage

/// Tests which aborted transactions are reported to a `read_committed` consumer.
@Suite struct AbortedTransactionTests {
    private struct Aborted: Hashable {
        var producer: Int64
        var first: Offset
        var last: Offset
    }

    /// Appends transactions of several producers, interleaved according to `seed`. Returns the
    /// aborted ones.
    private func fill(_ log: PartitionLog, seed: UInt64) throws -> [Aborted] {
        var random = SplitMix64(seed: seed)
        var sequences: [Int64: Int32] = [:]
        var begun: [Int64: Offset] = [:]
        var aborted: [Aborted] = []
        for _ in 0..<60 {
            let id = Int64.random(in: 7...10, using: &random)
            let sequence = sequences[id, default: 0]
            let writer = TestProducer(id: id, sequence: sequence, isTransactional: true)
            guard let first = begun[id], Bool.random(using: &random) else {
                let offset = try log.append(try testBatch([TestRecord("k", "v")], by: writer))
                    .baseOffset
                sequences[id] = sequence + 1
                begun[id] = begun[id] ?? offset
                continue
            }
            let commits = Int.random(in: 0..<3, using: &random) == 0
            let marker = try testMarker(commit: commits, of: writer)
            let last = try log.append(marker, origin: .coordinator).baseOffset
            if !commits { aborted.append(Aborted(producer: id, first: first, last: last)) }
            begun[id] = nil
        }
        return aborted
    }

    private func expect(_ all: [Aborted], in log: PartitionLog) throws {
        let end = log.logEndOffset.rawValue
        for from in 0..<end {
            for upTo in (from + 1)...end {
                let found = try log.abortedTransactions(from: Offset(from), upTo: Offset(upTo))
                let wanted = all.filter { $0.last.rawValue >= from && $0.first.rawValue < upTo }
                let told = found.map {
                    Aborted(
                        producer: $0.producerID.rawValue, first: $0.firstOffset,
                        last: $0.lastOffset)
                }
                // Every transaction that overlaps the read range must be reported; extra ones are
                // harmless.
                #expect(Set(told).isSuperset(of: wanted), "from \(from) to \(upTo)")
                #expect(Set(told).isSubset(of: all))
            }
        }
    }

    @Test(arguments: [0..<2, 1000..<1010, 1998..<2000, 0..<2000] as [Range<Int64>])
    func findsAbortedTransactionsWithFewReads(offsets: Range<Int64>) throws {
        let files = try TestLog.fileSystem()
        var config = TestLog.config
        config.segmentBytes = 1 << 20
        let log = try TestLog.open(files, config)
        for number in Int32(0)..<1000 {
            let writer = TestProducer(id: 7, sequence: number, isTransactional: true)
            try log.append(try testBatch([TestRecord("k", "v")], by: writer))
            try log.append(try testMarker(commit: false, of: writer), origin: .coordinator)
        }
        try log.flush()
        files.dropCaches()
        let found = try log.abortedTransactions(
            from: Offset(offsets.lowerBound), upTo: Offset(offsets.upperBound))
        #expect(found.map(\.firstOffset.rawValue) == offsets.filter { $0.isMultiple(of: 2) })
        #expect(files.readsFromDisk < 20)
    }

    @Test func truncatedIndexKeepsCompleteEntries() throws {
        let files = try TestLog.fileSystem()
        let log = try TestLog.open(files)
        let all = try fill(log, seed: 1)
        try log.close()
        for name in try files.list(TestLog.directory) where name.hasSuffix(".txnindex") {
            let file = try files.open(TestLog.directory + "/" + name, .readWrite)
            let stray: [UInt8] = [0, 0, 0]
            // Bytes have no padding.
            try unsafe file.write(stray.span.bytes, at: file.size)
        }
        try expect(all, in: try TestLog.open(files, clean: true))
    }

    /// A follower or a future replica receives many batches at once, with some transactions that
    /// complete within them and others that stay open.
    @Test(arguments: UInt64(1)...8)
    func followerReportsAbortsReplicatedInOneAppend(seed: UInt64) throws {
        let leader = try TestLog.open(try TestLog.fileSystem())
        let all = try fill(leader, seed: seed)
        try #require(all.count > 5)
        try expect(all, in: leader)
        let follower = try TestLog.open(try TestLog.fileSystem())
        while follower.logEndOffset < leader.logEndOffset {
            let read = try leader.read(
                from: follower.logEndOffset, maxBytes: 1 << 20, upTo: leader.logEndOffset,
                atLeastOneBatch: true)
            let bytes = try #require(read.slice).bytes()
            // Bytes have no padding.
            _ = try unsafe follower.appendReplicated(bytes.span.bytes)
        }
        try expect(all, in: follower)
    }
}
