import Foundation
import KafkaText
import KafkaWire
import LogStorage
import TestSupport
import Testing

@testable import RemoteLog

/// The files in Golden are manifests that Aiven's plug-in wrote for
/// tests-clients/support/kafka_tiered.py.
@Suite struct SegmentManifestTests {
    private static func golden(_ name: String) throws -> String {
        try Repository.text("Tests/Storage/RemoteLogTests/Aiven/Golden/\(name).json")
    }

    private static func parse(_ text: String) throws(StoreError) -> SegmentManifest {
        try SegmentManifest(parsing: Array(text.utf8), segmentKey: "t/0/k")
    }

    private static func failure(_ text: String) -> String {
        do throws(StoreError) {
            _ = try parse(text)
            return ""
        } catch {
            #expect(error.kind == .corrupt && error.description.contains("t/0/k.rsm-manifest"))
            return error.description
        }
    }

    @Test(arguments: ["plain", "aborts"])
    func writesTheSameBytesAsThePlugIn(_ name: String) throws {
        let text = try Self.golden(name)
        let read = try Self.parse(text)
        let history =
            read.epochs + [EpochStart(epoch: LeaderEpoch(9), startOffset: Offset(1000))]
        var written = SegmentManifest(
            read.segment, id: read.id, topic: read.topic, topicID: read.topicID,
            partition: read.partition, broker: read.broker, writtenMs: read.writtenMs,
            epochs: history)
        written.plainChunkBytes = 500
        #expect(String(decoding: written.bytes, as: UTF8.self) == text)
        #expect(read.segment.indexes.transaction.isEmpty == (name == "plain"))
    }

    @Test func readsACompressedSegmentWithTwoEpochs() throws {
        let manifest = try Self.parse(Self.golden("compressed"))
        #expect(manifest.topic == "orders" && manifest.segment.isCompressed)
        #expect(manifest.segment.offsets == Offset(27)..<Offset(33))
        #expect(manifest.epochs.map(\.epoch.rawValue) == [0, 2])
        #expect(manifest.epochs.map(\.startOffset.rawValue) == [27, 30])
        #expect(manifest.logBytes == 309 && manifest.chunks?.count == 3)
        #expect(!SegmentManifest.isMartlets(manifest.id))
    }

    @Test func martletsSegmentIDsDifferFromKafkas() {
        var random = SplitMix64(seed: 1)
        for _ in 0..<100 {
            #expect(SegmentManifest.isMartlets(SegmentManifest.newID(using: &random)))
            #expect(!SegmentManifest.isMartlets(KafkaUUID.random(using: &random)))
        }
    }

    @Test func rejectsEncryptionByName() throws {
        let failure = Self.failure(try Self.golden("encrypted"))
        #expect(failure.contains("rsm.config.encryption.enabled"))
    }

    @Test(arguments: [
        ["plain", #""version":"1""#, #""version":"2""#, "its version is '2'"],
        ["plain", "segmentIndexes", "other", "before October 2023"],
        ["plain", #""endOffset":14"#, #""endOffset":7"#, "endOffset is 7; expected an integer"],
        ["plain", #""endOffset":14"#, #""endOffset":9223372036854775807"#, "endOffset is 9"],
        ["plain", #""position":0"#, #""position":-1"#, "segmentIndexes.offset.position is -1"],
        ["plain", #"{"0":8}"#, #"{"0":9,"1":8}"#, "leader epoch 1 starts before"],
        ["plain", #"{"0":8}"#, #"{"x":8}"#, "'x' is not a valid leader epoch"],
        ["plain", "brokerId", "broker", "remoteLogSegmentMetadata.brokerId is missing"],
        ["plain", #"medChunkSize":500"#, #"medChunkSize":528"#, "its chunks were transformed"],
        ["plain", #""compression":false"#, #""compression":true"#, "is not 'variable'"],
        ["compressed", #"ChunkSize":500"#, #"ChunkSize":100"#, "is not a list of 12 chunk sizes"],
        ["compressed", "KLUv", "AAAA", "is not a list of 3 chunk sizes"],
    ])
    func namesWhatIsWrong(_ change: [String]) throws {
        let text = try Self.golden(change[0]).replacingOccurrences(of: change[1], with: change[2])
        #expect(Self.failure(text).contains(change[3]), "\(Self.failure(text))")
    }

    @Test func limitsTheManifestsSize() throws {
        var bytes = Array(try Self.golden("plain").utf8)
        bytes += [UInt8](repeating: 0x20, count: SegmentManifest.maxBytes - bytes.count)
        #expect(try SegmentManifest(parsing: bytes, segmentKey: "k").topic == "orders")
        #expect(throws: StoreError.self) {
            try SegmentManifest(parsing: bytes + [0x20], segmentKey: "k")
        }
    }

    @Test func limitsTheSizeAndNumberOfChunks() throws {
        func failure(chunk: Int, size: Int) throws -> String {
            let index = try KafkaBucket.chunkIndex(chunk: chunk, size: size, stored: [9])
            do throws(DataError) {
                _ = try ChunkIndex(ManifestField(index))
                return ""
            } catch {
                return error.description
            }
        }
        let bytes = ChunkIndex.maxChunkBytes
        let count = ChunkIndex.maxCount
        #expect(try failure(chunk: 1 << 30, size: bytes).isEmpty)
        #expect(try failure(chunk: 1 << 30, size: bytes + 1).contains("rsm.config.chunk.size"))
        #expect(try failure(chunk: 1, size: count).contains("not a list of \(count) chunk sizes"))
        #expect(try failure(chunk: 1, size: count + 1).contains("reads at most \(count)"))
    }
}
