import KafkaText
import Testing

@testable import CommandLineSupport
@testable import ToolSupport

@Suite struct DateFormatTests {
    /// 2024-07-03 07:16:40.007 in Newfoundland, in summer.
    private func text(_ pattern: String, hour: Int32 = 7) throws -> String {
        let midnight: Int64 = 1_719_964_800_000 + 9_000_000
        let time = midnight + Int64(hour) * 3_600_000 + 16 * 60_000 + 40_007
        return try LocalDateFormat(pattern).text(time, in: .init(offset: -9000, name: "NDT"))
    }

    /// The expected strings are the output of Java 17.
    @Test(arguments: [
        ("yyyy-MM-dd'T'HH:mm:ss.SSSXXX", "2024-07-03T07:16:40.007-02:30"),
        ("EEE, d MMM yyyy h:mm a Z", "Wed, 3 Jul 2024 7:16 AM -0230"),
        (
            "''yy'o''clock' EEEE MMMM D F u k K X XX",
            "'24o'clock Wednesday July 185 1 3 7 7 -02 -0230"
        ),
        ("G y M MM S SS", "AD 2024 7 07 7 07"),
        ("yyyy-MM-dd HH:mm:ss:SSS", "2024-07-03 07:16:40:007"),
        ("", ""), ("HH 'Uhr'", "07 Uhr"),
    ])
    func formatsLikeJava(pattern: String, expected: String) throws {
        #expect(try text(pattern) == expected)
    }

    @Test func formatsMidnightAndNoon() throws {
        #expect(try text("H k K h a", hour: 0) == "0 24 0 12 AM")
        #expect(try text("H k K h a", hour: 12) == "12 12 0 12 PM")
    }

    @Test(arguments: [
        ("q", "'q'"), ("YYYY", "'YYYY'"), ("ww", "'ww'"), ("XXXX", "'XXXX'"), ("'a", "quote"),
    ])
    func reportsUnsupportedFields(pattern: String, name: String) {
        let failure = #expect(throws: Failure.self) { try LocalDateFormat(pattern) }
        #expect(failure?.message.contains(name) == true)
    }
}
