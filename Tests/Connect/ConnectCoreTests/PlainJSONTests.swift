import ConnectCore
import Testing

@Suite struct PlainJSONTests {
    private static func text(_ value: ConnectValue) -> String {
        String(decoding: PlainJSON.bytes(value), as: UTF8.self)
    }

    @Test(arguments: [
        #"{"a":[1,-2.5,true,null],"b":{"c":"d"}}"#, #""é / \" \\ \n \u0001""#, "[]", "{}",
        "9223372036854775807",
    ])
    func roundTripsJSON(_ text: String) throws {
        #expect(Self.text(try PlainJSON.parse(Array(text.utf8))) == text)
    }

    @Test func decodesEscapes() throws {
        #expect(try PlainJSON.parse(Array(#""\u00e9\/\ud83d\ude00""#.utf8)) == .string("é/😀"))
    }

    @Test(arguments: [
        "{", "[1,]", #"{"a"}"#, #"{"a":}"#, "nul", "1 2", #""a"#, #""\x""#, "+1", "\"\u{1}\"",
        String(repeating: "[", count: 5000),
    ])
    func reportsPositionOfSyntaxErrors(_ text: String) {
        let error = #expect(throws: DataError.self) { try PlainJSON.parse(Array(text.utf8)) }
        #expect(error?.description.contains("byte ") == true)
    }
}
