import KafkaText
import RowConversion
import SchemaLanguages
import Testing

/// Pins the type mapping, which is a released format: existing tables have these columns.
@Suite struct TypeMappingTests {
    private static let uuid = "123e4567-e89b-42d3-a456-426614174000"
    private static let uuidBytes = "123e4567e89b42d3a456426614174000"

    private func logical(_ type: String, _ name: String, _ rest: String = "") -> String {
        #"{"type":"\#(type)","logicalType":"\#(name)"\#(rest)}"#
    }

    @Test func theFixedColumns() {
        check(
            TestTable.text(KafkaColumns.errorSchema.fields),
            "_kafka_partition:int _kafka_offset:long _kafka_timestamp:timestamptz _kafka_key:binary "
                + "_kafka_headers:[{key:string value:binary}] value:binary error:string")
    }

    @Test func avro() throws {
        let point = #"{"type":"record","name":"a.P","fields":[{"name":"x","type":"int"}]}"#
        let empty = #"{"type":"record","name":"E","fields":[]}"#
        let cases: [(type: String, hex: String, column: String, cell: String)] = [
            (#""boolean""#, "01", "boolean", "true"), (#""int""#, "03", "int", "-2"),
            (#""long""#, "ffffffffffffffffff01", "long", "\(Int64.min)"),
            (#""float""#, "0000c03f", "float", "1.5"),
            (#""double""#, "000000000000f87f", "double", "nan"),
            (#""string""#, "04c3a9", "string", "'é'"), (#""bytes""#, "02ff", "binary", "xff"),
            (#"{"type":"fixed","name":"F","size":2}"#, "0102", "fixed[2]", "x0102"),
            (#"{"type":"enum","name":"E","symbols":["A","B"]}"#, "02", "string", "'B'"),
            (
                #"{"type":"array","items":["int","null"]}"#, "01 04 0002 02 02 00", "[int]",
                "[1 null]"
            ),
            (#"{"type":"map","values":"int"}"#, "04 026102 026104 00", "<string,int>", "[{'a' 2}]"),
            (
                #"{"type":"map","values":\#(empty)}"#, "02 0261 00", "<string,boolean>",
                "[{'a' true}]"
            ),
            (#"["null",\#(point)]"#, "02 02", "{x:int}", "{1}"),
            (#"["null","long",\#(point)]"#, "04 02", "{long:long P:{x:int}}", "{null {1}}"),
            (#"["null","R"]"#, "02 02 00", "string", #"'{"f":{"f":null}}'"#),
            (logical("int", "date"), "01", "date", "-1"),
            (logical("int", "time-millis"), "02", "time", "1000"),
            (logical("long", "time-micros"), "02", "time", "1"),
            (logical("long", "timestamp-millis"), "01", "timestamptz", "-1000"),
            (logical("long", "timestamp-micros"), "02", "timestamptz", "1"),
            (logical("long", "timestamp-nanos"), "02", "long", "1"),
            (logical("long", "local-timestamp-millis"), "02", "timestamp", "1000"),
            (logical("long", "local-timestamp-micros"), "02", "timestamp", "1"),
            (
                logical("string", "uuid"), "48" + Hex.encode(Self.uuid.utf8), "uuid",
                "x" + Self.uuidBytes
            ),
            (
                logical("fixed", "uuid", #","name":"U","size":16"#), Self.uuidBytes, "uuid",
                "x" + Self.uuidBytes
            ),
            (
                logical("bytes", "decimal", #","precision":3,"scale":3"#), "0201", "decimal(3,3)",
                "1"
            ),
            (
                logical("fixed", "decimal", #","name":"D","size":2,"precision":4"#), "ff00",
                "decimal(4,0)", "-256"
            ),
            (
                logical("bytes", "decimal", #","precision":39,"scale":4"#), "04ff00", "string",
                "'-0.0256'"
            ),
            (logical("string", "other"), "00", "string", "''"),
            (
                logical(
                    "bytes", "decimal",
                    #","precision":64,"scale":1,"connect.parameters":{"scale":"1"},"#
                        + #""connect.name":"org.apache.kafka.connect.data.Decimal""#),
                "0201", "decimal(38,1)", "x00000000000000000000000000000001"
            ),
            (
                #"{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}"#, "02",
                "timestamp", "1"
            ),
        ]
        for one in cases {
            let table = TestTable()
            check(try table.add(avro: one.type, one.hex), "f=" + one.cell)
            check(table.types, "f:" + one.column)
        }
    }

    @Test func protobuf() throws {
        let meta =
            #"[(confluent.field_meta)={params:[{key:"precision",value:"5"},"#
            + #"{key:"scale",value:"2"}]}]"#
        let cases: [(field: String, json: String, column: String, cell: String, absent: String)] = [
            ("int32 f=1", "-1", "int", "-1", "0"), ("sint32 f=1", "-2", "int", "-2", "0"),
            ("sfixed32 f=1", "-3", "int", "-3", "0"), ("int64 f=1", "-4", "long", "-4", "0"),
            ("sint64 f=1", "-5", "long", "-5", "0"), ("sfixed64 f=1", "-6", "long", "-6", "0"),
            ("uint32 f=1", "4294967295", "long", "4294967295", "0"),
            ("fixed32 f=1", "4294967295", "long", "4294967295", "0"),
            (
                "uint64 f=1", #""\#(UInt64.max)""#, "decimal(20,0)", "x00ffffffffffffffff",
                "x000000000000000000"
            ),
            ("optional fixed64 f=1", "1", "decimal(20,0)", "x000000000000000001", ""),
            ("float f=1", "1.5", "float", "1.5", "0.0"),
            ("double f=1", "0.1", "double", "0.1", "0.0"),
            ("bool f=1", "true", "boolean", "true", "false"),
            ("string f=1", #""a""#, "string", "'a'", "''"),
            ("bytes f=1", #""/w==""#, "binary", "xff", "x"),
            ("E f=1", "7", "string", "'7'", "'ZERO'"),
            ("repeated E f=1", #"["FIVE","ZERO"]"#, "[string]", "['FIVE' 'ZERO']", "[]"),
            ("map<int32,P> f=1", #"{"0":{"x":1}}"#, "<int,{x:int}>", "[{0 {1}}]", "[]"),
            ("P f=1", "{}", "{x:int}", "{0}", ""),
            ("repeated M f=1", #"[{"f":[{}]}]"#, "[string]", #"['{"f":[{"f":[]}]}']"#, "[]"),
            (
                "google.protobuf.Timestamp f=1", #""1969-12-31T23:59:59.999999999Z""#,
                "timestamptz", "-1", ""
            ),
            ("google.protobuf.Int32Value f=1", "0", "int", "0", ""),
            (
                "google.protobuf.Duration f=1", #""1.5s""#, "{seconds:long nanos:int}",
                "{1 500000000}", ""
            ),
            (
                "google.protobuf.Struct f=1", #"{"a":[1.5,null,"b"]}"#, "string",
                #"'{"a":[1.5,null,"b"]}'"#, ""
            ),
            ("google.type.Date f=1", #"{"year":1970,"month":2,"day":1}"#, "date", "31", ""),
            ("google.type.TimeOfDay f=1", #"{"minutes":1}"#, "time", "60000000", ""),
            (
                "confluent.type.Decimal f=1 \(meta)", #"{"value":"AQ==","scale":1}"#,
                "decimal(5,2)", "10", ""
            ),
            ("confluent.type.Decimal f=1", #"{"value":"AQ==","scale":1}"#, "string", "'0.1'", ""),
        ]
        let files = [
            "google/protobuf/timestamp", "google/protobuf/wrappers", "google/protobuf/duration",
            "google/protobuf/struct", "google/type/date", "google/type/timeofday",
            "confluent/type/decimal",
        ]
        let head =
            #"syntax="proto3"; import "p.proto";"#
            + files.map { #"import "\#($0).proto";"# }.joined()
        let other = SchemaImport(name: "p.proto", text: #"syntax="proto3"; message P {int32 x=1;}"#)
        for one in cases {
            let table = TestTable()
            let text = head + "message M {\(one.field);} enum E {ZERO=0; FIVE=5;}"
            let codec = try table.register(.protobuf, text, imports: [other])
            check(try table.add(codec, json: "{}"), one.absent.isEmpty ? "" : "f=" + one.absent)
            check(table.types, "f:" + one.column)
            check(try table.add(codec, json: #"{"f":\#(one.json)}"#), "f=" + one.cell)
        }
    }

    @Test func jsonSchema() throws {
        let decimal =
            #""title":"org.apache.kafka.connect.data.Decimal","connect.type":"bytes","#
            + #""connect.parameters":{"scale":"2","connect.decimal.precision":"9"}"#
        let cases: [(schema: String, json: String, column: String, cell: String)] = [
            (#""type":"integer""#, "2.0", "long", "2"), (#""type":"number""#, "2", "double", "2.0"),
            (#""type":["null","string"],"format":"date""#, #""1970-01-02""#, "date", "1"),
            (
                #""type":"string","format":"date-time""#, #""1970-01-01T01:00:00.0000019+01:00""#,
                "timestamptz", "1"
            ),
            (
                #""type":"string","format":"uuid""#, #""\#(Self.uuid)""#, "uuid",
                "x" + Self.uuidBytes
            ),
            (#""enum":["a",null]"#, #""a""#, "string", "'a'"),
            (#""const":true"#, "true", "boolean", "true"),
            (#""type":["integer","number"]"#, "1", "double", "1.0"),
            (#""type":["integer","string"]"#, #""1""#, "string", #"'"1"'"#),
            ("", "[1]", "[long]", "[1]"),
            (#""type":"array","items":{"type":"number"}"#, "[]", "[double]", "[]"),
            (
                #""additionalProperties":{"type":"number"}"#, #"{"a":1}"#, "<string,double>",
                "[{'a' 1.0}]"
            ),
            (
                #""properties":{"a":{"type":"number"}}"#, #"{"b":1}"#, "{a:double b:long}",
                "{null 1}"
            ),
            (
                #""allOf":[{"properties":{"a":{"type":"number"}}},"#
                    + #"{"properties":{"b":{"enum":[1]}}}]"#,
                "{}", "{a:double b:long}", "{null null}"
            ),
            (##""$ref":"#""##, #"{"f":{"g":1.50}}"#, "string", #"'{"f":{"g":1.50}}'"#),
            (
                #""oneOf":[{"type":"null"},{"type":"integer","connect.type":"int16"}]"#, "1", "int",
                "1"
            ),
            (#""type":"number","connect.type":"float32""#, "0.1", "float", "0.1"),
            (#""type":"string",\#(decimal)"#, #""/w==""#, "decimal(9,2)", "-1"),
            (#""type":"number",\#(decimal)"#, "1E+2", "decimal(9,2)", "10000"),
        ]
        for one in cases {
            let table = TestTable()
            let codec = try table.register(.json, #"{"properties":{"f":{\#(one.schema)}}}"#)
            check(try table.add(codec, json: #"{"f":\#(one.json)}"#), "f=" + one.cell)
            check(table.types, "f:" + one.column)
        }
    }

    @Test func connectAndDebezium() {
        func own(_ type: String, _ name: String) -> String {
            #""\#(type)","name":"org.apache.kafka.connect.data.\#(name)""#
        }
        func debezium(_ type: String, _ name: String) -> String {
            #""\#(type)","name":"io.debezium.\#(name)""#
        }
        func decimal(_ precision: Int, _ scale: Int) -> String {
            own("bytes", "Decimal")
                + #","parameters":{"scale":"\#(scale)","#
                + #""connect.decimal.precision":"\#(precision)"}"#
        }
        let zoned = debezium("string", "time.ZonedTimestamp")
        let variable =
            #","fields":[{"field":"scale","type":"int32"},{"field":"value","type":"bytes"}]"#
        let cases: [(schema: String, json: String, column: String, cell: String)] = [
            (#""int8""#, "1", "int", "1"), (#""int64""#, "1", "long", "1"),
            (#""float""#, "0.1", "float", "0.1"), (#""double""#, #""-Infinity""#, "double", "-inf"),
            (#""bytes""#, #""/w==""#, "binary", "xff"),
            (#""array","items":{"type":"int32","default":5}"#, "[null]", "[int]", "[null]"),
            (
                #""map","keys":{"type":"int32"},"values":{"type":"boolean"}"#,
                "[[1,true],[2,null]]", "<int,boolean>", "[{1 true} {2 null}]"
            ),
            (own("int32", "Date"), "1", "date", "1"), (own("int32", "Time"), "1", "time", "1000"),
            (own("int64", "Timestamp"), "1", "timestamptz", "1000"),
            (decimal(1, 3), #""AQ==""#, "decimal(3,3)", "1"),
            (decimal(1, -2), #""AQ==""#, "decimal(3,0)", "100"),
            (
                decimal(65, 2), #""AQAAAAAAAAAAAAAAAAAAAAA=""#, "string",
                "'3402823669209384634633746074317682114.56'"
            ),
            (decimal(65, 2), "1.50", "string", "'1.50'"),
            (own("int64", "Timestamp"), "-9223372036832400", "timestamptz", "\(-Int64.max)"),
            (debezium("int32", "time.Date"), "1", "date", "1"),
            (debezium("int32", "time.Date"), "-622191234", "date", "\(Int32.max)"),
            (own("int32", "Date"), "-625821272", "date", "\(-Int32.max)"),
            (debezium("int64", "time.Timestamp"), "1", "timestamp", "1000"),
            (
                debezium("int64", "time.Timestamp"), "9223372036825200000", "timestamp",
                "\(Int64.max)"
            ),
            (debezium("int64", "time.NanoTimestamp"), "1", "long", "1"),
            (debezium("int64", "time.MicroTime"), "-1", "long", "-1"),
            (zoned, #""1970-01-01T00:00:00.000001Z""#, "timestamptz", "1"),
            (zoned, #""+10000-01-01T00:00:00Z""#, "timestamptz", "253402300800000000"),
            (zoned, #""-0001-01-01T00:00:00Z""#, "timestamptz", "-62198755200000000"),
            (zoned, #""-infinity""#, "timestamptz", "\(-Int64.max)"),
            (debezium("string", "data.Uuid"), #""\#(Self.uuid)""#, "uuid", "x" + Self.uuidBytes),
            (debezium("string", "data.Json"), #""{}""#, "string", "'{}'"),
            (
                debezium("struct", "data.VariableScaleDecimal") + variable,
                #"{"scale":3,"value":"AQ=="}"#, "string", "'0.001'"
            ),
        ]
        for one in cases {
            let table = TestTable()
            let field = #"{"field":"f","type":\#(one.schema)}"#
            check(table.add(connect(field, #"{"f":null}"#)), "")
            check(table.types, "f:" + one.column)
            check(table.add(connect(field, #"{"f":\#(one.json)}"#)), "f=" + one.cell)
        }
    }

    @Test func plainJSON() {
        let table = TestTable()
        check(
            table.add(
                #"{"b":true,"i":-1,"d":1.0,"s":"\u00e9\n","o":{"a.b":[[],[1,2.5]]},"#
                    + #""n":null,"e":[{}]}"#
            ),
            "b=true i=-1 d=1.0 s='é\n' o={[[] [1.0 2.5]]} " + #"+{"e":[{}]}"#)
        check(table.types, "b:boolean i:long d:double s:string o:{a.b:[[double]]}")
    }

    @Test func valuesThatAreNotRecords() throws {
        let table = TestTable()
        check(try table.add(table.register(.avro, #""bytes""#), hex: "ff"), "value=xff")
        check(try table.add(table.register(.avro, #""string""#), hex: "0261"), "value=x61")
        let optional =
            #"["null",{"type":"record","name":"R","fields":[{"name":"a","type":"int"}]}]"#
        check(try table.add(table.register(.avro, optional), hex: "0202"), "a=1")
        check(try table.add(table.register(.avro, optional), hex: "00"), "bad: got null")
    }
}
