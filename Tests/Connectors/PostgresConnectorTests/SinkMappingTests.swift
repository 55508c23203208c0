import ConnectCore
import KafkaText
import KafkaWire
import MartletConnect
import Testing

@testable import PostgresConnector

/// Tests how the JDBC sinks map records to statements and parameters.
@Suite struct SinkMappingTests {
    private static let key = ConnectSchema.struct(["id": .int32])
    private static let row = ConnectSchema.struct(
        name: "shop.Value", isOptional: true, ["id": .int32, "Name": .optionalString])
    private static let source = ConnectSchema.struct(["table": .string])
    private static let envelope = ConnectSchema.struct(
        name: "shop.Envelope", ["before": row, "after": row, "source": source, "op": .string])

    private static func data(_ schema: ConnectSchema, _ values: ConnectValue...) -> SchemaAndValue {
        SchemaAndValue(schema, .struct(ConnectStruct(schema, values)))
    }
    private static let flat = data(row, .int32(1), "robin")

    private static func event(_ operation: String) -> SchemaAndValue {
        data(
            envelope, operation == "d" ? flat.value : .null,
            ["d", "t"].contains(operation) ? .null : flat.value, data(source, "Birds").value,
            .string(operation))
    }

    private func row<Variant: SinkVariant>(
        _ variant: Variant.Type, _ config: [String: String], _ value: SchemaAndValue
    ) throws -> Row? {
        let url = ["connection.url": "jdbc:postgresql://db/shop?user=me"]
        let settings = try Variant.Settings(config: config.merging(url) { $1 })
        #expect(JDBCSink<Variant>.check(settings).isEmpty)
        var converter = RowConverter(try Variant.mapping(settings))
        let record = ConnectRecord(
            topic: "a.B-c", key: Self.data(Self.key, .int32(1)), value: value,
            headers: [ConnectHeader("h", SchemaAndValue(.string, "x"))])
        return try converter.row(
            SinkRecord(record, partition: 2, offset: 3, timestampType: nil), index: 0)
    }

    private func statement(_ row: Row?) -> String? {
        row?.shape.statement(types: [:], overridesIdentity: false).replacing("\"", with: "")
    }

    // MARK: Confluent and Aiven

    @Test(arguments: [
        ([:], #""a"."B-c""#), (["table.name.normalize": "true"], #""a_B_c""#),
        (["topics.to.tables.mapping": "x:y, a.B-c:s.t"], #""s"."t""#),
        (["table.name.format": #"db.S."${topic}""#], #""S"."a.B-c""#),
        (["quote.sql.identifiers": "NEVER", "insert.mode": "MULTI"], #""a"."b-c""#),
    ])
    func namesTheTable(config: [String: String], table: String) throws {
        #expect(try row(AivenJDBCSink.self, config, Self.flat)?.shape.table.quoted == table)
    }

    @Test func onlyConfluentAcceptsStringValues() throws {
        let value = SchemaAndValue(.string, "text")
        #expect(
            statement(try row(ConfluentJDBCSink.self, [:], value))
                == "INSERT INTO a.B-c (record_value) VALUES ($1)")
        #expect(throws: DataError.self) { try row(AivenJDBCSink.self, [:], value) }
    }

    @Test func truncatesNamesAsPostgresDoes() throws {
        let names = IdentifierRules(isQuoting: true)
        let longest = String(repeating: "a", count: IdentifierRules.maxLength)
        #expect(try names.identifier(longest) == longest)
        #expect(try names.identifier(longest + "b") == longest)
        #expect(try names.identifier(longest.dropLast() + "é") == longest.dropLast())
        #expect(throws: DataError.self) { try names.identifier("a\0") }
    }

    @Test func escapesDefaultValues() throws {
        var builder = SchemaBuilder(SchemaType.string)
        builder.defaultValue = "it's"
        let value = Self.data(.struct(["v": try builder.build()]), "x")
        #expect(
            try row(ConfluentJDBCSink.self, [:], value)?.shape.creation()
                == #"CREATE TABLE IF NOT EXISTS "a"."B-c" ("v" text DEFAULT 'it''s')"#)
    }

    @Test func legacyCalendarIsJulianBeforeTheReform() {
        let calendar = DateCalendar.legacy
        #expect(calendar.date(epochDay: -141_428) == (1582, 10, 4))
        #expect(calendar.date(epochDay: -141_427) == (1582, 10, 15))
        for day in stride(from: Int64(-2_000_000), to: -141_440, by: 997) {
            let date = DateCalendar.proleptic.date(epochDay: day)
            #expect(calendar.date(epochDay: calendar.day(namedLike: day)) == date)
        }
    }

    // MARK: Debezium

    private static let keyed = ["primary.key.mode": "record_key", "collection.name.format": "t"]

    @Test(
        arguments: [
            ([:], "c", "INSERT INTO t (id, name) VALUES ($1, $2)"),
            (["insert.mode": "UPDATE"], "u", "UPDATE t SET name = $2 WHERE id = $1"),
            ([:], "d", nil), (["delete.enabled": "true"], "d", "DELETE FROM t WHERE id = $1"),
            ([:], "t", nil), (["truncate.enabled": "true"], "t", "TRUNCATE TABLE t"),
            (
                [
                    "delete.enabled": "true", "primary.key.mode": "record_value",
                    "primary.key.fields": "Name,other",
                ], "d", "DELETE FROM t WHERE name = $1"
            ),
            (
                ["primary.key.mode": "record_header", "field.include.list": "a.B-c:id"], "r",
                "INSERT INTO t (h, id) VALUES ($1, $2)"
            ),
            (
                ["field.exclude.list": "Name", "insert.mode": "upsert"], "c",
                "INSERT INTO t (id) VALUES ($1) ON CONFLICT (id) DO NOTHING"
            ),
            (
                [
                    "collection.name.format": "${topic}_${source.table}",
                    "quote.identifiers": "true",
                ],
                "c", "INSERT INTO a_B-c_Birds (id, Name) VALUES ($1, $2)"
            ),
        ] as [([String: String], String, String?)])
    func appliesChangeEvents(config: [String: String], operation: String, expected: String?) throws
    {
        let config = Self.keyed.merging(config) { $1 }
        #expect(
            statement(try row(DebeziumJDBCSink.self, config, Self.event(operation))) == expected)
    }

    @Test func appliesFlatRecordsTombstonesAndCloudEvents() throws {
        let config = Self.keyed.merging(["delete.enabled": "true"]) { $1 }
        let cloud = ConnectSchema.struct(name: "a.CloudEvents.Envelope", ["data": Self.envelope])
        let change = Self.data(.struct(name: "a.SchemaChangeValue", ["ddl": .string]), "x")
        let operations = try [Self.flat, .null, Self.data(cloud, Self.event("d").value), change]
            .map { try row(DebeziumJDBCSink.self, config, $0)?.shape.operation }
        #expect(operations == [.insert, .delete, .delete, nil])
    }

    /// A statement without a key would change every row.
    @Test func rejectsRecordsWithoutTheKeyFields() {
        let config = Self.keyed.merging(["delete.enabled": "true", "primary.key.fields": "x"]) {
            $1
        }
        #expect(throws: DataError.self) { try row(DebeziumJDBCSink.self, config, .null) }
    }

    @Test func reductionKeepsTheLastRowAndAllDeletes() throws {
        let config = Self.keyed.merging(["delete.enabled": "true"]) { $1 }
        let rows = try ["c", "d", "c", "u"].compactMap {
            try row(DebeziumJDBCSink.self, config, Self.event($0))
        }
        #expect(Row.lastOfEachKey(rows).map(\.shape.operation) == [.delete, .insert])
    }

    private func encoding(
        _ type: SchemaType, _ name: String?, _ parameters: [String: String] = [:]
    ) throws -> ColumnEncoding {
        var builder = SchemaBuilder(type)
        builder.name = name.map { "io.debezium." + $0 }
        builder.parameters = parameters.map { .init("__debezium.source.column." + $0, $1) }
        let zone = try TimeZoneOffsets("Europe/Berlin", key: "")
        return DebeziumTypes(zone: zone, postgisSchema: "gis").encoding(try builder.build())
    }

    @Test(
        arguments: [
            ("time.NanoTimestamp", .int64(-1501), "1969-12-31 23:59:59.999998"),
            ("time.Timestamp", .int64(1_711_852_200_000), "2024-03-31 03:30:00"),
            ("time.Timestamp", .int64(.max), nil), ("time.MicroTimestamp", .int64(.min), nil),
            ("time.MicroTimestamp", .int64(InfiniteTimestamp.negative), "-infinity"),
            ("time.MicroTime", .int64(86_400_000_000), "24:00:00"),
            ("time.MicroDuration", .int64(-90_000_000_001), "-25:00:00.000001"),
            ("time.Date", .int32(-719_163), "0001-12-31 BC"),
            ("time.ZonedTimestamp", "-0043-03-15T12:00:00Z", "0044-03-15T12:00:00Z BC"),
            ("data.Bits", .bytes([1, 2]), "1000000001"),
            ("data.DoubleVector", .array([.float64(1), .float64(2.5)]), "[1.0,2.5]"),
            ("data.geometry.Point", "no struct", nil),
        ] as [(String, ConnectValue, String?)])
    func convertsLogicalValues(name: String, value: ConnectValue, text: String?) throws {
        let found = try encoding(value.type ?? .string, name).encode(value)
        #expect(found.map { String(decoding: $0, as: UTF8.self) } == text)
    }

    @Test(arguments: [0, 1])
    func limitsThePaddingOfBits(excess: Int) throws {
        var builder = SchemaBuilder(SchemaType.bytes)
        builder.name = "io.debezium.data.Bits"
        builder.parameters = [.init("length", String(DebeziumTypes.maxPaddedBits + excess))]
        let types = DebeziumTypes(zone: try TimeZoneOffsets("UTC", key: ""), postgisSchema: "")
        let text = types.encoding(try builder.build()).encode(.bytes([1]))
        #expect(text?.count == (excess == 0 ? DebeziumTypes.maxPaddedBits : 1))
    }

    @Test func rejectsDecimalsLargerThanAnyNumeric() {
        let bytes = [UInt8](repeating: 1, count: ColumnEncoding.maxDecimalBytes + 1)
        #expect(ColumnEncoding.text(.decimal(ConnectDecimal(unscaled: bytes, scale: 0))) == nil)
    }

    /// Any text is either parsed or rejected with an error that names its key.
    @Test func parsersAcceptOrRejectRandomText() throws {
        let pieces = [
            "\"", ".", ":", ",", "[", "]", "|", "/", "?", "&", "=", "%", "é", "\0", "a", "9", "-",
            "${source.", "}", "+", "UTC",
        ]
        let keys = [
            "connection.url", "table.name.format", "topics.to.tables.mapping", "db.timezone",
            "timestamp.columns.mapping", "incrementing.column.mapping",
        ]
        var random = SplitMix64(seed: 1)
        for round in 0..<210 {
            let text = (0...round % 7).compactMap { _ in pieces.randomElement(using: &random) }
            let key = keys[round % keys.count]
            var config = [
                "connection.url": "jdbc:postgresql://db/shop", "connection.user": "me",
                "mode": "bulk",
            ]
            config[key] = (key == "connection.url" ? "jdbc:postgresql://" : "a") + text.joined()
            let errors =
                JDBCSink<AivenJDBCSink>.check(try JDBCSinkSettings(config: config))
                + PollingSettings.check(try PollingSettings(config: config))
            #expect(errors.allSatisfy { $0.key == key })
        }
    }

    @Test func addsTheSRIDToGeometries() throws {
        let schema = ConnectSchema.struct(["wkb": .bytes, "srid": .int32])
        let value = Self.data(schema, .bytes([1, 7, 0, 0, 0, 0, 0, 0, 0]), .int32(4326)).value
        let geometry = try encoding(.struct, "data.geometry.Geometry")
        #expect(geometry.type == #""gis".geometry"#)
        #expect(geometry.encode(value) == Array("0107000020e610000000000000".utf8))
    }

    @Test(arguments: [
        (SchemaType.string, "VARCHAR", "varchar(3)"), (.string, "BPCHAR", "char(3)"),
        (.string, "INET", "inet"), (.int32, "SERIAL", "serial"), (.boolean, "BIT", "bit"),
        (.string, "text); DROP TABLE t; --", "text"),
    ])
    func keepsPropagatedSourceTypes(type: SchemaType, source: String, column: String) throws {
        #expect(try encoding(type, nil, ["type": source, "length": "3"]).type == column)
    }
}
