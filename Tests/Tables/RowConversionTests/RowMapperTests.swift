import Iceberg
import KafkaRecords
import KafkaText
import KafkaWire
import RowConversion
import SchemaLanguages
import Testing

@Suite struct RowMapperTests {
    @Test func jsonFitsExactlyOrOverflows() {
        let table = TestTable()
        let cases = [
            (#"{"later":[],"n":1,"d":0.5,"s":"a"}"#, #"n=1 d=0.5 s='a' +{"later":[]}"#),
            (#"{"new":1,"n":1.5}"#, #"new=1 +{"n":1.5}"#),
            (#"{"s":"b","d":2,"n":1200e-2}"#, "n=12 d=2.0 s='b'"),
            (#"{"n":9007199254740993.0}"#, "n=9007199254740993"),
            (#"{"n":0e99999999999,"d":1e20}"#, "n=0 d=1e+20"),
            (#"{"d":9007199254740993}"#, #"+{"d":9007199254740993}"#),
            (#"{"d":9007199254740993.0}"#, #"d=9007199254740992.0 +{"d":9007199254740993.0}"#),
            (#"{"d":0.10000000000000001}"#, "d=0.1"),
            (#"{"d":0.100000000000000001}"#, #"d=0.1 +{"d":0.100000000000000001}"#),
            (#"{"d":1e999}"#, #"+{"d":1e999}"#), (#"{"d":1e-999}"#, #"d=0.0 +{"d":1e-999}"#),
            (#"{"n":9223372036854775808}"#, #"+{"n":9223372036854775808}"#),
            (#"{"n":"1"}"#, #"+{"n":"1"}"#), (#"{"s":1}"#, #"s='1' +{"s":1}"#),
            (#"{"s":{"a":1}}"#, #"s='{"a":1}' +{"s":{"a":1}}"#),
            (#"{"mixed":[1,"a"]}"#, #"mixed=[1 null] +{"mixed":[1,"a"]}"#),
            (#"{"n":"x","n":3,"gone":1,"gone":null}"#, "n=3"),
            (#"{"later":"x","later":4}"#, "later=4"),
            (#"{"gone":[{"a":1,"a":{}}]}"#, #"+{"gone":[{"a":{}}]}"#),
            (#"{"s":"é, then more than a word\\, \"é\""}"#, #"s='é, then more than a word\, "é"'"#),
            ("{\"s\":\"a raw tab:\t, in a word\"}", "bad: control character"),
            (#"{"n":{},"N":null}"#, #"+{"n":{}}"#), (#"{"N":1,"n":2}"#, "n=2 N_=1"),
            (#"{"o":{"p":1},"o.p":2}"#, "o={1} o.p_=2"), (#"{"":1}"#, #"+{"":1}"#),
            (#"{"o":{"p":"x","q":{}}}"#, #"o={null} +{"o":{"q":{},"p":"x"}}"#),
            (#"{"_kafka_offset":1}"#, "_kafka_offset_=1"), (#"{"_deleted":1}"#, "_deleted_=1"),
            (#"{"_deleted_":2,"_deleted":3}"#, "_deleted_=3 _deleted__=2"),
            ("{\"é\":1,\"e\u{301}\":2}", "é=1 e\u{301}=2"),
            ("[1]", "bad: neither a JSON object"), ("", "bad: is empty"),
            (#"{"n":1}x"#, "bad: byte 7"), ("\u{feff}{\"n\":1.0}\r\n", "n=1"),
            (#"{"schema":"v1","payload":1}"#, "schema='v1' payload=1"),
            (#"{"schema":null,"payload":{"n":5}}"#, "n=5"),
            (#"{"schema":null,"payload":null}"#, "skip"),
            (#"{"schema":null,"payload":2,"n":6}"#, "n=6 payload=2"),
        ]
        for (json, expected) in cases { check(table.add(json), expected) }
        for (before, after) in [(0, 0), (8, 1), (0, 20)] {
            let text =
                repeatElement(65, count: before) + [UInt8.max] + repeatElement(65, count: after)
            check(table.add(Array(#"{"s":""#.utf8) + text + #""}"#.utf8), "bad: not valid UTF-8")
        }
        check(table.add(#"{""#.utf8 + [0xff] + #"":1}"#.utf8), "bad: not valid UTF-8")
        check(
            table.types,
            "n:long d:double s:string new:long mixed:[long] later:long N_:long o:{p:long} "
                + "o.p_:long _kafka_offset_:long _deleted_:long _deleted__:long "
                + "é:long e\u{301}:long schema:string payload:long")
        #expect(table.replaysAlike)
    }

    @Test func reasonsCanOmitValues() {
        let table = TestTable()
        table.mapper = RowMapper(mode: .cdc, hidesValues: true)
        check(table.add(#"{"op":"c","after":{"n":1,"s":"a"}}"#), "n=1 s='a'")
        table.alter { $0[5].isRequired = true }
        let cases = [
            (#"{"op":"c","after":{"n":"4711"}}"#, #"field "n": a string does not fit"#),
            (#"{"op":"c","after":{"n":4711.5}}"#, "a number does not fit"),
            (#"{"op":"c","after":4711}"#, "got an integer"), (#"{"op":"4711"}"#, "got a string"),
            ("4711", "starts with 0x34, "),
        ]
        for (json, reason) in cases { check(table.add(json), "bad: " + reason) }
    }

    @Test func versionsInterleaveAndColumnsArePromoted() throws {
        func decimal(_ precision: Int, _ scale: Int) -> String {
            #"{"type":"bytes","logicalType":"decimal","precision":\#(precision),"scale":\#(scale)}"#
        }
        func record(_ field: String) -> String {
            #"["null",{"type":"record","name":"S","fields":[{"name":"\#(field)","type":"int"}]}]"#
        }
        let int = #""int""#
        let long = #""long""#
        let millis = #"{"type":"long","logicalType":"timestamp-millis"}"#
        let histories: [[(type: String, hex: String, outcome: String, column: String)]] = [
            [
                (int, "02", "f=1", "int"), (long, "04", "f=2", "long"), (int, "06", "f=3", "long"),
                (#"["long","string"]"#, "0008", "f=4", "long"), (millis, "0a", "f=5", "long"),
                (#"["long","string"]"#, "0200", #"+{"f":{"string":""}}"#, "long"),
                (#"["null","string"]"#, "00", "", "long"),
            ],
            [
                (#""float""#, "0000c03f", "f=1.5", "float"),
                (#""double""#, "000000000000f03f", "f=1.0", "double"),
            ],
            [
                (decimal(3, 1), "0201", "f=1", "decimal(3,1)"),
                (decimal(9, 1), "0201", "f=1", "decimal(9,1)"),
                (decimal(9, 2), "020a", "f=1", "decimal(9,1)"),
                (decimal(9, 2), "0201", #"+{"f":0.01}"#, "decimal(9,1)"),
            ],
            [
                (record("a"), "00", "", "{a:int}"),
                (record("b"), "0202", "f={null 1}", "{a:int b:int}"),
            ],
            [
                (#""string""#, "00", "f=''", "string"),
                (#""bytes""#, "02ff", #"f='"/w=="' +{"f":"/w=="}"#, "string"),
            ],
            [
                (millis, "02", "f=1000", "timestamptz"),
                (long, "02", #"+{"f":1}"#, "timestamptz"),
            ],
        ]
        for history in histories {
            let table = TestTable()
            for step in history {
                check(try table.add(avro: step.type, step.hex), step.outcome)
                check(table.types, "f:" + step.column)
            }
            #expect(table.replaysAlike)
        }
    }

    @Test func otherEnginesChangeTheSchema() {
        let table = TestTable()
        check(table.add(#"{"dropped":1,"renamed":2}"#), "dropped=1 renamed=2")
        let types: [IcebergType] = [.int, .float, .decimal(precision: 3, scale: 3), .date]
        table.alter { fields in
            fields[6].name = "other"
            fields.remove(at: 5)
            fields.remove(at: 1)
            fields += types.enumerated().map { IcebergField(id: 40 + $0, name: "c\($0)", type: $1) }
        }
        check(
            table.add(#"{"c0":1,"c1":0.5,"c2":0.001,"c3":"1969-12-31"}"#), "c0=1 c1=0.5 c2=1 c3=-1")
        check(table.add(#"{"c3":"2023-02-29"}"#), #"+{"c3":"2023-02-29"}"#)
        check(table.add(#"{"c2":0.0001}"#), #"+{"c2":0.0001}"#)
        check(
            table.add(#"{"dropped":1,"renamed":2,"c0":2147483648,"c1":0.1,"c2":1E+2}"#),
            "c0=2147483648 c1=0.1 c2=x000000000000000000000000000186a0 dropped=1 renamed=2")
        check(
            table.types,
            "other:long c0:long c1:double c2:decimal(38,3) c3:date dropped:long renamed:long")
        #expect(table.mapper.schema.fields.suffix(3).map(\.id) == [52, 53, 54])
        table.alter { $0[5].isRequired = true }
        check(table.add("{}"), #"bad: "c0" is null, but its column is required"#)
        table.use(table.mapper.schema, lastID: 60, reservedNames: ["c3_day"])
        check(table.add(#"{"c0":1,"c3_day":1}"#), "c0=1 c3_day_=1")
        table.alter { $0[0].type = .string }
        check(table.add(#"{"c0":1}"#), "stop: _kafka_partition")
    }

    @Test func protobufFieldsComeInAnyOrder() throws {
        let table = TestTable()
        let text = """
            message First {} message Outer { message M { repeated sint32 r=1; optional P p=2;
              oneof o { int32 a=3; string b=4; } optional int32 d=5 [default=9];
              optional group G=6 { optional int32 x=1; } map<string,int32> m=7; } }
            message P { optional int32 x=1; optional int32 y=2; }
            """
        let codec = try table.register(.protobuf, text)
        let cases = [
            (
                "0801 12020801 0a020203 1801 12021002 220161 0804",
                "r=[-1 1 -2 2] p={1 2} m=[] b='a'"
            ),
            ("7801 7a0100 7b08017c 33080134 3a021001 3a021002", "r=[] m=[{'' 2}] g={1}"),
            ("1205 08", #"bad: field "p": invalid Protobuf data at byte 10: a value is truncated"#),
            ("2a00", "bad: wire type 0, got 2"),
            ("33", "bad: a group has no end"), ("00", "bad: field number"),
        ]
        for (hex, expected) in cases { check(try table.add(codec, hex: "040200" + hex), expected) }
        check(table.add(#"{"m":{"k":1}}"#), "m=[{'k' 1}]")
        check(table.add(#"{"m":{"k":null}}"#), "m=[{'k' null}]")
        check(try table.add(codec, hex: "00"), "")
        check(try table.add(codec, hex: "020a"), "bad: no message at the indexes [5]")
        check(try table.add(codec, hex: ""), "bad: message indexes")
        let edition =
            #"edition="2023"; option features.field_presence=IMPLICIT; message M { "#
            + "int32 i=1; int32 e=2 [features.field_presence=EXPLICIT]; }"
        check(try table.add(table.register(.protobuf, edition), hex: "00"), "i=0")
    }

    @Test func damagedAvroIsBad() throws {
        let cases = [
            (#""int""#, "8080808010", "not a valid int"), (#""int""#, "0200", "bytes remain"),
            (#""long""#, "ffffffffffffffffff02", "exceeds 64 bits"),
            (#""boolean""#, "02", "boolean"),
            (#""string""#, "01", #"field "f": invalid Avro data at byte 6: -1 is not a valid"#),
            (#"["int"]"#, "01", "no branch"),
            (#"{"type":"enum","name":"E","symbols":["A"]}"#, "02", "no symbol"),
            (#"{"type":"array","items":"null"}"#, "ffffffffffffffffff01 00", "1000000 values"),
        ]
        for (type, hex, reason) in cases {
            check(try TestTable().add(avro: type, hex), "bad: " + reason)
        }
    }

    @Test func theRegistryIsAskedOnceForEachSchema() throws {
        let table = TestTable()
        let codecs = try (0...RowLimits.schemas).map { _ in try table.register(.avro, #""int""#) }
        table.isRegistryDown = true
        check(try table.add(codecs[0], hex: "02"), #"wait("down")"#)
        table.isRegistryDown = false
        check(table.add([0, 0, 0, 9, 0]), "bad: schema ID 2304: not found")
        check(table.add([0, 0]), "bad: within its schema ID")
        for codec in codecs.dropLast() + [codecs[0]] { _ = try table.add(codec, hex: "02") }
        #expect(table.lookups == 2 + RowLimits.schemas)
        for codec in [codecs[RowLimits.schemas], codecs[0]] { _ = try table.add(codec, hex: "02") }
        #expect(table.lookups == 4 + RowLimits.schemas)
    }

    @Test func rawAndErrorRowsHaveTheRecordsMetadata() {
        let headers = [RecordHeader(key: "h", value: [2]), RecordHeader(key: "h", value: nil)]
        var record = Record(offset: Offset(5), timestamp: 3, key: [], value: [0], headers: headers)
        let table = TestTable(.upsert, isRaw: true)
        check(table.add(record), "value=x00")
        check(
            table.cells(isMetadata: true),
            "_kafka_partition=7 _kafka_offset=5 _kafka_timestamp=3000 _kafka_key=x "
                + "_kafka_headers=[{'h' x02} {'h' null}]")
        check(table.add(nil), "delete")
        check(table.add([1], key: nil), "bad: no key")
        check(table.add(nil, key: nil), "bad: no key")
        check(TestTable().add(nil), "skip")
        record = Record(timestamp: .max, key: nil, value: nil)
        table.use(KafkaColumns.errorSchema)
        #expect(
            table.mapper.mapError(record, partition: 1, reason: "why", into: &table.row) == .row)
        check(table.cells(isMetadata: false), "error='why'")
        check(table.cells(isMetadata: true), "_kafka_partition=1 _kafka_offset=0 _kafka_headers=[]")
    }

    @Test func changeEvents() throws {
        let table = TestTable(.cdc)
        let text = "__debezium_unavailable_value"
        let cases = [
            (#"{"after":{"id":1},"before":{"id":"ignored"},"op":"u"}"#, "id=1"),
            (#"{"after":null,"op":"d"}"#, "delete"), (#"{"op":"m"}"#, "skip"),
            (#"{"ts_ms":1}"#, "skip"),
            (#"{"op":"t"}"#, "truncate"), (#"{"op":"x"}"#, #"bad: got "x""#),
            (#"{"id":1}"#, "bad: mode=upsert"),
            (#"{"op":"c","after":"{}"}"#, "bad: expected a row"),
            (#"{"op":"c","after":{"s":"\#(text)!"}}"#, "s='\(text)!'"),
        ]
        for (json, expected) in cases { check(table.add(json), expected) }
        let placeholders = [
            #""\#(text)""#, #""\#(Base64.encode(Array(text.utf8)))""#, #"["\#(text)"]"#,
            "\(Array(text.utf8))", #"{"\#(text)":"\#(text)"}"#, #""{\"\#(text)\":\"\#(text)\"}""#,
            #"["b68a35a7-17ad-35b3-af2a-ae46edb4545a"]"#,
        ]
        for value in placeholders {
            check(
                table.add(#"{"op":"u","after":{"id":0.5,"v":\#(value)}}"#),
                #"inapplicable: field "v""#)
        }
        check(table.add(Array(#"{"op":"t"}"#.utf8), key: nil), "truncate")
        check(table.add(Array(#"{"op":"d"}"#.utf8), key: nil), "bad: no key")
        let after = #"{"field":"after","type":"struct","fields":[{"field":"n","type":"int32"}]}"#
        check(table.add(connect(after, #"{"op":"r","after":{"n":2}}"#)), "n=2")
        let avro = try table.register(
            .avro,
            """
            {"type":"record","name":"E","fields":[{"name":"before","type":["null",{"type":"record",
            "name":"V","fields":[{"name":"s","type":[{"type":"string","connect.default":"x"},
            "null"]}]}]},{"name":"after","type":["null","V"]},{"name":"op","type":"string"}]}
            """
        )
        check(try table.add(avro, hex: "00 02000261 0263"), "s='a'")
        check(try table.add(avro, hex: "00 0202 0275"), "")
        check(
            try table.add(avro, hex: "00 020038\(Hex.encode(text.utf8)) 0275"),
            #"inapplicable: field "s""#)
        let proto = try table.register(
            .protobuf,
            #"syntax="proto3"; message E { V after=2; string op=3; } message V { int32 n=1; }"#)
        check(try table.add(proto, json: #"{"op":"c","after":{}}"#), "n=0")
        check(table.types, "id:long s:string n:int")
    }

    @Test func limits() throws {
        func nested(_ depth: Int, _ inner: String) -> String {
            "{\"a\":\(String(repeating: "[", count: depth))\(inner)\(String(repeating: "]", count: depth))}"
        }
        func named(_ length: Int) -> String { "{\"\(String(repeating: "n", count: length))\":1}" }
        func decimal(_ scale: Int) -> String {
            let type =
                #""type":"struct","name":"io.debezium.data.VariableScaleDecimal","fields":[]"#
            return connect(#"{"field":"f",\#(type)}"#, #"{"f":{"scale":\#(scale),"value":"AQ=="}}"#)
        }
        func wide(_ count: Int) -> String {
            "{\"a\":[{\((0..<count).map { "\"c\($0)\":1" }.joined(separator: ","))}]}"
        }
        check(TestTable().add(nested(100, "")), "bad: 100 levels")
        #expect(TestTable().add(nested(99, "")).hasPrefix("+"))
        let cases: [(limit: Int, record: (Int) -> String)] = [
            (RowLimits.depth, { nested($0, "1") }), (RowLimits.nameLength, named),
            (RowLimits.decimalDigits, decimal), (RowLimits.columns, wide),
        ]
        for (limit, record) in cases {
            #expect(!TestTable().add(record(limit)).contains("+{"), "\(limit)")
            #expect(TestTable().add(record(limit + 1)).contains("+{"), "\(limit)")
        }
        let table = TestTable()
        let chain = (0...200).map { "message M\($0) { optional M\($0 + 1) m=1; }" }.joined()
        let codec = try table.register(.protobuf, chain + "message M201 {}")
        check(try table.add(codec, hex: "00"), "bad: 200 levels")
        // Each type doubles the columns, or rather the visits, of the one before.
        var type = #"{"type":"record","name":"T0","fields":[]}"#
        for level in 1..<25 {
            type =
                #"{"type":"record","name":"T\#(level)","fields":[{"name":"a","type":\#(type)},"#
                + #"{"name":"b","type":"T\#(level - 1)"}]}"#
        }
        check(try TestTable().add(avro: #"["null",\#(type)]"#, "00"), "")
    }

    @Test func smallRecordsCannotExpandWithoutLimit() throws {
        let fields = (0..<1000).map { #"{"name":"c\#($0)","type":"int"}"# }.joined(separator: ",")
        let symbol = String(repeating: "S", count: RowLimits.addedBytes / 1024)
        let cases: [(item: String, size: Int, limit: Int, reason: String)] = [
            (#""null""#, 0, RowLimits.values - 1, "1000000 values"),
            (
                #"["null",{"type":"record","name":"W","fields":[\#(fields)]}]"#, 1, 4000,
                "4000000 cells"
            ),
            (#"{"type":"enum","name":"E","symbols":["\#(symbol)"]}"#, 1, 1024, "decoding adds"),
        ]
        for one in cases {
            let table = TestTable()
            let codec = try table.register(.avro, #"{"type":"array","items":\#(one.item)}"#)
            func record(_ count: Int) -> Record {
                var bytes = MessagePrefix(schemaID: codec.id).bytes
                bytes.append(zigZag: Int64(count))
                return Record(
                    key: nil, value: bytes + repeatElement(0, count: count * one.size + 1))
            }
            let outcome = table.mapper.map(
                record(one.limit), partition: 0, schemas: table, into: &table.row)
            if case .bad(let reason) = outcome { Issue.record("\(reason)") }
            check(table.add(record(one.limit + 1)), "bad: " + one.reason)
        }
    }
}
