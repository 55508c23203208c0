import KafkaRecords
import KafkaWire
import LogStorage
import Testing

@testable import RemoteLog

/// Compares reads of the store with reads of the log that it was copied from.
@Suite struct RemoteReaderTests {
    /// Returns a partition with random sizes, timestamps, gaps and transactions, which all end.
    private func randomPartition(_ random: inout SplitMix64) throws -> CachedPartition {
        let partition = try CachedPartition(
            capacity: [32 << 10, 512 << 10, 8 << 20][.random(in: 0..<3, using: &random)],
            segmentBytes: .random(in: 4000...60_000, using: &random),
            indexIntervalBytes: [1, 700, 1 << 20][.random(in: 0..<3, using: &random)])
        var open: [Int64] = []
        for step in 0..<Int64(250) {
            let producer = Int64.random(in: 0..<8, using: &random)
            if open.contains(producer), Int.random(in: 0..<4, using: &random) == 0 {
                try partition.endTransaction(of: producer, commits: .random(using: &random))
                open.removeAll { $0 == producer }
                continue
            }
            let timestamps = (0..<Int.random(in: 1...3, using: &random)).map { _ in
                1000 + step + .random(in: 0..<40, using: &random)
            }
            try partition.append(
                size: .random(in: 0..<600, using: &random), timestamps: timestamps,
                skipping: max(0, .random(in: -9..<4, using: &random)),
                producer: producer < 3 ? producer : nil)
            if producer < 3, !open.contains(producer) { open.append(producer) }
        }
        for producer in open { try partition.endTransaction(of: producer, commits: false) }
        try partition.upload()
        return partition
    }

    /// Covers KAFKA-15388 (gaps) and KAFKA-17801 (late abort markers).
    @Test(arguments: 1...12 as ClosedRange<UInt64>)
    func returnsTheSameBatchesAndAbortsAsTheLog(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let partition = try randomPartition(&random)
        if seed % 3 == 0 { try partition.compress(chunk: Int(seed * seed) * 100) }
        let last = partition.catalog.endOffset.rawValue
        var offset = Offset.zero
        for _ in 0..<120 {
            if offset.rawValue >= last || Int.random(in: 0..<4, using: &random) == 0 {
                offset = Offset(.random(in: 0..<last, using: &random))
            }
            let records = try partition.read(offset, listsAborted: true)
            let block = try #require(records.block)
            #expect(records.offsets.contains(offset))
            let end = min(records.offsets.upperBound, offset + .random(in: 1...90, using: &random))
            let maxBytes = Int.random(in: 0..<12_000, using: &random)
            let atLeastOne = seed % 2 == 0
            let found = try block.read(
                from: offset, maxBytes: maxBytes, upTo: end, atLeastOneBatch: atLeastOne,
                cachedOnly: true)
            let expected = try partition.log.read(
                from: offset, maxBytes: maxBytes, upTo: end, atLeastOneBatch: atLeastOne)
            #expect(try found.slice?.bytes() == expected.slice?.bytes(), "offset \(offset)")
            if block.hasTransactions {
                let aborted = try partition.log.abortedTransactions(
                    from: records.offsets.lowerBound, upTo: records.offsets.upperBound)
                #expect(records.aborted == aborted)
            }
            offset = found.nextOffset
        }
    }

    @Test(arguments: 21...26 as ClosedRange<UInt64>)
    func findsTheSameTimestampsAsTheLog(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let partition = try randomPartition(&random)
        if seed % 3 == 0 { try partition.compress(chunk: 3000) }
        let log = partition.log
        #expect(try partition.find(-1, largest: true) == log.maxTimestampOffset())
        try log.deleteRecords(before: Offset(.random(in: 0..<200, using: &random)))
        for _ in 0..<25 {
            let timestamp = Int64.random(in: 990..<1310, using: &random)
            let expected = try log.offset(forTimestamp: timestamp, upTo: log.logEndOffset)
            #expect(try partition.find(timestamp, from: log.logStartOffset) == expected)
        }
    }

    @Test func theLargestTimestampIgnoresRecordsThatAreNotInUse() throws {
        let partition = try CachedPartition()
        for timestamps: [Int64] in [[9000, 20, 70], [70, 30], [8000]] {
            try partition.append(timestamps: timestamps)
        }
        try partition.upload()
        try partition.append(timestamps: [70])
        try partition.upload()
        partition.segments[0].used = Offset(0)..<Offset(5)
        let found = try partition.find(-1, largest: true, from: Offset(1))
        #expect(found?.offset == Offset(2) && found?.timestamp == 70)
        #expect(try partition.find(71, largest: true, from: Offset(1)) == nil)
    }

    /// KAFKA-15388
    @Test func continuesAfterAGapAtTheEndOfASegment() throws {
        let partition = try CachedPartition()
        try partition.fill(2)
        try partition.append(skipping: 8)
        try partition.upload()
        var segments = partition.segments
        segments[0].offsets = Offset(0)..<Offset(10)
        segments[0].used = segments[0].offsets
        segments[1].used = Offset(10)..<Offset(20)
        segments[1].offsets = segments[1].offsets.lowerBound..<Offset(20)
        partition.segments = segments
        #expect(try partition.read(Offset(5)).block?.firstOffset == Offset(10))
        let rest = try partition.read(Offset(12))
        #expect(rest.block == nil && rest.localOffset == Offset(20))
    }

    /// KAFKA-15241: the cut suffix has another lineage, in which the transaction was aborted.
    @Test func ignoresBatchesAndAbortsAfterTheUsedOffsets() throws {
        let partition = try CachedPartition()
        try partition.append(producer: 1)
        try partition.append()
        try partition.endTransaction(of: 1, commits: false)
        try partition.upload()
        #expect(try partition.read(.zero, listsAborted: true).aborted?.count == 1)
        partition.segments[0].used = Offset(0)..<Offset(2)
        let records = try partition.read(.zero, listsAborted: true)
        #expect(try records.block?.readAll(from: .zero).nextOffset == Offset(2))
        #expect(records.aborted == [] && records.localOffset == Offset(2))
    }

    /// KAFKA-16780
    @Test func downloadsNoIndexForRecordsWithoutTransactions() throws {
        let partition = try CachedPartition()
        try partition.fill(2)
        try partition.append(producer: 1)
        try partition.endTransaction(of: 1, commits: false)
        try partition.upload()
        let records = try partition.read(.zero, listsAborted: true)
        #expect(records.aborted == [] && records.localOffset == nil)
        #expect(partition.requestCount == 1)
    }

    @Test func clearsTheEpochsOfAnotherClustersBatches() throws {
        let partition = try CachedPartition(capacity: 1 << 30, segmentBytes: 1 << 20)
        try partition.fill(300)
        for (role, epoch) in [(StoreRole.source, Int32(0)), (.own, 7)] {
            partition.role = role
            let block = try #require(try partition.read(.zero).block)
            var epochs: [LeaderEpoch] = []
            var batches = BatchBuffer(block.file, size: block.size)
            var position = 0
            while position < block.size {
                let header = try batches.verifiedHeader(at: position)
                epochs.append(header.partitionLeaderEpoch)
                position += header.sizeInBytes
            }
            #expect(epochs == Array(repeating: LeaderEpoch(epoch), count: 300))
        }
    }

    // MARK: Damage

    @Test func aCorruptBatchFailsOnlyItsOwnReads() throws {
        let partition = try CachedPartition(capacity: 1 << 30)
        try partition.fill(20)
        let segment = partition.segments[0]
        let intact = partition.store.objects[segment.logKey]
        partition.store.objects[segment.logKey]?[segment.size / 2 + 100] ^= 1
        #expect(try partition.read(.zero).offsets == Offset(0)..<Offset(10))
        let error = partition.failure(at: Offset(10))
        #expect(error?.kind == .corrupt && error?.description.contains(segment.logKey) == true)
        #expect(try partition.read(Offset(12)).offsets.contains(Offset(12)))
        partition.store.objects[segment.logKey] = intact
        partition.run(ms: CacheSettings.failureMs)
        #expect(try partition.read(Offset(10)).offsets.contains(Offset(10)))
    }

    @Test func rejectsABaseOffsetThatTheChecksumDoesNotCover() throws {
        let partition = try CachedPartition()
        try partition.fill(2)
        partition.store.objects[partition.segments[0].logKey]?[6] = 1
        #expect(partition.failure(at: .zero)?.kind == .corrupt)
    }

    /// The damaged offset is within the segment, so only its neighbour reveals it.
    @Test(arguments: [(UInt8(15), Int64(10)), (5, 9)])
    func aDamagedBaseOffsetNeverSkipsRecords(damaged: UInt8, end: Int64) throws {
        let partition = try CachedPartition(capacity: 1 << 30)
        try partition.fill(20)
        let segment = partition.segments[0]
        partition.store.objects[segment.logKey]?[segment.size / 2 + 7] = damaged
        #expect(try partition.read(.zero).offsets == Offset(0)..<Offset(end))
        #expect(partition.failure(at: Offset(end))?.kind == .corrupt)
    }

    /// Each batch in turn gets a wrong base offset, so some are the first or last of a block. A
    /// read may fail, but otherwise starts with the batch of its offset.
    @Test(arguments: [-1, 1, 3])
    func aDamagedBaseOffsetIsNoticedAtTheEdgesOfBlocks(shift: Int) throws {
        for damaged in 1..<11 {
            let partition = try CachedPartition(readAhead: 0)
            try partition.fill(16)
            let segment = partition.segments[0]
            let intact = partition.store.objects[segment.logKey] ?? []
            let size = segment.size / 16
            partition.store.objects[segment.logKey]?[damaged * size + 7] = UInt8(damaged + shift)
            var failures = 0
            // The first reads seek, and leave blocks in the cache for those in order.
            for index in [damaged + 1, damaged, damaged - 1] + Array(0..<16) {
                let offset = Offset(Int64(index))
                guard let block = try? partition.read(offset).block else {
                    failures += 1
                    continue
                }
                let read = try block.read(
                    from: offset, maxBytes: 1, upTo: Offset(16), atLeastOneBatch: true,
                    cachedOnly: false)
                let expected = Array(intact[index * size..<(index + 1) * size])
                #expect(try read.slice?.bytes() == expected, "offset \(index), batch \(damaged)")
            }
            #expect(failures > 0)
        }
    }

    /// KAFKA-15511
    @Test func aWrongIndexEntryNeverHidesRecords() throws {
        let partition = try CachedPartition()
        try partition.fill(20)
        var segment = partition.segments[0]
        let position = segment.size / 2
        segment.indexes.offset = 0..<8
        partition.segments = [segment]
        partition.store.objects[segment.indexesKey] = [
            0, 0, 0, 3, 0, 0, UInt8(position >> 8), UInt8(position & 0xFF),
        ]
        let error = partition.failure(at: Offset(4))
        #expect(error?.kind == .corrupt && error?.description.contains(segment.indexesKey) == true)
    }

    @Test func aDamagedTransactionIndexFailsOnlyCommittedReads() throws {
        let partition = try CachedPartition()
        try partition.append(producer: 1)
        try partition.endTransaction(of: 1, commits: false)
        try partition.upload()
        let segment = partition.segments[0]
        partition.store.objects[segment.indexesKey]?[segment.indexes.transaction.lowerBound + 20] =
            9
        #expect(partition.failure(at: .zero, listsAborted: true)?.kind == .corrupt)
        #expect(try partition.read(.zero).block != nil)
    }

    @Test func aMissingObjectIsNotRequestedForEachRetry() throws {
        let partition = try CachedPartition()
        try partition.fill(2)
        partition.store.objects = [:]
        for _ in 0..<5 { #expect(partition.failure(at: .zero)?.kind == .notFound) }
        #expect(partition.requestCount == 1)
    }

    /// KAFKA-18787
    @Test func aFullDiskFailsTheReadAndLeavesNothingHalfWritten() throws {
        let partition = try CachedPartition()
        try partition.fill(2)
        partition.disk.fail(.init(operation: "write", suffix: ".tmp", code: 28, partialBytes: 500))
        #expect(partition.failure(at: .zero)?.kind == .localFile)
        #expect(partition.reader.usedBytes == 0)
        partition.run(ms: CacheSettings.failureMs)
        #expect(try partition.read(.zero).offsets == Offset(0)..<Offset(2))
    }

    /// The transaction index has one entry more than a request downloads.
    @Test func searchesAllPartsOfALargeTransactionIndex() throws {
        let partition = try CachedPartition()
        try partition.append(producer: 1)
        try partition.upload()
        let count = IndexCache.partEntries + 1
        var writer = WireWriter(capacity: 34 * count)
        for marker in 1...Int64(count) {
            let isLast = marker == count
            writer.write(Int16(0))
            for value in [isLast ? 1 : 2, isLast ? 0 : marker, marker, isLast ? marker + 1 : 0] {
                writer.write(value)
            }
        }
        var segment = partition.segments[0]
        segment.offsets = Offset(0)..<Offset(1 << 20)
        segment.used = segment.offsets
        segment.indexes.transaction = 0..<34 * count
        let bytes = writer.toArray()
        #expect(segment.indexes.parts.last?.count == 34)
        segment.indexChecksums = segment.indexes.parts.map {
            CRC32C.checksum(bytes.span.bytes.extracting($0))
        }
        partition.segments = [segment]
        partition.store.objects[segment.indexesKey] = bytes
        let records = try partition.read(.zero, listsAborted: true)
        #expect(records.aborted?.map(\.producerID) == [ProducerID(1)] && records.localOffset == nil)
    }

    @Test func readsIndexesThatTakeSeveralRequests() throws {
        let partition = try CachedPartition()
        try partition.fill(20)
        var segment = partition.segments[0]
        let padding = [UInt8](repeating: 0, count: IndexCache.partEntries * 8)
        let index = try #require(
            partition.store.objects[segment.indexesKey]?[segment.indexes.offset])
        partition.store.objects[segment.indexesKey] = padding + index[72...]
        segment.indexes.offset = 0..<padding.count + index.count - 72
        partition.segments = [segment]
        #expect(try partition.read(Offset(15)).block?.firstOffset == Offset(10))
        #expect(partition.requestCount == 3)
    }
}
