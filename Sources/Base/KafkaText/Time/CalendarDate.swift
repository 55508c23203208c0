/// An instant in the ISO 8601 calendar, in UTC.
package struct CalendarDate {
    /// The year, where 1 is AD 1 and 0 is 1 BC.
    package let year: Int
    /// The month, from 1 to 12.
    package let month: Int
    package let day: Int
    package let hour: Int
    package let minute: Int
    package let second: Int
    package let millisecond: Int
    /// Days since 1970-01-01.
    private let epochDay: Int

    /// - Parameter milliseconds: since 1970-01-01 UTC.
    package init(milliseconds: Int64) {
        let perDay: Int64 = 86_400_000
        self.init(
            epochDay: Int(milliseconds / perDay) - (milliseconds % perDay < 0 ? 1 : 0),
            millisecondOfDay: Int((milliseconds % perDay + perDay) % perDay))
    }

    /// - Parameter epochDay: days since 1970-01-01.
    package init(epochDay: Int, millisecondOfDay ofDay: Int = 0) {
        self.epochDay = epochDay
        hour = ofDay / 3_600_000
        minute = ofDay / 60_000 % 60
        second = ofDay / 1000 % 60
        millisecond = ofDay % 1000
        // Convert days to a date. The calculation uses 400-year cycles (eras), and years that start
        // in March, so that a leap day is the last day of its year.
        let shifted = epochDay + 719_468
        let era = (shifted >= 0 ? shifted : shifted - 146_096) / 146_097
        let dayOfEra = shifted - era * 146_097
        let yearOfEra =
            (dayOfEra - dayOfEra / 1460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let shiftedMonth = (5 * dayOfYear + 2) / 153
        day = dayOfYear - (153 * shiftedMonth + 2) / 5 + 1
        month = shiftedMonth < 10 ? shiftedMonth + 3 : shiftedMonth - 9
        year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0)
    }

    /// Returns the number of days from 1970-01-01 to a date. A day past the end of its month rolls
    /// over into the next.
    package static func days(_ year: Int, _ month: Int, _ day: Int) -> Int {
        let year = month <= 2 ? year - 1 : year
        let era = (year >= 0 ? year : year - 399) / 400
        let yearOfEra = year - era * 400
        let dayOfYear = (153 * (month > 2 ? month - 3 : month + 9) + 2) / 5 + day - 1
        return era * 146_097 + yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear
            - 719_468
    }

    /// Returns the number of days in a month.
    package static func length(ofMonth month: Int, in year: Int) -> Int {
        (month == 12 ? days(year + 1, 1, 1) : days(year, month + 1, 1)) - days(year, month, 1)
    }

    /// The day of the week, where 1 is Sunday.
    package var weekday: Int { Self.weekday(epochDay) }

    /// Weekday of the month's first day.
    package var firstWeekdayOfMonth: Int { Self.weekday(epochDay - day + 1) }

    package var dayOfYear: Int { epochDay - Self.days(year, 1, 1) + 1 }

    /// The week of the year. Weeks start on Sunday, and week 1 contains January 1.
    package var week: Int {
        let start = Self.days(weekYear, 1, 1)
        return (epochDay - start + Self.weekday(start) - 1) / 7 + 1
    }

    /// The week-based year (Java's `Y`): the next year if this date's week contains its January 1.
    package var weekYear: Int {
        let next = Self.days(year + 1, 1, 1)
        return epochDay >= next - Self.weekday(next) + 1 ? year + 1 : year
    }

    private static func weekday(_ epochDay: Int) -> Int { ((epochDay + 4) % 7 + 7) % 7 + 1 }
}
