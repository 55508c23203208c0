import ConnectCore
import Foundation
import MartletConnect
import MySQLSchema
import MySQLWire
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
        #expect(
            try errors(["read.only": "true", "signal.data.collection": "a.b"]) == ["read.only"])
        #expect(try errors(["database.history": "com.example.H"]) == ["schema.history.internal"])
        #expect(throws: (any Error).self) { try errors(["database.requireSSL": "true"]) }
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

@Suite struct OffsetTests {
    private let uuid = "3e11fa47-71ca-11e1-9e33-c80aa9429562"

    private func offset(_ file: String, _ position: Int64, _ gtids: String? = nil) -> BinlogOffset {
        var offset = BinlogOffset(file: file, position: position)
        offset.gtids = gtids.flatMap { GTIDSet("\(uuid):\($0)") }
        return offset
    }

    @Test func survivesStorage() {
        var stored = offset("b.000002", 9, "1-4")
        (stored.event, stored.row, stored.identity, stored.isInSnapshot) = (2, 3, "i", true)
        #expect(BinlogOffset(stored.map()) == stored)
        #expect(
            BinlogOffset(["file": .string("b"), "pos": .int64(4), "gtids": .string("x")]) == nil)
    }

    @Test func aStatementIsRecoveredOnlyIfItIsNotStreamedAgain() {
        func isRecovered(_ recorded: BinlogOffset, at stored: BinlogOffset) -> Bool {
            stored.includes(recorded, gtid: nil) { _ in true }
        }
        let statement = offset("b.999999", 50, "1-4")
        #expect(!isRecovered(statement, at: offset("b.999999", 50, "1-4")))
        #expect(isRecovered(statement, at: offset("other.000001", 4, "1-5")))
        #expect(!isRecovered(statement, at: offset("b.999999", 49)))
        #expect(isRecovered(statement, at: offset("b.999999", 50)))
        #expect(isRecovered(statement, at: offset("b.1000000", 4)))
    }
}
