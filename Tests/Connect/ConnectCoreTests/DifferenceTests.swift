import ConnectCore
import Testing

/// Tests the cases in which Java Connect loses data, against the behavior documented in
/// docs/reference/connect-transforms.md.
@Suite struct DifferenceTests {
    private func read(_ text: String, _ config: [String: String] = [:]) throws -> SchemaAndValue {
        var converter = try GoldenFile.plugin(ConnectPlugins.converters["Json"]).make(config)
        return try converter.toConnect(topic: "t", Array(text.utf8))
    }

    private func header(_ text: String) throws -> SchemaAndValue {
        var converter = try GoldenFile.plugin(ConnectPlugins.headerConverters["Simple"]).make([:])
        return try converter.toConnect(topic: "t", header: "h", Array(text.utf8))
    }

    @Test(arguments: [
        ("int32", "\"5\""), ("int8", "300"), ("int32", "1.5"), ("boolean", "1"), ("string", "7"),
        ("bytes", "\"a\""), ("float", "\"x\""), ("int64", "9223372036854775808"),
    ])
    func `a value that its type cannot hold is an error`(type: String, value: String) {
        #expect(throws: DataError.self) {
            try read(#"{"schema":{"type":"\#(type)"},"payload":\#(value)}"#)
        }
    }

    @Test func `numbers without a schema keep all digits`() throws {
        let text = "18446744073709551615"
        let data = try read(text, ["schemas.enable": "false"])
        #expect(data.value == .decimal(try #require(ConnectDecimal(text))))
        #expect(try GoldenFile.write(data) == text)
        #expect(try read(#"{"schema":{"type":"int32"},"payload":5.0e1}"#).value == .int32(50))
    }

    @Test func `text after the JSON is an error`() {
        for text in ["{} x", "1 2", "{}{}"] {
            #expect(throws: DataError.self) { try read(text, ["schemas.enable": "false"]) }
        }
    }

    @Test func `errors name the field and the byte offset`() {
        let text = """
            {"schema":{"type":"struct","fields":[{"type":"struct","field":"a","fields":\
            [{"type":"int8","field":"b"}]}]},"payload":{"a":{"b":true}}}
            """
        let error = #expect(throws: DataError.self) { try read(text) }
        #expect(error?.description.hasPrefix("field a: field b: invalid JSON") ?? false)
        let plain = #expect(throws: DataError.self) { try read("{\"a\":1}") }
        #expect(plain?.description.contains("schemas.enable=false") ?? false)
    }

    @Test func `a header is one value or a string`() throws {
        for text in ["12:30", "12,34", "2019-13-45", "[1] [2]", "14:34:54"] {
            #expect(try header(text) == SchemaAndValue(.string, .string(text)))
        }
        let old = SchemaAndValue(.date, .date(days: -1))
        var converter = try GoldenFile.plugin(ConnectPlugins.headerConverters["Simple"]).make([:])
        let bytes = try converter.fromConnect(topic: "t", header: "h", old)
        #expect(bytes == Array("1969-12-31".utf8))
        #expect(try header("1969-12-31") == old)
    }

    @Test func `nesting has a limit`() throws {
        let plain = ["schemas.enable": "false"]
        func nested(_ depth: Int) -> String {
            String(repeating: "[", count: depth) + String(repeating: "]", count: depth)
        }
        _ = try read(nested(1000), plain)
        #expect(throws: DataError.self) { try read(nested(1001), plain) }
        #expect(try header(nested(100)).value.array != nil)
        #expect(try header(nested(102)).value.string != nil)
        func schema(_ depth: Int) -> String {
            String(repeating: #"{"type":"array","items":"#, count: depth) + #"{"type":"int8"}"#
                + String(repeating: "}", count: depth)
        }
        _ = try read(#"{"schema":\#(schema(99)),"payload":[]}"#)
        #expect(throws: DataError.self) { try read(#"{"schema":\#(schema(100)),"payload":[]}"#) }
    }

    @Test func `numbers have a maximum length`() throws {
        let plain = ["schemas.enable": "false"]
        _ = try read(String(repeating: "9", count: 1000), plain)
        #expect(throws: DataError.self) { try read(String(repeating: "9", count: 1001), plain) }
    }
}
