import KafkaText
import Testing

@Suite struct TimeTests {
    /// 2024-02-29T12:30:05Z, a Thursday.
    private static let leapDay: Int64 = 1_709_209_805_000

    /// A syntax, an instant, and its distance from `leapDay` in milliseconds.
    private static let instants: [(ISOInstant.Syntax, String, Int64)] = [
        (.utc, "2024-02-29T12:30:05Z", 0), (.utc, "2024-02-29T12:30:05.123456789Z", 123),
        (.rfc3339, "2024-02-29t13:30:05.5+01:00", 500),
        (.rfc3339, "2024-02-30T12:30:05z", 86_400_000), (.commandLine, "2024-2-29T12:30:5", 0),
        (.commandLine, "2024-02-29T11:00:05.007-0130", 7),
        (.partial, "2024-02-29 13+01", -1_805_000),
        (.partial, "2024-02-29T12:30:05,25", 250), (.partial, "2024-03", 41_395_000),
    ]

    @Test(arguments: instants)
    func parsesInstants(syntax: ISOInstant.Syntax, text: String, distance: Int64) {
        #expect(ISOInstant(text, syntax)?.milliseconds == Self.leapDay + distance)
    }

    @Test(arguments: [
        (ISOInstant.Syntax.utc, "2023-02-29T00:00:00Z"), (.utc, "2024-01-01T00:00:00"),
        (.utc, "2024-01-01T00:00:00+01:00"), (.utc, "2024-01-01T24:00:00Z"),
        (.utc, "2024-01-01T00:00:00.1234567890Z"), (.rfc3339, "2024-01-01T00:00:00+0100"),
        (.commandLine, "2024-01-01T00:00:00.5"), (.commandLine, "2024-01-01T00:00:00+24"),
        (.partial, "2024-13"), (.partial, "2024-01-01T12.5"), (.partial, ""),
    ])
    func rejectsInvalidInstants(syntax: ISOInstant.Syntax, text: String) {
        #expect(ISOInstant(text, syntax) == nil)
    }

    @Test func formatsInstants() {
        let instant = ISOInstant(milliseconds: Self.leapDay + 500)
        #expect(instant.text() == "2024-02-29T12:30:05.500Z")
        #expect(instant.text(.shortest) == "2024-02-29T12:30:05.5Z")
        #expect(ISOInstant(milliseconds: 0).text() == "1970-01-01T00:00:00Z")
        #expect(ISOInstant(milliseconds: 0).text(.milliseconds) == "1970-01-01T00:00:00.000Z")
        #expect(ISOInstant(milliseconds: -1).text() == "1969-12-31T23:59:59.999Z")
        #expect(ISOInstant(milliseconds: .min).milliseconds == .min)
    }

    @Test func parsesDurations() {
        func milliseconds(_ text: String) -> Int64? {
            Duration(iso8601: text)?.millisecondsIfRepresentable
        }
        #expect(milliseconds("P1DT2H3M4.5678S") == 93_784_567)
        #expect(milliseconds("-pt1m-1s") == -59_000)
        #expect(milliseconds("P106751991167D") == 9_223_372_036_828_800_000)
        for text in ["P106751991168D", "P", "PT", "P1H", "PT1M1H", "PT1.5H"] {
            #expect(milliseconds(text) == nil, "\(text)")
        }
    }

    @Test func formatsDatePatternInZone() throws {
        let pattern = try DatePattern("EEE d MMMM yy 'o''c' h:mm a z Z X XXX")
        #expect(pattern.string(Self.leapDay) == "Thu 29 February 24 o'c 12:30 PM UTC +0000 Z Z")
        let zone = DatePattern.Zone(offset: -12_600, name: "NST")
        #expect(
            pattern.string(Self.leapDay, in: zone)
                == "Thu 29 February 24 o'c 9:00 AM NST -0330 -03 -03:30")
    }

    @Test func formatsJodaPattern() throws {
        let pattern = try DatePattern("'year'=YYYY/e/S/SSSS", .joda)
        #expect(pattern.string(Self.leapDay + 250) == "year=2024/4/2/2500")
        #expect(pattern.fields == ["YYYY", "e", "S", "SSSS"])
    }

    @Test func parsesDatePattern() throws {
        let pattern = try DatePattern("yyyyMMdd HH:mm:ss XXX")
        #expect(pattern.milliseconds("20240229 13:30:05 +01:00") == Self.leapDay)
        #expect(pattern.milliseconds("20230229 13:30:05 Z") == nil)
    }

    @Test(arguments: ["q", "'open"])
    func rejectsInvalidDatePatterns(text: String) {
        #expect(throws: DataError.self) { try DatePattern(text) }
    }
}
