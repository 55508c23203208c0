import ConnectCore
import Logging
import Testing

@testable import ChangeCapture

/// Returns the settings of a database with schemas, with the prefix `shop` and `more`.
func captureSettings(_ more: [String: String] = [:], skipsLogEvents: Bool = false)
    -> CaptureSettings
{
    let dialect = CaptureDialect(
        name: "test", namespace: .schema, source: SourceBlock.schema(name: "Source", [:]),
        snapshotModes: ["initial", "initial_only", "configuration_based"],
        skipsLogEvents: skipsLogEvents)
    return CaptureSettings(["topic.prefix": "shop"].merging(more) { $1 }, dialect)
}

/// Tests the names, formats and records that all change data capture sources share.
@Suite struct RecordTests {
    private static let birds = TableName(schema: "public", name: "birds")
    private static let text = DeclaredType(name: "text", isCharacterType: true, length: 9, scale: 0)

    @Test(.timeLimit(.minutes(5)))
    func theConfiguredWaitReplacesThePauseBeforeARetry() async throws {
        let retries = RetryPolicy(captureSettings(["retriable.restart.connector.wait.ms": "50"]))
        let start = ContinuousClock.now
        #expect(retries.failure(after: "lost", pause: .seconds(3600)) == nil)
        _ = try await retries.attempt { [] }
        #expect(start.duration(to: .now) >= .milliseconds(50))
    }

    /// Returns the format of a table with the required key `id` and the optional column `my name`.
    private func format(_ settings: CaptureSettings, _ table: TableName = birds) throws
        -> TableFormat
    {
        let columns = [("id", ConnectSchema.string), ("my name", .optionalString)].enumerated().map
        {
            TableColumn(
                index: $0, name: $1.0, type: Self.text, schema: SchemaBuilder($1.1), zero: "")
        }
        return try TableFormat(
            table, columns: columns, primaryKey: ["id"], settings, Logger(label: "test"))
    }

    // MARK: Names

    @Test(arguments: [
        ("none", "1my-shop.public.birds.Envelope", "my name"),
        ("AVRO", "_1my_shop.public.birds.Envelope", "my_name"),
        ("avro_unicode", "_u0031my_u002dshop.public.birds.Envelope", "my_u0020name"),
    ])
    func namesAreAdjustedForAvro(mode: String, schema: String, field: String) throws {
        let format = try format(
            captureSettings([
                "topic.prefix": "1my-shop", "schema.name.adjustment.mode": mode,
                "field.name.adjustment.mode": mode,
            ]))
        #expect(format.topic == "1my-shop.public.birds" && format.envelope.name == schema)
        #expect(format.envelope.field("after")?.schema.fields.map(\.name) == ["id", field])
    }

    @Test(arguments: [
        ("Schema", "shop.a_b.caf_"), ("SchemaUnicode", "shop.a_u005fb.caf_u00e9"),
        ("Default", "shop.caf_"),
    ])
    func topicsFollowTheStrategy(strategy: String, topic: String) {
        let name = "io.debezium.schema.\(strategy)TopicNamingStrategy"
        let names = captureSettings(["topic.naming.strategy": name]).names
        #expect(names.topic(of: TableName(schema: "a_b", name: "caf\u{e9}")) == topic)
    }

    @Test(arguments: [
        ("public.A_1", "PUBLIC.a_1", true), ("publicxa", "public.a", true),
        ("public.a", "publicxa", false), ("public.ab", "public.a", false),
        ("a\u{e9}b", "a.b", true), ("a\u{7f}", "a_", false), ("a-b", "A-B", true),
    ])
    func plainNamesMatchAsRegularExpressions(name: String, pattern: String, matches: Bool) throws {
        #expect(try NamePattern(pattern).matches(name) == matches)
        #expect(try NamePattern("(\(pattern))").matches(name) == matches)
    }

    @Test(arguments: ["a(", "v{1", "[[:digit:]]"])
    func invalidPatternIsAnError(pattern: String) {
        let error = #expect(throws: DataError.self) { try NamePattern(pattern) }
        #expect(error?.description.contains(pattern) == true)
    }

    @Test func snapshotFollowsTheIncludeList() {
        let filters = captureSettings(["table.include.list": "s.z,s.*"]).filters
        let tables = ["b", "z", "a"].map { TableName(schema: "s", name: $0) }
        #expect(filters.snapshotOrder(of: tables).map(\.name) == ["z", "a", "b"])
    }

    // MARK: Values

    @Test func truncatesByUTF16Units() {
        #expect(ColumnMask.truncate(length: 2).apply(to: "a😀", of: Self.text) == "a?")
        #expect(ColumnMask.truncate(length: 1).apply(to: "e\u{301}", of: Self.text) == "e")
    }

    @Test func specialDecimalsAreSpelledAsInDebezium() throws {
        let type = HandlingModes(decimals: .string).decimal(precision: 5, scale: 2)
        let values = try ["NaN", "Infinity", "-Infinity", "1.5"].map { try type.convert($0) }
        #expect(values == ["NAN", "POSITIVE_INFINITY", "NEGATIVE_INFINITY", "1.50"])
        #expect(throws: DataError.self) {
            try HandlingModes().decimal(precision: 5, scale: 2).convert("NaN")
        }
    }

    @Test func negativeScaleOmitsZeros() throws {
        let type = HandlingModes().decimal(precision: 5, scale: -2)
        #expect(try type.convert("-12300") == .decimal(ConnectDecimal(-123, scale: -2)))
        #expect(type.zero == .decimal(ConnectDecimal(0, scale: -2)))
    }

    @Test(arguments: [("warn", 0, false), ("warn", 1, true), ("skip", 1, true), ("fail", 1, false)])
    func unconvertibleValueIsNullOnlyIfAllowed(mode: String, bad: Int, isNull: Bool) throws {
        let format = try format(captureSettings(["event.converting.failure.handling.mode": mode]))
        let row = try? format.row { index throws(DataError) in
            if index == bad { throw DataError("bad") }
            return "good"
        }
        #expect(row?.value.values == (isNull ? ["good", .null] : nil))
    }

    // MARK: Records

    @Test(arguments: [
        ("none", false, "d-c"), ("u", false, ""), ("d", false, "c"), ("c", false, "d-"),
        ("u", true, ""), ("d", true, "d-c"),
    ])
    func keyChangeIsDeleteAndCreate(skipped: String, skipsLogEvents: Bool, expected: String) throws
    {
        let settings = captureSettings(
            ["skipped.operations": skipped], skipsLogEvents: skipsLogEvents)
        let format = try format(settings)
        let records = ChangeRecords(settings).update(
            format, old: try format.row { _ in "a" }, new: try format.row { _ in "b" },
            source: .null)
        #expect(records.map { $0.value.value.struct?["op"]?.string ?? "-" }.joined() == expected)
    }

    private struct Tables: SnapshotSource {
        var batches: ArraySlice<RowBatch>

        mutating func nextBatch() -> RowBatch? { batches.popFirst() }
        func source(of table: TableName, _ mark: SnapshotMark) -> ConnectValue {
            .string(mark.rawValue)
        }
        func offset(isLast: Bool) -> ConnectMap { ["last": .boolean(isLast)] }
    }

    @Test(arguments: [
        (
            [3, 2, 0],
            ["first", "true", "last_in_data_collection", "first_in_data_collection", "last"]
        ),
        ([0, 1, 1], ["last_in_data_collection", "last"]), ([0], []),
    ])
    func snapshotMarksItsFirstAndLastRows(sizes: [Int], marks: [String]) async throws {
        let settings = captureSettings()
        let batches = try sizes.enumerated().map { index, size in
            let format = try format(settings, TableName(schema: "s", name: "t\(index)"))
            return RowBatch(format, Array(repeating: try format.row { _ in "a" }, count: size))
        }
        var snapshot = InitialSnapshot(Tables(batches: batches[...]), ChangeRecords(settings))
        var records: [SourceRecord] = []
        while let next = try await snapshot.next() { records += next }
        #expect(records.map { $0.record.value.value.struct?["source"]?.string } == marks)
        #expect(records.map { $0.sourceOffset["last"]?.boolean } == marks.map { $0 == "last" })
    }
}
