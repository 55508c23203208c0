import Testing
import ToolSupport

@testable import AdminTools

@Suite struct TimeArgumentsTests {
    @Test(arguments: [
        ("1970-01-01T00:00:00.000", 0), ("2017-08-04T00:00:00.000", 1_501_804_800_000),
        ("2024-02-29T23:59:59.999Z", 1_709_251_199_999), ("1969-12-31T23:59:59.000", -1000),
        ("2000-03-01T00:00:00.000+05:30", 951_849_000_000), ("2000-1-1T1:2:3", 946_688_523_000),
        ("2100-03-01T00:00:00.000-01", 4_107_546_000_000),
        ("1999-12-31T23:30:00.000-0030", 946_684_800_000),
    ])
    func parsesTimes(text: String, milliseconds: Int64) throws {
        #expect(try TimeArguments.dateTime(text) == milliseconds)
    }

    @Test(arguments: [
        "", "2017-08-04", "2017-02-29T00:00:00.000", "2017-13-01T00:00:00.000",
        "2017-01-01T24:00:00.000", "2017-01-01T00:60:00.000", "2017-01-01T00:00:00.1",
        "2017-01-01T00:00:00.000+25:00", "2017-01-01T00:00:00.000 ",
    ])
    func rejectsInvalidTimes(text: String) {
        #expect(throws: Failure.self) { try TimeArguments.dateTime(text) }
    }

    @Test(
        arguments: [
            ("PT0S", 0), ("P7D", 604_800_000), ("PT1H30M", 5_400_000), ("pt1.5s", 1500),
            ("-PT1M", -60_000), ("P1DT-1H", 82_800_000), ("PT-0.250S", -250), ("PT.5S", nil),
            ("PT0.0009S", 0), ("P", nil), ("PT", nil), ("1D", nil), ("P1M", nil),
            ("P200000000000D", nil), ("", nil),
        ] as [(String, Int64?)])
    func parsesDurations(text: String, milliseconds: Int64?) throws {
        if let milliseconds {
            #expect(try TimeArguments.duration(text) == milliseconds)
        } else {
            #expect(throws: Failure.self) { try TimeArguments.duration(text) }
        }
    }
}
