import Foundation
import KafkaProtocol
import KafkaRecords
import KafkaWire
import TestSupport
import Testing

@testable import KafkaCoordinators

/// Tests that `__consumer_offsets` from a real Kafka broker loads correctly and re-encodes to the
/// same bytes.
@Suite struct GoldenGroupsTests {
    @Test(arguments: ["clean", "crashed"])
    func groupsAndOffsetsMatchManifest(_ kind: String) throws {
        let golden = try GoldenGroups(kind)
        defer { golden.remove() }
        var found: [String: GoldenGroups.Group] = [:]
        for log in try golden.logs() {
            let machine = GroupMachine(random: SystemRandomNumberGenerator())
            var replay = CoordinatorReplay()
            _ = try replay.replay(log.span.bytes, from: .zero, into: machine)
            for (name, group) in machine.groups.sortedByKey() {
                found[name] = .init(
                    group: name, state: group.common.stateName.uppercased(),
                    type: group.common.typeName.uppercased(),
                    committed: machine.offsets.committed.sorted(name).flatMap { topic, partitions in
                        partitions.map { number, commit in
                            .init(
                                topic: topic, partition: number, offset: commit.offset,
                                metadata: GoldenGroups.text(commit.metadata),
                                epoch: commit.leaderEpoch < 0 ? nil : commit.leaderEpoch)
                        }
                    })
            }
        }
        let requested = try golden.groups()
        // The client that wrote the manifest cannot list share groups.
        #expect(found.removeValue(forKey: "g-share")?.type == "SHARE")
        #expect(found.keys.sorted() == requested.map(\.group).sorted())
        for group in requested {
            let one = try #require(found[group.group])
            #expect(one.state == group.state && one.type == group.type, "\(group.group)")
            #expect(Set(one.committed) == Set(group.committed), "\(group.group)")
        }
    }

    @Test(arguments: ["clean", "crashed", "share"])
    func recordsAreWrittenAsKafkaWritesThem(_ kind: String) throws {
        let golden = try GoldenGroups(kind)
        defer { golden.remove() }
        var compared = 0
        for log in try golden.logs() {
            var batches = BatchIterator(log.span.bytes)
            while let batch = try batches.next() {
                guard !batch.header.isControl else { continue }
                for record in try BatchReader.records(
                    log.span.bytes, at: batch.range.lowerBound, limit: 1 << 20)
                {
                    let key = try #require(record.key)
                    let decoded =
                        if let value = record.value {
                            try GroupRecord.decode(key: key.span.bytes, value: value.span.bytes)
                        } else {
                            try GroupRecord.decode(key: key.span.bytes, value: nil)
                        }
                    #expect(try decoded?.encodedKey() == Array(key), "\(record.offset)")
                    #expect(
                        try decoded?.encodedValue() == record.value.map { Array($0) },
                        "\(record.offset)")
                    compared += 1
                }
            }
        }
        #expect(compared > 30)
    }
}

/// The extracted files of a real broker.
struct GoldenGroups {
    struct Commit: Hashable, Decodable {
        var topic: String
        var partition: Int32
        var offset: Int64
        var metadata: String?
        var epoch: Int32?
        enum CodingKeys: String, CodingKey {
            case topic, partition, offset, metadata
            case epoch = "leader_epoch"
        }
    }
    struct Group: Decodable {
        var group: String
        var state: String
        var type: String
        var committed: [Commit]
    }
    private struct Manifest: Decodable { var groups: [Group] }

    /// Returns commit metadata as the Python client shows it, without the zero byte that the client
    /// appends.
    static func text(_ metadata: String) -> String? {
        metadata.isEmpty ? nil : metadata.hasSuffix("\0") ? String(metadata.dropLast()) : metadata
    }

    private let directory: GoldenDirectory

    /// Extracts the archive. `remove` deletes the extracted files.
    init(_ kind: String) throws { directory = try GoldenDirectory(kind) }

    func remove() { directory.remove() }

    /// The logs of all partitions of a topic, one segment each.
    func logs(of topic: String = "__consumer_offsets") throws -> [[UInt8]] {
        let folder = directory.url
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.path)
            .filter { $0.hasPrefix("\(topic)-") }.sorted()
        try #require(!names.isEmpty)
        return try names.map { name in
            let file = folder.appendingPathComponent("\(name)/00000000000000000000.log")
            return Array(try Data(contentsOf: file))
        }
    }

    /// The groups of the manifest, with states and types as upper-case words.
    func groups() throws -> [Group] {
        try JSONDecoder().decode(Manifest.self, from: directory.manifest()).groups.map {
            var group = $0
            group.state = String(group.state.split(separator: ".").last ?? "")
            group.type = String(group.type.split(separator: ".").last ?? "")
            return group
        }
    }
}
