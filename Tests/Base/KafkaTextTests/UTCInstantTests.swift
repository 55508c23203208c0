import KafkaText
import Testing

@Suite struct UTCInstantTests {
    @Test(arguments: [
        ("1970-01-01T00:00:00Z", 0), ("2021-02-05T19:14:42.5Z", 1_612_552_482_500),
        ("2024-02-29T23:59:59.123456789Z", 1_709_251_199_123), ("1969-12-31T23:59:59.999Z", -1),
    ])
    func parsesInstant(_ text: String, _ time: Int64) {
        #expect(ISOInstant(text, .utc)?.milliseconds == time)
    }

    @Test(arguments: [
        "", "2021", "2021-02-05", "2021-02-05T19:14:42", "2021-02-30T00:00:00Z",
        "2023-02-29T00:00:00Z", "2021-13-01T00:00:00Z", "2021-02-05T24:00:00Z",
        "2021-02-05T19:14:42ZZ", "2021-02-05T19:14:42.Z", "2021-00-05T19:14:42Z",
    ])
    func rejectsMalformedInstant(_ text: String) {
        #expect(ISOInstant(text, .utc)?.milliseconds == nil)
    }
}
