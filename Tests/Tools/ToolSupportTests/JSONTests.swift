import KafkaText
import KafkaWire
import Testing

@testable import CommandLineSupport
@testable import ToolSupport

@Suite struct JSONTests {
    @Test func formatsLikeKafka() {
        let value = JSONValue.members([
            "b": .integer(1), "a": .array([.null, .boolean(true), .string("x\"\n\u{1}")]),
        ])
        #expect(value.description == #"{"b":1,"a":[null,true,"x\"\n\u0001"]}"#)
    }

    @Test(arguments: [
        (1.5, "1.5"), (0, "0.0"), (1_048_576, "1048576.0"), (1e7, "1.0E7"),
        (10_485_760, "1.048576E7"), (0.00012, "1.2E-4"), (-2.5e10, "-2.5E10"), (1e300, "1.0E300"),
    ])
    func formatsDoublesLikeJava(value: Double, text: String) {
        #expect(JSONValue.double(value).description == text)
    }

    @Test func roundTrips() throws {
        let text = #"{"version":1,"list":[1,-2,2.5,"a\u00e9\ud83d\ude00\\"],"none":null,"t":true}"#
        let value = try JSONValue(document: text)
        #expect(value["list"]?.array?.count == 4)
        #expect(value["list"]?.array?[3].string == "aé😀\\")
        #expect(try JSONValue(document: value.description) == value)
    }

    @Test(arguments: [
        "", "{", "[1,]", "{\"a\":}", "{\"a\" 1}", "\"a", "tru", "1 2", "+1",
        String(repeating: "[", count: 100),
    ])
    func rejectsMalformedJSON(text: String) {
        #expect(throws: Failure.self) { try JSONValue(document: text) }
    }

    /// Kafka's parser accepts an unpaired surrogate too.
    @Test func replacesUnpairedSurrogate() throws {
        #expect(try JSONValue(document: #""\ud800""#).string == "\u{FFFD}")
    }

    @Test func roundTripsBase64() {
        for (plain, text) in [("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v")] {
            #expect(Base64.encode(Array(plain.utf8)) == text)
            #expect(Base64.decode(text) == Array(plain.utf8))
        }
        #expect(Base64.decode("a") == nil)
        #expect(Base64.decode("====") == nil)
    }
}
