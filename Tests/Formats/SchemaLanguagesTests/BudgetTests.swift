import KafkaText
import SchemaLanguages
import Testing

/// Small schemas and records that would take unbounded time, memory or stack.
@Suite struct BudgetTests {
    /// A budget with a small fixed allowance, which keeps these tests fast.
    private func small() -> SchemaBudget { SchemaBudget(steps: 2000, memory: 1 << 18) }

    private func expectLimit(
        _ limit: String, at location: SourceLocation = #_sourceLocation,
        _ operation: () throws -> Void
    ) {
        let error = #expect(throws: DataError.self, sourceLocation: location) { try operation() }
        #expect(
            error?.description.contains(limit) == true, "\(error?.description.prefix(300) ?? "")",
            sourceLocation: location)
    }

    private func nest(_ count: Int, _ inner: String, _ wrap: (Int, String) -> String) -> String {
        (1...count).reduce(inner) { wrap($1, $0) }
    }

    private func list(_ count: Int, _ separator: String = ",", _ item: (Int) -> String) -> String {
        (0..<count).map(item).joined(separator: separator)
    }

    private func json(_ text: String) throws -> JSONValue { try JSONValue(parsing: text) }

    @Test func allowsExactlyItsSteps() throws {
        let budget = SchemaBudget(steps: 10)
        try budget.spend(10)
        expectLimit("step limit of 10") { try budget.spend() }
    }

    // MARK: Avro

    /// A record of two records of two records and so on, whose data has no bytes.
    private func doubling(_ levels: Int) throws -> AvroSchema {
        try AvroSchema(
            nest(levels, #"{"type":"record","name":"R0","fields":[]}"#) { level, inner in
                #"{"type":"record","name":"R\#(level)","fields":[{"name":"a","type":\#(inner),"#
                    + #""default":{}},{"name":"b","type":"R\#(level - 1)","default":{}}]}"#
            })
    }

    @Test func rejectsRecursiveDefault() throws {
        let schema = try AvroSchema(
            #"{"type":"record","name":"L","fields":[{"name":"next","type":"L","default":{}}]}"#)
        expectLimit("depth limit of 400") { _ = try AvroCodec(schema).encode(json("{}")) }
    }

    @Test func rejectsDoublingSchema() throws {
        let codec = AvroCodec(try doubling(30))
        expectLimit("memory limit") { _ = try codec.decode([]) }
        expectLimit("step limit") { _ = try codec.encode(json("{}"), budget: small()) }
        #expect(try AvroCodec(doubling(1)).decode([]) == json(#"{"a":{},"b":{}}"#))
    }

    @Test func recordsOfOneRequestShareTheFixedAllowance() throws {
        let codec = SchemaCodec(id: 1, .avro(try doubling(10)))
        let budget = small()
        _ = try codec.encode(Array("{}".utf8), budget: budget)
        expectLimit("step limit") {
            for _ in 0..<3 { _ = try codec.encode(Array("{}".utf8), budget: budget) }
        }
        // Ordinary records pay for themselves, even after one has exceeded the budget.
        let plain = SchemaCodec(id: 2, .avro(try doubling(5)))
        for _ in 0..<100 { _ = try plain.encode(Array("{}".utf8), budget: budget) }
    }

    @Test func limitsAvroDepth() throws {
        let codec = AvroCodec(
            try AvroSchema(
                #"{"type":"record","name":"L","fields":[{"name":"n","type":["null","L"]}]}"#))
        // Each link is a record and a union, and the final null is one more level.
        let longest = [UInt8](repeating: 2, count: 198) + [0]
        let value = try codec.decode(longest)
        #expect(try codec.encode(value) == longest)
        expectLimit("depth limit of 400") { _ = try codec.decode([2] + longest) }
        expectLimit("depth limit of 400") { _ = try codec.encode(.members(["n": value])) }
    }

    @Test func limitsItemsWithoutBytes() throws {
        let codec = AvroCodec(try AvroSchema(#"{"type":"array","items":"null"}"#))
        func data(_ count: Int64) -> [UInt8] {
            var bytes: [UInt8] = []
            bytes.append(zigZag: count)
            return bytes + [0]
        }
        // Each item counts 64 bytes, and each of the two bytes of data adds 128.
        #expect(try codec.decode(data(4), budget: SchemaBudget(memory: 0)).array?.count == 4)
        expectLimit("memory limit of 256") {
            _ = try codec.decode(data(5), budget: SchemaBudget(memory: 0))
        }
        expectLimit("memory limit") { _ = try codec.decode(data(999_999)) }
    }

    @Test func limitsRepeatedSymbols() throws {
        let symbol = String(repeating: "s", count: 10_000)
        let codec = AvroCodec(
            try AvroSchema(
                #"{"type":"array","items":{"type":"enum","name":"E","symbols":["\#(symbol)"]}}"#))
        let data = [120] + [UInt8](repeating: 0, count: 61)
        expectLimit("memory limit") { _ = try codec.decode(data, budget: small()) }
    }

    @Test func limitsTheSearchForAUnionBranch() throws {
        let value = nest(40, "1") { #"{"n":\#($1)}"# }
        let text =
            #"{"type":"record","name":"A","fields":[{"name":"n","type":["A",{"type":"record","#
            + #""name":"B","fields":[{"name":"n","type":["A","B"]}]}]DEFAULT}]}"#
        let codec = AvroCodec(try AvroSchema(text.replacing("DEFAULT", with: "")))
        expectLimit("step limit") { _ = try codec.encode(json(value), budget: small()) }
        expectLimit("step limit") {
            _ = try AvroSchema(
                text.replacing("DEFAULT", with: #","default":\#(value)"#), budget: small())
        }
    }

    @Test func limitsRepeatedNamespaces() {
        let namespace = String(repeating: "n", count: 10_000)
        let fields = list(100) { #"{"name":"f\#($0)","type":"R"}"# }
        let text = #"{"type":"record","name":"\#(namespace).R","fields":[\#(fields)]}"#
        expectLimit("limit") { _ = try AvroSchema(text, budget: small()) }
    }

    @Test func limitsTheDepthOfResolvedText() throws {
        func chain(_ count: Int) throws -> AvroSchema {
            let records = list(count) { index in
                let type = index == 0 ? "int" : "R\(index - 1)"
                return
                    #"{"type":"record","name":"R\#(index)","#
                    + #""fields":[{"name":"f","type":"\#(type)"}]}"#
            }
            return try AvroSchema(
                #""R\#(count - 1)""#, imports: [.init(name: "all", text: "[\(records)]")])
        }
        #expect(try chain(399).resolvedText().contains(#""type":"int""#))
        let deep = try chain(400)
        expectLimit("depth limit of 400") { _ = try deep.resolvedText() }
        expectLimit("depth limit of 400") { _ = try deep.differences(reading: deep) }
    }

    @Test func comparesLargeUnions() throws {
        let schema = try AvroSchema(
            "[\(list(300) { #"{"type":"record","name":"E\#($0)","fields":[{"name":"f","type":"int"}]}"# })]"
        )
        #expect(try schema.differences(reading: schema).isEmpty)
    }

    // MARK: JSON Schema

    @Test(arguments: [
        ##"{"$ref":"#"}"##, ##"{"not":{"$ref":"#"}}"##, ##"{"anyOf":[{"$ref":"#"},{"$ref":"#"}]}"##,
        ##"{"if":{"$ref":"#"}}"##,
    ]) func rejectsReferenceCycleInValidation(_ text: String) throws {
        expectLimit("depth limit of 400") { try JSONSchema(text).check(.null) }
    }

    @Test(arguments: [##"{"anyOf":[{"$ref":"#"},{"type":"null"}]}"##, ##"{"not":{"$ref":"#"}}"##])
    func rejectsReferenceCycleInComparison(_ text: String) throws {
        let schema = try JSONSchema(text)
        let other = try JSONSchema(text.contains("not") ? text : #"{"type":"string"}"#)
        expectLimit("depth limit of 200") { _ = try schema.differences(reading: other) }
    }

    @Test func limitsReferenceChains() throws {
        func chain(_ count: Int) throws -> JSONSchema {
            let links = list(count - 1) { ##"{"properties":{"a":{"$ref":"#/d/\##($0 + 1)"}}}"## }
            return try JSONSchema(##"{"$ref":"#/d/0","d":[\##(links),true]}"##)
        }
        #expect(try chain(200).differences(reading: chain(200)).isEmpty)
        expectLimit("depth limit of 200") { _ = try chain(201).differences(reading: chain(201)) }
    }

    @Test(arguments: ["allOf", "anyOf", "oneOf"])
    func limitsAlternativesThatDouble(_ keyword: String) throws {
        let levels = list(40) { level in
            let next = ##"{"$ref":"#/d/\##(level + 1)"}"##
            return #"{"\#(keyword)":[\#(next),\#(next)]}"#
        }
        let schema = try JSONSchema(
            ##"{"$ref":"#/d/0","d":[\##(levels),\##(keyword == "allOf")]}"##)
        expectLimit("step limit") { try schema.check(.null, budget: small()) }
        guard keyword != "allOf" else { return }
        let other = try JSONSchema(#"{"type":"string"}"#)
        expectLimit("limit") { _ = try schema.differences(reading: other, budget: small()) }
    }

    @Test func limitsRepeatedTypes() {
        let text = nest(40, "{}") { #"{"type":["array","array"],"items":\#($1)}"# }
        expectLimit("limit") { _ = try JSONSchema(text, budget: small()) }
    }

    @Test func budgetGrowsWithTheRecord() throws {
        let schema = try JSONSchema(#"{"uniqueItems":true,"items":{"type":"integer","minimum":0}}"#)
        let values = (0..<5000).map { JSONValue.integer($0) }
        try schema.check(.array(values), budget: SchemaBudget(steps: 0, memory: 0))
        expectLimit("duplicate items") { try schema.check(.array(values + [.integer(7)])) }
    }

    @Test func comparesLargeOneOf() throws {
        func schema(_ range: Range<Int>) throws -> JSONSchema {
            let parts = range.map { #"{"properties":{"kind":{"const":\#($0)}}}"# }
            return try JSONSchema(#"{"oneOf":[\#(parts.joined(separator: ","))]}"#)
        }
        #expect(try schema(0..<601).differences(reading: schema(1..<601)).isEmpty)
        #expect(try !schema(0..<600).differences(reading: schema(1..<601)).isEmpty)
    }

    @Test(arguments: [
        ("1e999999999999999999999", "3", false), ("1e999999999", "0.0625", true),
        ("1e150", "1e200", false), ("1e-999999999", "1", false), ("0", "7", true),
        ("123456789012345678901234567891", "10", false), ("-9223372036854775808", "-1", true),
        ("246913578024691357802469135782", "123456789012345678901234567891", true),
        ("4.5E+1", "1.50", true), ("1", "0", false),
    ]) func dividesExactly(_ value: String, _ divisor: String, _ isMultiple: Bool) throws {
        // Keywords under `then` are not checked at registration, so any divisor can get here.
        let schema = try JSONSchema(#"{"if":true,"then":{"multipleOf":\#(divisor)}}"#)
        guard isMultiple else {
            return expectLimit("not a multiple") { try schema.check(.number(value)) }
        }
        try schema.check(.number(value))
    }

    @Test func matchesPatternsWithinTheBudget() throws {
        let word = JSONValue.string("Pneumonoultramicroscopicsilicovolcanoconiosis!")
        let linear = try JSONSchema(#"{"pattern":"^([a-zA-Z0-9]+\\s?)*$"}"#)
        expectLimit("does not match") { try linear.check(word, budget: small()) }
        // Exceeding the budget is not a mismatch, which `not` would turn into a success.
        let backtracking = try JSONSchema(#"{"not":{"pattern":"^(?!x)([a-zA-Z0-9]+\\s?)*$"}}"#)
        expectLimit("step limit") { try backtracking.check(word, budget: small()) }
        let names = try JSONSchema(#"{"patternProperties":{"^(a+)+$":false}}"#)
        try names.check(json(#"{"\#(String(repeating: "a", count: 60))!":1}"#), budget: small())
    }

    @Test func reportsUnusablePatterns() throws {
        expectLimit("pattern ( is invalid") {
            try JSONSchema(#"{"not":{"patternProperties":{"(":false}}}"#).check(json(#"{"a":1}"#))
        }
        expectLimit("pattern size limit") {
            try JSONSchema(#"{"pattern":"(a{1000}){1000}"}"#).check(.string("a"))
        }
    }

    // MARK: Protobuf

    @Test func limitsProtobufDefaults() throws {
        let fields = list(200, " ") { "int32 f\($0) = \($0 + 1);" }
        let codec = ProtobufCodec(
            try ProtobufSchema(
                "syntax = \"proto3\"; message M { repeated W w = 1; } message W { \(fields) }"))
        let data = Array([[UInt8]](repeating: [0x0a, 0], count: 100).joined())
        expectLimit("limit") { _ = try codec.decode(data, as: "M", budget: small()) }
        #expect(try codec.decode(data, as: "M")["w"]?.array?.count == 100)
    }

    @Test func limitsProtobufDepth() throws {
        let codec = ProtobufCodec(try ProtobufSchema("message M { optional M m = 1; }"))
        let deepest = try json(nest(99, "{}") { #"{"m":\#($1)}"# })
        #expect(try codec.decode(codec.encode(deepest, as: "M"), as: "M") == deepest)
        expectLimit("depth limit of 100") {
            _ = try codec.encode(.members(["m": deepest]), as: "M")
        }
    }

    @Test func limitsOptionPaths() throws {
        func schema(_ parts: Int) throws -> ProtobufSchema {
            try ProtobufSchema("option (a)\(String(repeating: ".b", count: parts)) = 1;")
        }
        _ = try ProtobufSchema(schema(99).normalized.canonicalText)
        expectLimit("depth limit of 100") { _ = try schema(100) }
    }

    @Test func limitsLongScopes() {
        let fields = list(50, " ") { "optional M f\($0) = \($0 + 1);" }
        let text = "package \(list(5000, ".") { _ in "a" }); message M { \(fields) }"
        expectLimit("step limit") { _ = try ProtobufSchema(text) }
    }

    @Test func rejectsNumbersThatOverflow() throws {
        let schema = try ProtobufSchema(
            """
            import "google/protobuf/duration.proto"; extend M { optional int32 x = -1; }
            message M { optional google.protobuf.Duration d = 1; reserved 9223372036854775807; }
            """)
        let codec = ProtobufCodec(schema)
        expectLimit("has no field [x]") { _ = try codec.encode(json(#"{"[x]":1}"#), as: "M") }
        expectLimit("not a valid duration") {
            _ = try codec.encode(json(#"{"d":"-.-9223372036854775808s"}"#), as: "M")
        }
        expectLimit("not a valid int32") { _ = try schema.serialized() }
    }

    @Test func rejectsDescriptorWithoutText() {
        // A message named "a b".
        expectLimit("cannot be written as a .proto file") { _ = try ProtobufSchema("IgUKA2EgYg==") }
    }
}
