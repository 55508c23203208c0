import ConsoleCore
import Testing

@Suite struct RecordPreviewTests {
    @Test(arguments: [
        ("", #"{"schema": {}, "payload": {"a": 1.10}}"#, #"{"a": 1.10}"#),
        ("", #"{"payload":"x","schema":null}"#, #""x""#),
        ("", #"{"schema":"v1","payload":1}"#, "whole"), ("a", "text", "whole"),
        ("", #"{"schema":{},"payload":1,"more":2}"#, "whole"),
        ("a,payload.a c", #"{"schema":{},"payload":{"a":1}}"#, #"{"a":1,"payload.a":1}"#),
        (".a[-1].b a.b", #"{"a":[{"b":1},{"b":2}]}"#, #"{"a[-1].b":2,"a.b":[1,2]}"#),
    ])
    func selects(fields: String, value: String, shown: String) throws {
        let json = try RecordPreview(fields: fields).of(Array(value.utf8))
        #expect((json.map { String(decoding: $0, as: UTF8.self) } ?? "whole") == shown)
    }

    @Test func rejectsInvalidFields() {
        let texts = ["a=1", "a..b", "[]", "=", String(repeating: "a ", count: 21)]
        #expect(texts.filter { (try? RecordPreview(fields: $0)) != nil } == [])
        #expect((try? RecordPreview(fields: String(repeating: "a ", count: 20))) != nil)
    }
}
