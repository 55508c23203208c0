import Iceberg
import KafkaRecords
import KafkaText
import RowConversion
import SchemaLanguages
import Testing

/// A column keeps its meaning, and a key its identity, whatever happens to their schemas.
@Suite struct MeaningTests {
    private static func time(_ name: String, _ type: String = "long") -> String {
        #"{"type":"\#(type)","logicalType":"\#(name)"}"#
    }

    private static func record(_ fields: String..., name: String = "R") -> String {
        #"{"type":"record","name":"\#(name)","fields":[\#(fields.joined(separator: ","))]}"#
    }

    @Test func aColumnHasOneUnit() throws {
        let nanos = Self.time("timestamp-nanos")
        let micros = Self.time("timestamp-micros")
        let histories = [
            [
                (nanos, "02", "f=1"), (micros, "02", "f=1000"),
                (Self.time("timestamp-millis"), "02", "f=1000000"),
            ],
            [
                (micros, "02", "f=1"), (nanos, "d00f", "f=1"),
                (nanos, "02", #"+{"f":"1970-01-01T00:00:00.000000001Z"}"#),
            ],
            [(#""long""#, "02", "f=1"), (micros, "02", "f=1"), (nanos, "d00f", "f=1")],
            [
                (nanos, "02", "f=1"),
                (Self.time("time-millis", "int"), "02", #"+{"f":"00:00:00.001"}"#),
            ],
            [
                (Self.time("date", "int"), "02", "f=1"),
                (micros, "00", #"+{"f":"1970-01-01T00:00:00Z"}"#),
            ],
            [(Self.time("time-millis", "int"), "01", #"+{"f":-1}"#)],
        ]
        for history in histories {
            let table = TestTable()
            for (type, hex, expected) in history { check(try table.add(avro: type, hex), expected) }
        }
    }

    @Test func aDatabasesChangedTypeIsNotApplied() {
        func event(_ type: String, _ name: String?, _ value: String) -> String {
            let logical = name.map { #","name":"io.debezium.time.\#($0)""# } ?? ""
            let field = #"{"field":"f","type":"\#(type)"\#(logical)}"#
            return connect(
                #"{"field":"after","type":"struct","fields":[\#(field)]}"#,
                #"{"op":"u","after":{"f":\#(value)}}"#)
        }
        let refusal = #"inapplicable: the type of field "f" has changed"#
        let histories = [
            [(event("int64", nil, "1"), "f=1"), (event("int64", "MicroTimestamp", "1"), refusal)],
            [(event("int64", "MicroTime", "1"), "f=1"), (event("int64", nil, "1"), refusal)],
            [
                (event("int32", "Time", "1"), "f=1"), (event("int64", "MicroTime", "2000"), "f=2"),
                (event("int64", "MicroTime", "2001"), refusal),
            ],
            [
                (event("int64", "MicroTimestamp", "1"), "f=1"),
                (event("string", "ZonedTimestamp", #""2024-03-01T10:00:00Z""#), refusal),
            ],
            [(event("string", nil, #""a""#), "f='a'"), (event("int32", nil, "1"), refusal)],
        ]
        for history in histories {
            let table = TestTable(.cdc)
            table.ownsColumns = true
            for (json, expected) in history { check(table.add(json), expected) }
        }
    }

    @Test func onlyOwnColumnsAreWidened() {
        let table = TestTable()
        table.ownsColumns = true
        check(table.add(#"{"a":1,"b":[1]}"#), "a=1 b=[1]")
        check(table.add(#"{"a":1.5,"b":[2,0.5]}"#), "widen([9, 11])")
        table.ownsColumns = false
        table.use(table.mapper.schema)
        check(table.add(#"{"a":1.5}"#), #"+{"a":1.5}"#)
    }

    @Test(arguments: [true, false]) func aRenamedFieldKeepsItsColumn(isOwn: Bool) throws {
        let table = TestTable()
        table.ownsColumns = isOwn
        let old = try table.register(.avro, Self.record(#"{"name":"mail","type":"int"}"#))
        let new = try table.register(
            .avro, Self.record(#"{"name":"Mail","type":"int","aliases":["mail"]}"#))
        check(try table.add(old, hex: "02"), "mail=1")
        check(try table.add(new, hex: "04"), isOwn ? "Mail=2" : "Mail_=2")
        check(try table.add(old, hex: "06"), isOwn ? "Mail=3" : "mail=3")
        let messages = try [
            "M { optional int32 a=1; }", "M { optional int32 b=1; }",
            "Other { optional int32 c=1; }",
        ]
        .map { try table.register(.protobuf, "message " + $0) }
        let rows = try (messages + [messages[0]]).map { try table.add($0, hex: "000801") }
        #expect(rows == ["a=1", isOwn ? "b=1" : "a=1", "c=1", isOwn ? "b=1" : "a=1"])
        let reused = try table.register(
            .protobuf, "message M { optional int32 z=1; optional int32 a=2; }")
        check(try table.add(reused, hex: "0008011002"), isOwn ? "z=1 a=2" : "a=1 a_=2")
        check(try table.add(messages[0], hex: "000801"), isOwn ? "z=1" : "a=1")
    }

    @Test func aBranchWithoutFieldsLeavesATrace() throws {
        let table = TestTable()
        let codec = try table.register(
            .protobuf,
            #"syntax="proto3"; message O { oneof e { E paid=1; E gone=2; } } message E {}"#)
        #expect(
            try ["0a00", "1200", ""].map { try table.add(codec, hex: "00" + $0) } == [
                "paid=true", "gone=true", "",
            ])
        check(table.add(#"{"event":{"Deleted":{}}}"#), #"+{"event":{"Deleted":{}}}"#)
        #expect(table.mapper.overflowingField == nil)
    }

    @Test func textFillsColumnsOfTimes() {
        let table = TestTable()
        let types: [IcebergType] = [
            .timestamp, .timestamptz, .time, .decimal(precision: 9, scale: 2),
        ]
        table.alter {
            $0 += types.enumerated().map { IcebergField(id: 40 + $0, name: "c\($0)", type: $1) }
        }
        let cases = [
            (
                #"{"c0":"1970-01-01 00:00:01","c2":"00:00:01.5","c3":"-12.50"}"#,
                "c0=1000000 c2=1500000 c3=-1250"
            ),
            (#"{"c0":"1970-01-01T00:00:01Z","c1":"1970-01-01T01:00:00+01:00"}"#, "c0=1000000 c1=0"),
            (#"{"c0":"1970-01-01T01:00:00+01:00"}"#, #"c0=0 +{"c0":"1970-01-01T01:00:00+01:00"}"#),
            (
                #"{"c1":"1970-01-01T00:00:00.0000019Z"}"#,
                #"c1=1 +{"c1":"1970-01-01T00:00:00.0000019Z"}"#
            ),
            (#"{"c2":"01:00:00+01:00","c3":"1e2"}"#, #"+{"c2":"01:00:00+01:00","c3":"1e2"}"#),
        ]
        for (json, expected) in cases { check(table.add(json), expected) }
    }

    @Test func keysFillColumnsAndKeepTheirIdentity() throws {
        let table = TestTable(.upsert)
        _ = try table.register(.avro, #""null""#)
        func add(_ schema: String, _ hex: String, _ value: String = #"{"v":1}"#) throws -> (
            String, [UInt8]
        ) {
            let prefix = MessagePrefix(schemaID: try table.register(.avro, schema).id).bytes
            let row = table.add(Array(value.utf8), key: prefix + (Hex.decode(hex.utf8) ?? []))
            return (row, table.mapper.keys.identity)
        }
        let id = #"{"name":"id","type":"int"}"#
        let zone = #"{"name":"zone","type":"int","default":3}"#
        _ = try add(Self.record(zone, id), "0602")
        let rules = try #require(table.mapper.keys.neededRules)
        table.mapper = RowMapper(mode: .upsert, keyRules: rules)
        let changed = Self.record(zone.replacing("3", with: "4"), id)
        #expect(try add(changed, "0602").1 == add(Self.record(id), "02").1)
        #expect(try add(changed, "0802").1 != add(Self.record(id), "02").1)
        table.use(KafkaColumns.schema)
        check(table.add([], key: [0, 0, 0, 9, 9, 2]), "bad: its key has schema ID 2313")
        let (row, identity) = try add(Self.record(id), "02")
        #expect(row == "v=1 id=1" && !identity.isEmpty)
        #expect(try add(Self.record(#"{"name":"id","type":"long"}"#), "02").1 == identity)
        #expect(try add(Self.record(zone, id), "0602").1 == identity)
        #expect(try add(Self.record(zone, id), "0802").1 != identity)
        #expect(try add(Self.record(id, name: "Other"), "02").1 != identity)
        #expect(
            try add(Self.record(id, name: #"New","aliases":["R"],"doc":""#), "02").1 == identity)
        #expect(try add(Self.record(id), "02", #"{"id":null}"#).0 == "")
        #expect(try add(Self.record(id), "0202") == ("v=1", []))
        #expect(try add(#""string""#, "0261").0 == "v=1 key='a'")
        #expect(try add(#""string""#, "02ff").0 == "v=1")
        check(
            table.add(Array(#"{"v":2}"#.utf8), key: Array(#"{"id":"x","k":1}"#.utf8)),
            #"v=2 k=1 +{"id":"x"}"#)
        #expect(table.mapper.keys.identity.isEmpty)
    }

    @Test func aHeaderCanHaveTheSchemasID() throws {
        let table = TestTable()
        _ = try table.register(.protobuf, "message A {} message B { optional int32 n=1; }")
        func add(_ header: [UInt8]) -> String {
            let headers = [RecordHeader(key: SchemaID.valueHeader, value: header)]
            return table.add(Record(key: nil, value: [8, 5], headers: headers))
        }
        check(add([1] + repeatElement(0, count: 16) + [2, 2]), "n=5")
        check(add([0, 0, 0, 0, 0, 2, 2]), "n=5")
        check(add([1, 0]), "bad: __value_schema_id")
    }
}
