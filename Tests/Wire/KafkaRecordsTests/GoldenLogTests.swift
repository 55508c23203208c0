import Foundation
import KafkaWire
import TestSupport
import Testing

@testable import KafkaRecords

/// The records read from each partition, as listed in `NAME.manifest.json`.
private struct Manifest: Decodable {
    struct Topic: Decodable {
        var uncommitted: [String: Partition]?
        enum CodingKeys: String, CodingKey { case uncommitted = "read_uncommitted" }
    }
    struct Partition: Decodable {
        var low: Int64
        var high: Int64
        var records: [Item]
    }
    struct Item: Decodable {
        var offset: Int64
        var ts: Int64
        var tstype: Int
        var key: Text
        var value: Text
        var headers: [[Text]]
    }
    var topics: [String: Topic]
}

/// A manifest value: a string, `null`, `{"b64": ...}`, or a length with the first characters.
private enum Text: Decodable, Equatable {
    case null
    case bytes([UInt8])
    case summary(count: Int, head: [UInt8])

    private struct Object: Decodable {
        var b64: String?
        var len: Int?
        var head: String?
    }

    init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        if container.decodeNil() {
            self = .null
        } else if let text = try? container.decode(String.self) {
            self = .bytes(Array(text.utf8))
        } else {
            let object = try container.decode(Object.self)
            if let text = object.b64, let data = Data(base64Encoded: text) {
                self = .bytes([UInt8](data))
            } else {
                self = .summary(count: object.len ?? -1, head: Array((object.head ?? "").utf8))
            }
        }
    }

    func matches(_ bytes: [UInt8]?) -> Bool {
        switch self {
        case .null: bytes == nil
        case .bytes(let own): bytes == own
        case .summary(let count, let head):
            bytes?.count == count && bytes?.starts(with: head) == true
        }
    }
}

@Suite("Logs of a real broker")
struct GoldenLogTests {
    @Test(arguments: ["clean", "crashed"])
    func everyRecordIsRead(name: String) throws {
        let golden = try GoldenDirectory(name)
        defer { golden.remove() }
        var compared = 0
        let manifest = try JSONDecoder().decode(Manifest.self, from: golden.manifest())
        for (topic, description) in manifest.topics {
            for (partition, expected) in description.uncommitted ?? [:] {
                let log = golden.url.appendingPathComponent("\(topic)-\(partition)")
                let found = try read(log).filter { $0.record.offset.rawValue >= expected.low }
                #expect(found.map(\.record.offset.rawValue) == expected.records.map(\.offset))
                for ((header, record), item) in zip(found, expected.records) {
                    compare(record, header, item, "\(topic)-\(partition)")
                }
                compared += expected.records.count
            }
        }
        #expect(compared > 2_600, "\(compared) records were compared")
    }

    private func compare(
        _ record: Record, _ header: RecordBatchHeader, _ item: Manifest.Item, _ log: String
    ) {
        let place: Comment = "\(log) at \(record.offset)"
        #expect(record.timestamp == item.ts, place)
        #expect(Int(header.timestampType.rawValue) + 1 == item.tstype, place)
        #expect(item.key.matches(record.key) && item.value.matches(record.value), place)
        #expect(record.headers.count == item.headers.count, place)
        for (own, theirs) in zip(record.headers, item.headers) {
            #expect(theirs[0].matches(Array(own.key.utf8)) && theirs[1].matches(own.value), place)
        }
    }

    /// Returns the data records in all segments of a partition.
    private func read(_ log: URL) throws -> [(header: RecordBatchHeader, record: Record)] {
        try segments(log).flatMap { segment in
            try walk(segment).filter { !$0.header.isControl }.flatMap { batch in
                batch.records.map { (batch.header, $0) }
            }
        }
    }

    private func segments(_ log: URL) throws -> [[UInt8]] {
        try FileManager.default.contentsOfDirectory(atPath: log.path)
            .filter { $0.hasSuffix(".log") || $0.hasSuffix(".checkpoint") }
            .filter { $0 != "leader-epoch-checkpoint" }.sorted()
            .map { [UInt8](try Data(contentsOf: log.appendingPathComponent($0))) }
    }

    /// Every batch in the archive: markers, the coordinators' topics, the quorum's log and
    /// snapshots.
    @Test(arguments: ["clean", "crashed"])
    func everyBatchIsRead(name: String) throws {
        let golden = try GoldenDirectory(name)
        defer { golden.remove() }
        var markers = 0
        var types: Set<ControlRecordType> = []
        for child in try FileManager.default.contentsOfDirectory(atPath: golden.url.path).sorted() {
            let log = golden.url.appendingPathComponent(child)
            var isDirectory: ObjCBool = false
            guard FileManager.default.fileExists(atPath: log.path, isDirectory: &isDirectory),
                isDirectory.boolValue
            else { continue }
            for batch in try segments(log).flatMap({ try walk($0) }) where batch.header.isControl {
                for record in batch.records {
                    if try TransactionMarker(record) != nil { markers += 1 }
                    if let type = try ControlRecordType.parse(record) { types.insert(type) }
                }
            }
        }
        #expect(markers >= 6)
        #expect(types.isSuperset(of: [.commit, .abort, .leaderChange, .snapshotHeader]))
    }

    /// Decoding and rebuilding a real broker's uncompressed batch yields the same bytes.
    @Test func rebuiltBatchesAreTheSame() throws {
        let golden = try GoldenDirectory("clean")
        defer { golden.remove() }
        var rebuilt = 0
        for log in ["plain-0", "plain6-0", "idem-0", "txn-0", "txn-1", "segs1m-0"] {
            for segment in try segments(golden.url.appendingPathComponent(log)) {
                var batches = BatchIterator(segment.span.bytes)
                while let batch = try batches.next() {
                    guard batch.header.compression == .none else { continue }
                    let original = Array(segment[batch.range])
                    var builder = RecordBatchBuilder(.init(like: batch.header))
                    for record in try records(original) { builder.append(record) }
                    let bytes = try builder.finish(lastOffset: batch.header.lastOffset)
                    #expect(bytes == original, "\(log) at \(batch.header.baseOffset)")
                    rebuilt += 1
                }
            }
        }
        #expect(rebuilt > 50, "\(rebuilt) batches")
    }
}
