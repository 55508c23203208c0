import KafkaWire
import LogStorage
import RemoteLog
import Testing

/// Tests the keys and the encoding of claims, catalogs and pages.
@Suite struct CatalogFormatTests {
    private typealias Samples = CatalogSamples

    private let store = MemoryStore()

    @discardableResult
    private func write(_ catalog: Catalog, after earlier: Catalog? = nil) -> CatalogEncoding {
        let encoding = CatalogEncoding(catalog, reusing: earlier?.pages ?? [], pageSize: 4)
        for (key, bytes) in encoding.newPages { store.objects[key] = bytes }
        store.objects[encoding.key] = encoding.bytes
        return encoding
    }

    private func load() throws -> Catalog { try #require(try CatalogProcess(store).newest()) }

    /// Buckets outlive releases, so these keys and this content must stay readable.
    @Test func storedFormatIsStable() throws {
        let writer = WriterID(generation: 1, epoch: LeaderEpoch(2), brokerEpoch: 30, session: 4)
        let prefix = "martlet/partitions/AAAAAAAAAAcAAAAAAAAACQ/3/"
        let name = "0000000001-0000000002-0000000000000000030-000000000004"
        let version = CatalogVersion(writer: writer, sequence: 5)
        #expect(Samples.layout.claimKey(writer) == "\(prefix)claim-\(name)")
        #expect(Samples.layout.catalogKey(version) == "\(prefix)catalog-\(name)-000000000005")
        #expect(Samples.layout.pageKey(version, index: 6) == "\(prefix)page-\(name)-000000000005-6")
        let text = """
            {"version":1,"topic":"t","topicId":"AAAAAAAAAAcAAAAAAAAACQ","partition":3,\
            "writtenMs":1234,"backup":false,"logStartOffset":0,"discardedEnd":0,\
            "epochs":[{"epoch":0,"startOffset":0}],"segments":[{"key":\
            "t-AAAAAAAAAAcAAAAAAAAACQ/3/00000000000000000000-AAAAAAAAAAEAAAAAAAAAAg",\
            "offsets":[0,10],"used":[0,10],"size":100,"maxTimestamp":10,"offsetIndex":[0,8],\
            "timeIndex":[8,20],"producers":[20,30],"epochs":[30,38],"aborts":[38,38]}],\
            "abandoned":[],"crc32c":1677185088}
            """
        #expect(write(Samples.catalog(Samples.segments(0..<10))).bytes == Array(text.utf8))
        #expect(try load().segments == Samples.segments(0..<10))
    }

    @Test func parsesOnlyKeysOfTheLayout() {
        let version = CatalogVersion(generation: 0, epoch: LeaderEpoch(12), sequence: 3)
        let key = Samples.layout.catalogKey(version)
        #expect(BucketLayout.parse(key)?.layout == Samples.layout)
        #expect(BucketLayout.parse(key)?.entry == .catalog(version))
        for other in [key + ".tmp", key + "-1", key + "/x", "x" + key, String(key.dropLast(13))] {
            #expect(BucketLayout.parse(other) == nil, "\(other)")
        }
        let segment = Samples.segment(0..<10)
        for object in segment.objectKeys {
            #expect(BucketLayout.segmentKey(ofObject: object) == segment.key)
        }
        #expect(BucketLayout.segmentKey(ofObject: segment.key + ".bak") == nil)
        #expect(BucketLayout.segmentKey(ofObject: "t/3/notes.log") == nil)
    }

    @Test func roundTripsEveryField() throws {
        var segments = Samples.segments(0..<100)
        segments[1].isCompressed = true
        segments[9].fingerprint = .max
        segments[9].used = Samples.offsets(90..<95)
        let branch = CatalogBranch(
            sinceMs: 77, epochs: Samples.epochs([1: 100]),
            segments: Samples.segments(100..<150, id: 2))
        let catalog = Samples.catalog(
            segments, start: 4, epochs: [0: 4, 3: 50], abandoned: [branch], isBackup: true)
        #expect(write(catalog).newPages.count == 3)
        let loaded = try load()
        #expect(loaded.segments == segments && loaded.abandoned == [branch])
        #expect(loaded.epochs == catalog.epochs && loaded.logStartOffset == Offset(4))
        #expect(loaded.isBackup && loaded.version == catalog.version && loaded.writtenMs == 1234)
        #expect(Set(store.objects.keys).isSubset(of: loaded.referencedKeys))
        let claim = Claim(topic: "t", topicID: Samples.topicID, metadataOffset: Offset(42))
        #expect(try Claim(decoding: claim.bytes, key: "k") == claim)
    }

    @Test func writesEachPageOnceWhileTheLogGrowsAndExpires() throws {
        var earlier: Catalog?
        var pages = 0
        for count in Int64(1)...40 {
            let segments = Samples.segments(max(0, count - 13) * 10..<count * 10)
            let encoding = write(Samples.catalog(segments, sequence: count), after: earlier)
            pages += encoding.newPages.count
            #expect(encoding.catalog.pages.count <= 4)
            let process = CatalogProcess(store)
            let loaded = try process.run { process.loader.newest(known: earlier, then: $0) }
            #expect(loaded?.segments == segments)
            #expect(process.requests.count == 2 + encoding.newPages.count)
            earlier = encoding.catalog
        }
        #expect(pages == 10)
    }

    @Test func detectsEveryChangedByte() throws {
        let encoding = write(Samples.catalog(Samples.segments(0..<20)))
        for index in encoding.bytes.indices {
            var bytes = encoding.bytes
            bytes[index] ^= 1
            #expect(throws: StoreError.self) { try CatalogDecoding(bytes, key: encoding.key) }
        }
    }

    @Test func rejectsUnknownVersionAndNamesTheObject() throws {
        let key = write(Samples.catalog([])).key
        store.objects[key] = Array(#"{"version":2}"#.utf8)
        let error = try #require(throws: StoreError.self) { try load() }
        #expect(error.description.contains(key) && error.description.contains("upgrade"))
    }

    @Test func rejectsGapsAndMissingPages() throws {
        write(Samples.catalog([Samples.segment(0..<10), Samples.segment(11..<20)]))
        #expect(try #require(throws: StoreError.self) { try load() }.kind == .corrupt)
        let page = write(Samples.catalog(Samples.segments(0..<50), sequence: 2)).newPages[0].key
        store.objects[page] = nil
        #expect(try #require(throws: StoreError.self) { try load() }.description.contains(page))
    }

    @Test func limitsTheSizeOfAnObject() throws {
        var bytes = StoredJSON.encode([])
        bytes += [UInt8](repeating: 0x20, count: StoredJSON.maxBytes - bytes.count)
        _ = try StoredJSON(decoding: bytes, key: "k")
        #expect(throws: StoreError.self) { try StoredJSON(decoding: bytes + [0x20], key: "k") }
    }

    @Test func limitsTheNumberOfSegments() throws {
        let encoding = write(Samples.catalog(Samples.segments(0..<50)))
        let pages = Dictionary(encoding.catalog.pages.map { ($0.key, $0) }) { $1 }
        let root = try CatalogDecoding(encoding.bytes, key: encoding.key)
        #expect(try root.catalog(pages: pages, maxSegments: 5).segments.count == 5)
        #expect(throws: StoreError.self) { try root.catalog(pages: pages, maxSegments: 4) }
    }
}
