import Foundation
import KafkaRecords
import KafkaWire
import RemoteLog
import Testing

@testable import FileTools

/// Tests `martlet remote-storage describe` and `verify`.
@Suite struct VerifyTests {
    private let cluster: LostCluster
    private let catalog: Catalog

    init() throws {
        cluster = try LostCluster()
        let batches = try (Int64(0)..<4).map { try LostCluster.batch(at: $0) }
        catalog = try cluster.upload(
            "t", try cluster.addTopic("t"), [Array(batches[..<2]), Array(batches[2...])])
    }

    @Test func intactStoreIsDescribedAndPasses() {
        let described = cluster.run("describe").text
        #expect(described.contains("Cluster: lost, generation 0"))
        #expect(described.contains(/\nt\s+0\s+0\s+4\s+2\s+\d+ bytes\s+\d+ days\s+tiered/))
        let (code, text) = cluster.run("verify", "--deep")
        #expect(code == 0 && text.hasPrefix("Checked 2 segments"), "\(text)")
        #expect(cluster.run("verify", "--topic", "u").text.contains("no objects of topic u"))
    }

    @Test func missingAndShortObjectsAreNamed() throws {
        let first = catalog.segments[0]
        let second = catalog.segments[1]
        try FileManager.default.removeItem(atPath: cluster.path(of: first.indexesKey))
        try cluster.put(second.logKey, try cluster.get(second.logKey).dropLast())
        let (code, text) = cluster.run("verify")
        #expect(code == 1 && text.contains("missing: \(first.indexesKey): offsets 0 to 1"))
        #expect(text.contains("wrong size: \(second.logKey)"))
    }

    /// The CRC of a batch does not cover its base offset, whose last byte is byte 7.
    @Test(arguments: [(".log", 7), (".log", 65), (".indexes", 20), (".rsm-manifest", 0)])
    func onlyDeepCheckFindsChangedByte(suffix: String, position: Int) throws {
        let key = catalog.segments[1].key + suffix
        var bytes = try cluster.get(key)
        bytes[position] ^= 0x20
        try cluster.put(key, bytes)
        #expect(cluster.run("verify").code == 0)
        let (code, text) = cluster.run("verify", "--deep")
        #expect(code == 1 && text.hasPrefix("corrupt: \(key)"), "\(text)")
    }

    @Test func damagedCatalogMakesNoOrphansAndStopsRestore() throws {
        try cluster.put(catalog.layout.catalogKey(catalog.version), Array("{}".utf8))
        let (code, text) = cluster.run("verify")
        #expect(code == 1 && text.contains("1 missing or damaged, 0 orphaned"), "\(text)")
        #expect(throws: (any Error).self) { try cluster.restore() }
        #expect(try cluster.restore(1, "--exclude-topic", "t").contains("it was excluded"))
    }

    @Test(arguments: ["cluster/owners/", "cluster/metadata/", "cluster/", "partitions/"])
    func objectsThatARestoreNeedsAreMissed(prefix: String) throws {
        try FileManager.default.removeItem(atPath: cluster.path(of: "martlet/" + prefix))
        let (code, text) = cluster.run("verify")
        #expect(code == 1 && text.contains("missing: martlet/" + prefix), "\(text)")
    }

    @Test func damagedOwnerIsNamed() throws {
        let key = ClusterObjects.key(of: LostCluster.token)
        try cluster.put(key, Array("{}".utf8))
        let (code, text) = cluster.run("verify")
        #expect(code == 1 && text.hasPrefix("corrupt: \(key)"), "\(text)")
    }

    @Test func segmentsOfKafkaDoNotPassUnchecked() throws {
        cluster.isKafka = true
        let kafkas = try cluster.upload("k", try cluster.addTopic("k"), [try batches(0)])
        try FileManager.default.removeItem(atPath: cluster.path(of: kafkas.layout.catalogsPrefix))
        let (code, text) = cluster.run("verify")
        #expect(code == 2 && text.contains("Not checked: 3 objects"), "\(text)")
        try FileManager.default.removeItem(atPath: cluster.path(of: "martlet"))
        let unadopted = cluster.run("verify")
        #expect(unadopted.code == 1 && unadopted.text.contains("no Martlet cluster owns"))
    }

    @Test func locationAboveTheStoreNamesItsPrefixes() throws {
        let store = cluster.directory.path + "/store"
        let moved = cluster.directory.path + "/moved"
        try FileManager.default.moveItem(atPath: store, toPath: moved)
        try FileManager.default.createDirectory(atPath: store, withIntermediateDirectories: false)
        try FileManager.default.moveItem(atPath: moved, toPath: store + "/production")
        let (code, text) = cluster.run("verify")
        #expect(code == 1 && text.contains("It contains production/."), "\(text)")
    }

    @Test func orphansHaveTheirOwnExitCode() throws {
        let stray = catalog.layout.segmentKey(topic: "t", baseOffset: .zero, id: cluster.newID())
        try cluster.put(stray + ".log", [1])
        try cluster.upload("old", cluster.newID(), [[try LostCluster.batch(at: 0)]])
        let (code, text) = cluster.run("verify")
        #expect(code == 2 && text.contains("orphaned: \(stray).log"))
        #expect(text.contains("0 missing or damaged, 6 orphaned"), "\(text)")
    }

    /// Returns the bytes that `SegmentBatches` passes on from an object, and its error.
    private func read(
        _ object: [UInt8], as segment: RemoteSegment, chunkBytes: Int
    ) throws -> (bytes: [UInt8], error: StoreError?) {
        let store = MemoryStore()
        let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
        store.objects[segment.logKey] = object
        var seen: [UInt8] = []
        var outcome: Result<Void, StoreError>?
        SegmentBatches(segment, from: scheduler.client(), chunkBytes: chunkBytes).read { chunk in
            #expect(chunk.position == seen.count)
            seen += chunk.bytes
        } then: {
            outcome = $0
        }
        store.drain(scheduler)
        guard case .failure(let error) = try #require(outcome) else { return (seen, nil) }
        return (seen, error)
    }

    @Test(arguments: [1, 70, 1000])
    func batchesSpanDownloads(chunkBytes: Int) throws {
        let segment = catalog.segments[1]
        let object = try cluster.get(segment.logKey)
        let (bytes, error) = try read(object, as: segment, chunkBytes: chunkBytes)
        #expect(bytes == object && error == nil)
    }

    /// The first batch gets the offset of the second, the magic 9, or a length beyond the object.
    @Test(arguments: [(7, 3, "out of order"), (16, 9, "9"), (10, 1, "incomplete")], [1, 70, 1000])
    func damagedBatchIsNotPassedOn(damage: (Int, Int, String), chunkBytes: Int) throws {
        let segment = catalog.segments[1]
        var object = try cluster.get(segment.logKey)
        object[damage.0] = UInt8(damage.1)
        let (bytes, error) = try read(object, as: segment, chunkBytes: chunkBytes)
        let reason = try #require(error).description.split(separator: "is corrupt").last
        #expect(bytes.isEmpty && reason?.contains(damage.2) == true)
    }
}
