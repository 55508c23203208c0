import KafkaText
import Testing

@Suite struct PercentDecodingTests {
    @Test(arguments: [
        ("orders-value", "orders-value"), ("", ""), ("a%2Fb", "a/b"), ("%c3%A4%20", "ä "),
        (":.ctx:a%25", ":.ctx:a%"),
    ])
    func decodesPercentEscapes(encoded: String, text: String) {
        #expect(encoded.percentDecoded == text)
        #expect(encoded[...].percentDecoded == text)
    }

    @Test(arguments: ["%", "%2", "%2x", "%zz", "%ff", "a%C3"])
    func rejectsInvalidPercentEscapes(text: String) {
        #expect(text.percentDecoded == nil)
    }
}
