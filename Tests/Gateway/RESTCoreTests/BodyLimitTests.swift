import KafkaText
import Testing

@testable import RESTCore

@Suite struct BodyLimitTests {
    private func list(_ element: String, _ count: Int) -> String {
        "[\(Array(repeating: element, count: count).joined(separator: ","))]"
    }

    private func produce(_ text: String, _ format: EmbeddedFormat = .json) throws(RESTError) -> Int
    {
        try ProduceBody(Array(text.utf8), format, to: "t", partition: nil).records.count
    }

    @Test(arguments: [
        ("", 0), (" 1 ", 1), ("[]", 1), ("{ }", 1), ("[0,0,0]", 4), ("[[],[[]]]", 4),
        (#"{"a":1,"b":[true,null]}"#, 5), (#"["[,{\",", "\\", 1]"#, 4),
    ])
    func valuesAreCounted(_ text: String, _ count: Int) {
        #expect(JSONValueCount.count(in: text.utf8) == count)
    }

    @Test func recordsPerRequestAreLimited() throws {
        let limit = ProduceBody.maxRecords
        #expect(try produce(#"{"records":\#(list("{}", limit))}"#) == limit)
        let error = #expect(throws: RESTError.self) {
            try produce(#"{"records":\#(list("{}", limit + 1))}"#)
        }
        #expect(error?.status == 413 && error?.message.contains("\(limit) records") == true)
    }

    @Test(arguments: [
        #"{"records":[{"partition":@}]}"#, #"{"records":[{"value":@}]}"#, #"{"value_schema":@}"#,
    ])
    func largeArrayInPlaceOfScalarIsNotParsed(_ template: String) {
        let error = #expect(throws: RESTError.self) {
            try produce(template.replacing("@", with: list("0", 5000)), .binary)
        }
        #expect(error?.message.contains("an array of 10001 bytes") == true, "\(error as Any)")
    }

    @Test func entriesBeyondBatchLimitAreOnlyCounted() {
        let entries = (0..<RecordDocument.batchLimit).map { #"{"id":"\#($0)"}"# } + ["{}", "{}"]
        let body = Array(#"{"entries":[\#(entries.joined(separator: ","))]}"#.utf8)
        let error = #expect(throws: RESTError.self) { try RecordDocument.batch(body, to: "t") }
        #expect(error?.message.hasPrefix("Too many entries in batch: 10002") == true)
    }

    @Test func canonicallyEquivalentBatchIDsAreDistinct() throws {
        let body = #"{"entries":[{"id":"\u00e9"},{"id":"e\u0301"}]}"#
        #expect(try RecordDocument.batch(Array(body.utf8), to: "t").count == 2)
    }

    @Test func longNamesAreTruncatedInPaths() {
        let name = String(repeating: "n", count: 256)
        #expect(Shape.join("a", name) == "a.\(name)")
        #expect(Shape.join("a", name + "n") == "a.\(name)…")
    }

    @Test func lagOfExtremeOffsetDoesNotOverflow() {
        let lag = GroupLag("t", 0, currentOffset: .min, endOffset: 5, member: nil)
        let summary = Resources(base: "", cluster: "c").lagSummary([lag, lag], of: "g")
        #expect(summary?.object?["total_lag"]?.integer == .max)
    }
}
