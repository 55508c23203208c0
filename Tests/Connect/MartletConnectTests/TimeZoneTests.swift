import MartletConnect
import Testing

@Suite struct TimeZoneTests {
    /// Each case has a zone, a local time in seconds, and the expected offset from UTC in hours.
    @Test(
        arguments: [
            // 2020-07-01 12:00.
            ("Europe/Berlin", 1_593_604_800, 2), ("America/New_York", 1_593_604_800, -4),
            // 02:30 is skipped on 2020-03-29 and 2020-03-08.
            ("Europe/Berlin", 1_585_449_000, 1), ("America/New_York", 1_583_634_600, -5),
            // 02:30 on 2020-10-25 and 01:30 on 2020-11-01 occur twice.
            ("Europe/Berlin", 1_603_593_000, 1), ("America/New_York", 1_604_194_200, -5),
            // One hour earlier, daylight saving time still applies.
            ("Europe/Berlin", 1_603_589_400, 2), ("America/New_York", 1_604_190_600, -4),
            ("+02", 0, 2), ("-03:00", 0, -3), ("Z", 0, 0),
        ] as [(String, Int64, Int64)])
    func resolvesLocalTimesAsPostgreSQLDoes(name: String, local: Int64, hours: Int64) throws {
        let instant = try #require(TimeZoneOffsets(name)).instant(
            localMicroseconds: local * 1_000_000)
        #expect(instant == (local - hours * 3600) * 1_000_000)
    }

    @Test func convertsInstantsToLocalTime() throws {
        var zone = try #require(TimeZoneOffsets("Europe/Berlin"))
        let summer: Int64 = 1_593_604_800_000
        #expect(zone.local(milliseconds: summer) == summer + 7_200_000)
        #expect(zone.local(microseconds: summer * 1000).time == (summer + 7_200_000) * 1000)
    }

    @Test(arguments: ["Mars/Base", "+", "+19:00", "+01:60", "+-1:00", "+1:2:3"])
    func rejectsInvalidNames(_ name: String) { #expect(TimeZoneOffsets(name) == nil) }
}
