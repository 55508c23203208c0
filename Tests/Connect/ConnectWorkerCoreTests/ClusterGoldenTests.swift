import Foundation
import KafkaText
import TestSupport
import Testing

@testable import ConnectWorkerCore

/// Tests that the bytes that workers exchange match those of Kafka Connect.
@Suite struct ClusterGoldenTests {
    private static let lines: [String: String] = {
        let path = "Tests/Connect/ConnectWorkerCoreTests/Golden/cluster.tsv"
        let text = (try? Repository.text(path)) ?? ""
        return Dictionary(
            uniqueKeysWithValues: text.split(separator: "\n").map { line in
                let parts = line.split(separator: "\t", maxSplits: 1)
                return (String(parts[0]), String(parts[1]))
            })
    }()

    private static func bytes(_ name: String) throws -> [UInt8] {
        let text = try #require(lines[name])
        return try #require(Hex.decode(text.utf8))
    }

    private static var assignment: WorkerAssignment {
        var assignment = WorkerAssignment()
        assignment.leaderID = "m-1"
        assignment.leaderURL = "http://a:8083/"
        assignment.configOffset = 7
        return assignment
    }

    private static var given: WorkerAssignment {
        var given = assignment
        given.given = WorkSet(connectors: ["c"], tasks: [TaskID("c", 0), TaskID("c", 1)])
        given.revoked = WorkSet(connectors: ["d"])
        given.delayMs = 300_000
        return given
    }

    @Test func encodesAssignmentsAsKafkaDoes() throws {
        var outdated = Self.assignment
        outdated.isOutdated = true
        var eager = Self.assignment
        eager.given = WorkSet(connectors: ["c"], tasks: [TaskID("c", 0)])
        let cases: [(String, WorkerAssignment, WorkerProtocol)] = [
            ("assignment-2", Self.given, .sessioned),
            ("assignment-1-mismatch", outdated, .compatible), ("assignment-0", eager, .eager),
        ]
        for (name, value, kind) in cases {
            let bytes = try Self.bytes(name)
            #expect(try value.encoded(for: kind) == bytes, "\(name)")
            #expect(try WorkerAssignment(bytes) == value, "\(name)")
        }
    }

    @Test func encodesMetadataAsKafkaDoes() throws {
        let old = WorkerMetadata(url: "http://a:8083/", configOffset: 7, allocation: Self.given)
        let new = WorkerMetadata(url: "http://a:8083/", configOffset: 7, allocation: nil)
        let cases: [(String, WorkerMetadata, WorkerProtocol)] = [
            ("metadata-2", old, .sessioned), ("metadata-2-new", new, .sessioned),
            ("metadata-1-new", new, .compatible), ("metadata-0", new, .eager),
        ]
        for (name, value, kind) in cases {
            let bytes = try Self.bytes(name)
            #expect(try value.encoded(for: kind) == bytes, "\(name)")
            #expect(try WorkerMetadata(bytes) == value, "\(name)")
        }
    }

    @Test func rejectsTruncatedMetadata() throws {
        let bytes = try Self.bytes("metadata-2")
        for count in 0..<18 {
            #expect(throws: (any Error).self) { try WorkerMetadata(Array(bytes.prefix(count))) }
        }
    }

    @Test(arguments: [
        ConfigRecord.connector("c", ["name": "c"]),
        .task(TaskID("c", 0), ["file": "a \"b\"/ü"]), .commit("c", tasks: 2),
        .target("c", .stopped), .fencing("c", tasks: 3),
        .sessionKey(SessionKey(key: [0, 1, 2], createdMs: 1_700_000_000_000)),
        .restart("c", includesTasks: true, onlyFailed: false), .logger("org.x", level: "DEBUG"),
    ])
    func encodesConfigRecordsAsKafkaDoes(_ record: ConfigRecord) throws {
        let text = try #require(Self.lines[record.key])
        #expect(record.value.map { String(decoding: $0, as: UTF8.self) } == text)
        #expect(ConfigRecord(key: record.key, value: Array(text.utf8)) == record)
    }

    @Test func encodesStatusRecordsAsKafkaDoes() throws {
        let running = AssignedStatus(
            RunStatus(.running), workerID: "a:8083", generation: 4, version: "4.3.0")
        let failed = AssignedStatus(
            RunStatus(.failed, trace: "no\nway"), workerID: "a:8083", generation: 4)
        let records: [StatusRecord] = [
            .connector("c", running), .task(TaskID("c", 0), failed),
            .topic("t", connector: "c", found: (0, 1_700_000_000_000)),
        ]
        for record in records {
            let text = try #require(Self.lines[record.key])
            #expect(record.value.map { String(decoding: $0, as: UTF8.self) } == text)
            #expect(StatusRecord(key: record.key, value: Array(text.utf8)) == record)
        }
    }

    @Test func skipsInvalidRecords() {
        #expect(ConfigRecord(key: "connector-c", value: Array("[]".utf8)) == nil)
        #expect(ConfigRecord(key: "task-c", value: Array("{\"properties\":{}}".utf8)) == nil)
        #expect(ConfigRecord(key: "commit-c", value: Array("{\"tasks\":-1}".utf8)) == nil)
        #expect(ConfigRecord(key: "other", value: nil) == nil)
        #expect(StatusRecord(key: "status-task-c-0", value: Array("{}".utf8)) == nil)
        // This record format predates the stopped state.
        let old = ConfigRecord(key: "target-state-c", value: Array("{\"state\":\"PAUSED\"}".utf8))
        #expect(old == .target("c", .paused))
    }
}
