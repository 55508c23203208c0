import ChangeCapture
import ConnectCore
import Foundation
import MartletConnect
import MySQLCore
import Testing

@testable import MySQLConnector

@Suite struct ConfigTests {
    private func errors(_ more: [String: String]) throws -> [String] {
        let base = [
            "database.hostname": "h", "database.user": "u", "database.server.name": "p",
            "database.history.kafka.topic": "t",
            "database.history.kafka.bootstrap.servers": "k:9092",
        ]
        let settings = try MySQLSettings<MySQLClass>(config: base.merging(more) { $1 })
        return settings.config.errors.map(\.key)
    }

    @Test func everyKeyOfDebeziumHasAClass() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "Golden/mysql-source-keys.txt")
        let names = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
        #expect(names.count > 100)
        for keys in [MySQLSettings<MySQLClass>.keys, MySQLSettings<MariaDBClass>.keys] {
            #expect(names.filter { keys.key(for: String($0)) == nil } == [])
        }
    }

    @Test func rejectsWhatItCannotApplyByKey() throws {
        #expect(try errors([:]) == [])
        #expect(try errors(["converters": "a", "a.type": "com.example.A"]) == ["converters"])
        let topic = [
            "signal.enabled.channels": "kafka", "signal.kafka.bootstrap.servers": "k:9092",
        ]
        #expect(try errors(topic) == ["signal.enabled.channels"])
        #expect(try errors(topic.merging(["read.only": "true"]) { $1 }) == [])
        #expect(try errors(["database.history": "com.example.H"]) == ["schema.history.internal"])
        #expect(throws: (any Error).self) { try errors(["database.requireSSL": "true"]) }
    }

    @Test(
        arguments: [(nil, false), ("-1", false), ("3", false), ("2", true), ("0", true)]
            as [(String?, Bool)])
    func limitsTheRetries(limit: String?, fails: Bool) {
        let properties = limit.map { ["errors.max.retries": $0] } ?? [:]
        let retries = RetryPolicy(MySQLConfig(properties, host: "h", MySQLClass.dialect).capture)
        let failures = (0..<3).map { _ in retries.failure(after: "lost") }
        #expect((failures[2] != nil) == fails)
        #expect((failures[1] != nil) == (limit == "0"))
    }

    @Test func theMariaDBClassDoesNotIgnoreUseSSL() {
        func rejects(_ properties: [String: String]) -> Bool {
            MySQLConfig(properties, host: "h", MariaDBClass.dialect).errors
                .contains { $0.key == "database.ssl.mode" }
        }
        #expect(rejects(["database.useSSL": "true"]))
        #expect(!rejects(["database.useSSL": "true", "database.ssl.mode": "verify-full"]))
        #expect(!rejects(["database.useSSL": "false"]))
    }
}

@Suite struct DefaultTests {
    /// The expected values are those of Debezium 3.6.3.
    @Test(arguments: [
        ("BINARY(32) NOT NULL DEFAULT ''", ConnectValue.bytes([])),
        ("BINARY(4) DEFAULT 'ab'", .bytes([97, 98])), ("YEAR DEFAULT 1", .int32(2001)),
        ("YEAR DEFAULT '69'", .int32(2069)), ("YEAR DEFAULT 70", .int32(1970)),
        ("INT DEFAULT 1e2", .int32(100)), ("INT DEFAULT '1.5'", .int32(2)),
        ("DECIMAL(6,2) DEFAULT 1e2", .decimal(ConnectDecimal(10_000, scale: 2))),
    ])
    func defaultsAreDebeziums(declaration: String, expected: ConnectValue) throws {
        var catalog = SchemaCatalog()
        let change = catalog.apply("CREATE TABLE t (c \(declaration))", database: "d").first
        let id = try #require(change?.table)
        let column = try #require(change?.definition?.columns.first)
        let config = MySQLConfig([:], host: "h", MySQLClass.dialect)
        let converter = try ColumnConverter(column, of: id, config, charset: .utf8)
        #expect(try converter.defaultValue(of: column, config) == expected)
    }
}

@Suite struct WatermarkTests {
    @Test func aCancelledChunkKeepsTheWatermarkOfItsSuccessor() async throws {
        let (wakes, reader) = AsyncStream<Void>.makeStream()
        let marks = LogWatermarks { reader.yield() }
        let successor = Task {
            _ = try await marks.pass(id: "new", type: "t", at: .init(file: "b.1", position: 9))
        }
        defer { successor.cancel() }
        for await _ in wakes { break }
        let cancelled = Task {
            withUnsafeCurrentTask { $0?.cancel() }
            _ = try await marks.pass(id: "old", type: "t", at: .init(file: "b.1", position: 4))
        }
        await #expect(throws: CancellationError.self) { try await cancelled.value }
        let mark = try #require(marks.take())
        try #require(mark.id == "new")
        mark.passed.yield(nil)
        try await successor.value
    }
}
