import KafkaText
import MartletConnect

/// The calendar in which dates before 15 October 1582 are counted: `date.calendar.system`.
enum DateCalendar: String, CaseIterable, Sendable {
    /// The Gregorian calendar for all dates, as in PostgreSQL, Avro and `java.time`.
    case proleptic = "proleptic_gregorian"
    /// The Julian calendar before that day, as in `java.sql.Date`.
    case legacy

    /// 15 October 1582, in days since 1970-01-01.
    private static let firstGregorianDay: Int64 = -141_427
    /// The days from 1 March of the Julian year 0 to 1970-01-01.
    private static let julianEpoch: Int64 = 719_470

    /// Returns the date of a day, given in days since 1970-01-01. The year before 1 is 0.
    func date(epochDay: Int64) -> (year: Int, month: Int, day: Int) {
        guard self == .legacy, epochDay < Self.firstGregorianDay else {
            let date = CalendarDate(epochDay: Int(epochDay))
            return (date.year, date.month, date.day)
        }
        // Years start in March here, so that a leap day is the last day of a four-year cycle.
        let days = epochDay + Self.julianEpoch
        let cycleStart = days.roundedDown(to: 1461)
        let yearOfCycle = min(Int(days - cycleStart) / 365, 3)
        let dayOfYear = Int(days - cycleStart) - 365 * yearOfCycle
        let month = (5 * dayOfYear + 2) / 153
        let year = Int(cycleStart / 1461) * 4 + yearOfCycle + (month >= 10 ? 1 : 0)
        return (year, (month + 2) % 12 + 1, dayOfYear - (153 * month + 2) / 5 + 1)
    }

    /// Returns the day that has, in this calendar, the date that `prolepticDay` has in PostgreSQL.
    func day(namedLike prolepticDay: Int64) -> Int64 {
        guard self == .legacy, prolepticDay < Self.firstGregorianDay else { return prolepticDay }
        let date = CalendarDate(epochDay: Int(prolepticDay))
        let year = Int64(date.month <= 2 ? date.year - 1 : date.year)
        let dayOfYear = (153 * ((date.month + 9) % 12) + 2) / 5 + date.day - 1
        return 365 * year + year.roundedDown(to: 4) / 4 + Int64(dayOfYear) - Self.julianEpoch
    }
}

/// The numbers that stand for PostgreSQL's infinite timestamps in its JDBC driver, and therefore in
/// the records of the JDBC source connectors and Debezium.
enum InfiniteTimestamp {
    static let positive: Int64 = 9_223_372_036_825_200_000
    static let negative: Int64 = -9_223_372_036_832_400_000
}
