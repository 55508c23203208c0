import ConnectCore
import Logging
import MartletConnect
import PostgresWire
import Testing

@testable import PostgresConnector

/// Tests the queries of the polling sources and how they process the results.
@Suite struct PollingTests {
    private let types = PostgresTypes(
        Dictionary(
            uniqueKeysWithValues: [
                (20, "int8"), (25, "text"), (1114, "timestamp"), (1184, "timestamptz"),
                (1700, "numeric"), (1560, "bit"), (869, "inet"), (1083, "time"), (790, "money"),
            ].map { oid, name in
                (
                    UInt32(oid),
                    PostgresTypes.Entry(
                        name: name, kind: "b", base: 0, baseModifier: -1, element: 0, labels: "")
                )
            }))

    private func settings(_ more: [String: String]) throws -> PollingSettings {
        try PollingSettings(
            config: [
                "connection.url": "jdbc:postgresql://db/shop", "connection.user": "me",
                "mode": "bulk", "topic.prefix": "shop-",
            ].merging(more) { $1 })
    }

    private func column(
        _ name: String, _ type: UInt32, _ modifier: Int32 = -1
    ) -> ResultColumn {
        ResultColumn(name: name, table: 1, number: 1, type: type, modifier: modifier)
    }

    private func row(_ values: [String?]) throws -> RowText {
        var body: [UInt8] = [0, UInt8(values.count)]
        for value in values {
            let length = value.map { UInt32($0.utf8.count) } ?? .max
            body += (0..<4).map { UInt8(truncatingIfNeeded: length >> (24 - 8 * $0)) }
            body += Array((value ?? "").utf8)
        }
        return try RowText(dataRow: body)
    }

    private func poll(
        _ more: [String: String], _ columns: [ResultColumn], after offset: PollOffset = .init()
    ) throws -> TablePoll {
        let settings = try settings(more)
        let zone = try #require(TimeZoneOffsets(settings.zone))
        var poll = TablePoll(
            TableName(schema: "public", name: "goods"), settings, zone, after: offset)
        poll.format = try ResultFormat(
            "goods", columns, required: columns.map { _ in false }, types, settings, zone,
            Logger(label: "test"))
        return poll
    }

    // MARK: Statements

    @Test(arguments: [
        ("bulk", #"SELECT * FROM "public"."goods""#),
        (
            "incrementing",
            #"SELECT * FROM "public"."goods" WHERE "id" > 7 ORDER BY "id" ASC"#
        ),
        (
            "timestamp",
            #"SELECT * FROM "public"."goods" WHERE COALESCE("at", "born") "#
                + #"> '1970-01-01 00:00:01.000000+00:00:00' AND COALESCE("at", "born") "#
                + #"< '1970-01-01 00:00:02.000000+00:00:00' ORDER BY COALESCE("at", "born") ASC"#
        ),
    ])
    func newRowsAreSelected(mode: String, statement: String) throws {
        let poll = try poll(
            [
                "mode": mode, "incrementing.column.name": "id",
                "timestamp.column.name": "at,born",
            ], [], after: PollOffset(number: 7, time: 1_000_000))
        #expect(poll.statement(before: 2_000_000) == statement)
    }

    @Test func extendsCustomQueriesWithTheirColumnSpelling() throws {
        let settings = try settings([
            "mode": "timestamp+incrementing", "query": "SELECT * FROM a JOIN b USING (id); ",
            "incrementing.column.name": "id", "timestamp.column.name": "at",
            "quote.sql.identifiers": "never", "query.suffix": "LIMIT 5",
            "db.timezone": "Asia/Tokyo",
        ])
        let zone = try #require(TimeZoneOffsets(settings.zone))
        let poll = TablePoll(nil, settings, zone, after: PollOffset())
        let start = "'1970-01-01 09:00:00.000000+09:00:00'"
        let end = "'1970-01-01 09:00:01.000000+09:00:00'"
        #expect(
            poll.statement(before: 1_000_000)
                == "SELECT * FROM a JOIN b USING (id) WHERE at < \(end) AND ((at = \(start) AND "
                + "id > -1) OR at > \(start)) ORDER BY at, id ASC LIMIT 5")
        #expect(poll.topic == "shop-")
    }

    // MARK: Offsets

    /// A timestamp counts as read only after all rows that share it have been emitted.
    @Test func rowsWithSameTimestampShareOffset() throws {
        var poll = try poll(
            ["mode": "timestamp", "timestamp.column.name": "at"],
            [column("at", 1184), column("name", 25)])
        let times = ["00:00:01+00", "00:00:02.5+00", "00:00:02.5+00", "00:00:03+00"]
        let rows = try times.map { try row(["1970-01-01 " + $0, "x"]) }
        var records = try poll.records(Array(rows[..<2]), isEnd: false)
        #expect(records.count == 1)
        records += try poll.records(Array(rows[2...]), isEnd: true)
        let second: ConnectMap = ["timestamp": .int64(1000), "timestamp_nanos": .int64(0)]
        #expect(
            records.map(\.sourceOffset) == [
                second, second,
                ["timestamp": .int64(2500), "timestamp_nanos": .int64(500_000_000)],
                ["timestamp": .int64(3000), "timestamp_nanos": .int64(0)],
            ])
        #expect(records[0].sourcePartition == ["protocol": "1", "table": "public.goods"])
        #expect(records[0].record.topic == "shop-goods")
    }

    @Test func storesIncrementingAndTimestampOffsetPerRow() throws {
        var poll = try poll(
            [
                "mode": "timestamp+incrementing", "incrementing.column.name": "ID",
                "timestamp.column.name": "at", "db.timezone": "+02:00",
            ], [column("id", 20), column("at", 1114)])
        let record = try #require(
            try poll.records([row(["5", "1970-01-01 02:00:00.000007"])], isEnd: false).first)
        #expect(
            record.sourceOffset == [
                "incrementing": .int64(5), "timestamp": .int64(0), "timestamp_nanos": .int64(7000),
            ])
        #expect(PollOffset(record.sourceOffset) == PollOffset(number: 5, time: 7))
        #expect(PollOffset(["timestamp": .int64(-1500)]).time == -1_500_000)
        #expect(throws: (any Error).self) { try poll.records([row([nil, nil])], isEnd: false) }
    }

    // MARK: Types

    @Test(
        arguments: [
            ("none", "12.50", 2, ConnectValue.decimal(ConnectDecimal(1250, scale: 2))),
            ("none", "3", 0, .decimal(ConnectDecimal(3))), ("precision_only", "3", 0, .int32(3)),
            ("precision_only", "12.50", 2, .decimal(ConnectDecimal(1250, scale: 2))),
            ("best_fit", "12.50", 2, .float64(12.5)), ("best_fit_eager_double", "3", 0, .int32(3)),
        ] as [(String, String, Int32, ConnectValue)])
    func appliesNumericMapping(
        mapping: String, text: String, scale: Int32, value: ConnectValue
    ) throws {
        var poll = try poll(
            ["numeric.mapping": mapping], [column("n", 1700, (8 << 16 | scale) + 4)])
        let record = try #require(try poll.records([row([text])], isEnd: true).first)
        #expect(record.record.value.value.struct?.values == [value])
        let schema = try #require(record.record.value.schema)
        #expect(schema.name == "goods" && schema.fields[0].schema.isOptional)
        #expect(record.sourceOffset.isEmpty && record.sourcePartition == ["table": "goods"])
    }

    @Test func readsNumericWithoutScaleAtScale127() throws {
        var poll = try poll([:], [column("price", 1700)])
        let record = try #require(try poll.records([row(["-7.25"])], isEnd: true).first)
        let number = try #require(ConnectDecimal("-7.25" + String(repeating: "0", count: 125)))
        #expect(record.record.value.value.struct?.values == [.decimal(number)])
        #expect(record.record.value.schema?.fields[0].schema.parameter("scale") == "127")
    }

    @Test func readsNumericWithNegativeScale() throws {
        var poll = try poll(
            ["numeric.mapping": "best_fit"], [column("n", 1700, (2 << 16 | 0x7fe) + 4)])
        let record = try #require(try poll.records([row(["9900"])], isEnd: true).first)
        #expect(record.record.value.value.struct?.values == [.int16(9900)])
    }

    @Test func reportsValuesThatDoNotFit() throws {
        var poll = try poll(
            ["numeric.mapping": "BEST_FIT"], [column("price", 1700), column("from", 869)])
        #expect(try poll.records([row(["7.00", "::1"])], isEnd: true).count == 1)
        let error = #expect(throws: (any Error).self) {
            try poll.records([row(["7.25", "::1"])], isEnd: true)
        }
        #expect("\(try #require(error))".contains("the value 7.25 of column price does not fit"))
    }

    @Test func mapsOtherTypesAsJDBCDriverDoes() throws {
        var poll = try poll(
            ["timestamp.granularity": "micros_iso_datetime_string", "db.timezone": "Asia/Tokyo"],
            [
                column("bits", 1560, 4), column("flag", 1560, 1), column("many", 1560, 9),
                column("time", 1083), column("money", 790), column("at", 1184),
            ])
        let values = ["0101", "1", "000000001", "10:00:00", "$1,000.50", "1970-01-01 00:00:00+00"]
        let record = try #require(try poll.records([row(values)], isEnd: true).first)
        #expect(
            record.record.value.value.struct?.values == [
                .int8(5), .boolean(true), .bytes(Array("000000001".utf8)), .date(3_600_000),
                .float64(1000.5), "1970-01-01T09:00:00.000000",
            ])
    }

    // MARK: Tables and settings

    @Test func tablesAreDividedInOrder() {
        #expect(Array(1...7).parts(atMost: 3).map(Array.init) == [[1, 2, 3], [4, 5], [6, 7]])
        #expect([1, 2].parts(atMost: 5).map(Array.init) == [[1], [2]])
        #expect([Int]().parts(atMost: 2).isEmpty)
        let tables = [
            TableName(schema: "a", name: #"odd ","#), TableName(schema: "b.c", name: "d"),
        ]
        #expect(TableName.list(tables.map(\.quoted).joined(separator: ",")) == tables)
    }

    @Test func matchesQualifiedAndUnqualifiedTableNames() throws {
        let all = [("a", "x"), ("a", "y"), ("b", "y"), ("b", "z")].map {
            TableName(schema: $0, name: $1)
        }
        func wanted(_ config: [String: String]) throws -> [String] {
            try TableSearch(settings: settings(config), log: Logger(label: "test")).wanted(all)
                .map(\.description)
        }
        #expect(try wanted(["table.whitelist": #"x,b.y,"b"."z""#]) == ["a.x", "b.y", "b.z"])
        #expect(try wanted(["table.blacklist": "a.y"]) == ["a.x", "b.y", "b.z"])
        #expect(throws: JDBCError.self) { try wanted([:]) }
        let patterns = ["table.include.list": #"a\..*,.*z"#, "table.exclude.list": "a.x"]
        #expect(try wanted(patterns) == ["a.y", "b.z"])
        #expect(try wanted(["table.names.qualify": "false"]) == ["x", "y", "z"])
        #expect(TableName.list(#""x""#) == [TableName(schema: "", name: "x")])
    }

    @Test func eachTableMatchesExactlyOneMapping() throws {
        let rules = try TableRules(
            settings(["timestamp.columns.mapping": "a.*:[at| born],.*y:[b]"]))
        #expect(
            try rules.timestampColumns(of: TableName(schema: "a", name: "x")) == ["at", "born"])
        for table in [TableName(schema: "a", name: "y"), TableName(schema: "b", name: "z")] {
            #expect(throws: JDBCError.self) { try rules.timestampColumns(of: table) }
        }
    }

    @Test func appliesTheIsolationLevel() throws {
        #expect(try settings([:]).begin == "BEGIN")
        #expect(
            try settings(["transaction.isolation.mode": "REPEATABLE_READ"]).begin
                == "BEGIN ISOLATION LEVEL repeatable read")
    }

    @Test(arguments: [
        (["mode": "timestamp"], "timestamp.column.name"),
        (["mode": "incrementing", "query": "SELECT 1"], "incrementing.column.name"),
        (["query": "SELECT 1", "table.whitelist": "a"], "table.whitelist"),
        (["table.whitelist": "a", "table.blacklist": "b"], "table.blacklist"),
        (["db.timezone": "Mars/Base"], "db.timezone"), (["table.types": "CHAIR"], "table.types"),
        (["catalog.pattern": "stock"], "catalog.pattern"),
        (["table.include.list": "a("], "table.include.list"),
        (["table.include.list": "a", "table.whitelist": "a"], "table.include.list"),
        (["timestamp.columns.mapping": "a:b"], "timestamp.columns.mapping"),
        (["incrementing.column.mapping": "a:"], "incrementing.column.mapping"),
        (["query": "SELECT 1", "topic.prefix": ""], "topic.prefix"),
        (["connection.url": "jdbc:mysql://db/x"], "connection.url"),
    ])
    func reportsInvalidSettings(config: [String: String], key: String) throws {
        #expect(PollingSettings.check(try settings(config)).map(\.key) == [key])
    }
}
