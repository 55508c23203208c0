import KafkaWire
import LogStorage
import Testing

@testable import RemoteLog

/// Changes single bits of `.indexes` objects, with and without checksums in the catalog.
@Suite struct DamagedIndexTests {
    /// Returns one segment, in which offsets 2 and 3 are aborted by the marker at offset 5.
    private func makePartition(withChecksums: Bool) throws -> CachedPartition {
        let partition = try CachedPartition()
        try partition.append(producer: 1)
        try partition.endTransaction(of: 1, commits: true)
        for producer: Int64 in [1, 1, 2] { try partition.append(producer: producer) }
        try partition.endTransaction(of: 1, commits: false)
        try partition.endTransaction(of: 2, commits: true)
        for time in Int64(1)...9 { try partition.append(size: 3000, timestamps: [1024 + time]) }
        try partition.upload(withChecksums: withChecksums)
        return partition
    }

    private func flip(_ mask: UInt8, at position: Int, in partition: CachedPartition) {
        partition.store.objects[partition.segments[0].indexesKey]?[position] ^= mask
    }

    private func verify(_ partition: CachedPartition) throws {
        let segment = partition.segments[0]
        let process = CatalogProcess(partition.store)
        let bytes = try #require(partition.store.objects[segment.indexesKey])
        var check = try IndexVerification(bytes, of: segment, logStartOffset: .zero)
        let batches = SegmentBatches(segment, from: process.scheduler.client())
        while let chunk = try process.run({ batches.next(then: $0) }) { try check.compare(chunk) }
        try check.finish()
    }

    @Test func storedChecksumsStayReadable() throws {
        let text = """
            {"version":1,"segments":[{"key":"k","offsets":[0,10],"used":[0,10],"size":100,\
            "maxTimestamp":10,"offsetIndex":[0,0],"timeIndex":[0,0],"producers":[0,0],\
            "epochs":[0,9],"aborts":[9,9],"indexCrcs":[3808858755]}],"crc32c":3556145609}
            """
        let segment = try CatalogDecoding.page(Array(text.utf8), key: "p").segments[0]
        try segment.verifyIndexPart(Array("123456789".utf8), at: 0..<9)
        #expect(throws: StoreError.self) {
            try segment.verifyIndexPart(Array("123456788".utf8), at: 0..<9)
        }
    }

    @Test(arguments: [3, 4, 5]) func aCatalogHasOneChecksumForEachPart(count: Int) throws {
        var segment = CatalogSamples.segment(0..<10)
        segment.indexChecksums = Array(repeating: .max, count: count)
        let encoding = CatalogEncoding(CatalogSamples.catalog([segment]))
        let decoded = try? CatalogDecoding(encoding.bytes, key: encoding.key).catalog(pages: [:])
        #expect(decoded?.segments == (count == 4 ? [segment] : nil))
    }

    @Test func checksumsCoverEveryByte() throws {
        let partition = try makePartition(withChecksums: true)
        try verify(partition)
        for position in 0..<partition.segments[0].indexes.transaction.upperBound {
            flip(1, at: position, in: partition)
            #expect(throws: StoreError.self, "byte \(position)") { try verify(partition) }
            flip(1, at: position, in: partition)
        }
    }

    /// The bytes are the last of the version, producer id, first, last and last stable offset.
    @Test(arguments: [false, true], [(1, 1), (9, 4), (17, 1), (17, 2), (25, 1), (25, 2), (33, 2)])
    func aChangedAbortFailsCommittedReads(withChecksums: Bool, bit: (Int, Int)) throws {
        let partition = try makePartition(withChecksums: withChecksums)
        let segment = partition.segments[0]
        let position = segment.indexes.transaction.lowerBound + bit.0
        flip(UInt8(bit.1), at: position, in: partition)
        let error = partition.failure(at: .zero, listsAborted: true)
        #expect(error?.kind == .corrupt && error?.description.contains(segment.indexesKey) == true)
        #expect(try partition.read(.zero).block != nil)
        #expect(throws: StoreError.self) { try verify(partition) }

        flip(UInt8(bit.1), at: position, in: partition)
        try verify(partition)
        partition.run(ms: CacheSettings.failureMs)
        let aborted = try partition.read(.zero, listsAborted: true).aborted
        #expect(aborted?.map(\.firstOffset) == [Offset(2)])
    }

    @Test(arguments: [false, true]) func aChangedTimeEntrySkipsNoRecord(withChecksums: Bool) throws
    {
        let partition = try makePartition(withChecksums: withChecksums)
        // The offset of the first entry changes from 0 to 8.
        flip(8, at: partition.segments[0].indexes.timestamp.lowerBound + 11, in: partition)
        #expect(throws: StoreError.self) { try verify(partition) }
        if withChecksums {
            #expect(throws: StoreError.self) { try partition.find(1025) }
        } else {
            #expect(try partition.find(1025)?.offset == Offset(7))
        }
    }
}
