import ConnectCore
import Foundation
import MySQLCore
import Testing

/// Continues from the offsets and histories in Golden, whose README gives their origin.
@Suite struct StoredHistoryTests {
    private func lines(_ name: String) throws -> [String] {
        let file = URL(filePath: #filePath).deletingLastPathComponent().appending(
            path: "Golden/" + name)
        return try String(contentsOf: file, encoding: .utf8).split(separator: "\n").map(String.init)
    }

    private func catalog(
        _ history: some Sequence<String>, server: String = "p",
        at offset: BinlogOffset = BinlogOffset(file: "binlog.999999", position: 4)
    ) throws -> SchemaCatalog {
        var replay = HistoryReplay(
            SchemaCatalog(), server: server, dialect: SQLDialect(), upTo: offset
        ) { _ in true }
        for line in history { try replay.take(try HistoryRecord(parsing: Array(line.utf8))) }
        return replay.catalog
    }

    private func described(_ catalog: SchemaCatalog) -> [String] {
        catalog.tableIDs.filter { !["m", "signals"].contains($0.name) }.map { id in
            let columns = catalog[id]?.columns.map {
                "\($0.name) \($0.typeName) \($0.charset ?? "-")"
            }
            return "\(id.name) \(catalog[id]?.key ?? []): \(columns?.joined(separator: ", ") ?? "")"
        }
    }

    @Test(arguments: ["mariadb", "mysql"]) func opensWhatAa34933Stored(flavor: String) throws {
        let maps = try lines("aa34933/\(flavor)-offsets.jsonl").compactMap {
            PlainJSON.value(Array($0.utf8))?.map
        }
        let offsets = maps.compactMap { BinlogOffset($0) }
        try #require(offsets.count == 3)
        for (map, offset) in zip(maps, offsets) {
            let own = map.entries.filter { $0.key.string?.hasPrefix("incremental") == false }
            #expect(Set(offset.map().entries) == Set(own))
        }
        #expect(offsets[2].event == 3 && offsets[2].row > 500)
        let history = try lines("aa34933/\(flavor)-history.jsonl")
        let catalogs = try offsets.map { described(try catalog(history, server: "shop", at: $0)) }
        let items = #"items ["id"]: id INT -, name VARCHAR utf8mb4"#
        let later = [
            #"earlier ["id"]: id INT -, size ENUM utf8mb4, name VARCHAR utf8mb4, price DECIMAL -"#,
            #"items ["Id"]: Id BIGINT UNSIGNED -, note TEXT latin1, ok BOOLEAN -"#,
        ]
        for (found, expected) in zip(catalogs, [[items], later, later]) {
            #expect(found.filter { !$0.hasPrefix("ticks") } == expected)
        }
    }

    @Test func takesOverFromDebeziumAfterAnyStatementEvenIfItRepeatedRecords() throws {
        let history = try lines("debezium-history.jsonl")
        let records = try history.map { try HistoryRecord(parsing: Array($0.utf8)) }
        let streamed = records.filter { $0.position?["snapshot"] == nil }
        var ends: [Int64] = []
        for end in streamed.compactMap({ $0.position?["pos"]?.int64 }) where end != ends.last {
            ends.append(end)
        }
        let statements = try lines("debezium-statements.sql")
        try #require(ends.count == statements.count)
        let file = try #require(streamed.first?.position?["file"]?.string)
        var own = SchemaCatalog()
        for (statement, end) in zip(statements, ends) {
            _ = own.apply(statement, database: "shop")
            for repeated in [0, 3, 8] {
                let adopted = try catalog(
                    history + history.suffix(repeated), at: BinlogOffset(file: file, position: end))
                #expect(described(adopted) == described(own), "\(statement)")
            }
        }
    }

    @Test func correctsDebeziumsDefinitionsIfEarlierRecordsAreMissing() throws {
        let history = try lines("debezium-history.jsonl")
        func table(_ words: String) throws -> TableDefinition? {
            try catalog(history.filter { $0.contains(words) })[
                TableID(database: "shop", name: "users")]
        }
        #expect(
            try table("ADD a varchar")?.columns.map(\.charset) == [nil, "utf8", "latin1", "koi8r"])
        #expect(try table("MODIFY ID")?.key == ["ID"])
        #expect(try table("MODIFY ID")?.isInherited == true)
    }

    @Test func aDefinitionStaysInheritedUntilItIsReadFromTheServer() throws {
        let history = try lines("inherited-history.jsonl")
        let server = try #require(try HistoryRecord(parsing: Array(history[0].utf8)).server)
        let tables = try (1...3).map {
            try catalog(history.prefix($0), server: server)[
                TableID(database: server, name: "items")]
        }
        #expect(tables.map { $0?.isInherited } == [true, true, false])
        #expect(tables.map { $0?.columns[1].charset } == ["latin1", "latin1", "utf8mb4"])
    }

    @Test func aBlockingSnapshotOfDebeziumKeepsTheOtherTables() throws {
        let history = try lines("debezium-history.jsonl")
        let blocking = history[0].replacing(
            #""snapshot":"INITIAL""#, with: #""snapshot":"BLOCKING""#)
        #expect(try catalog(history + [history[0]]).tableIDs == [])
        #expect(try catalog(history + [blocking]).tableIDs == catalog(history).tableIDs)
    }
}
