import KafkaText
import Testing

@Suite struct JSONValueTests {
    @Test(arguments: [0, 20]) func comparesNamesAndStringsByBytes(_ others: Int) {
        var object = JSONObject((0..<others).map { ("k\($0)", .null) })
        object["\u{e9}"] = .integer(1)
        object["e\u{301}"] = .integer(2)
        #expect(object.members.count == others + 2)
        #expect(object["\u{e9}"] == .integer(1))
        #expect(Set<JSONValue>([.string("\u{e9}"), .string("e\u{301}")]).count == 2)
    }

    @Test func comparesNestedObjectsInOnePass() {
        func nested(_ value: Int) -> JSONValue {
            (0..<100).reduce(.integer(value)) { inner, _ in .members(["a": inner]) }
        }
        #expect(nested(1) == nested(1))
        #expect(nested(1) != nested(2))
    }
}
