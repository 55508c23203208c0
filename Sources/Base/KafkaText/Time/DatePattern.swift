/// Formats and parses dates with a Java pattern such as `yyyy-MM-dd`, with English names. It uses
/// the ISO 8601 calendar for all years, whereas Java uses the Julian calendar before October 1582.
package struct DatePattern: Sendable {
    /// The library whose pattern letters apply.
    package enum Dialect: Sendable {
        /// `java.text.SimpleDateFormat`.
        case simpleDateFormat
        /// Joda-Time, in which `Y` is the year, `e` the weekday and `S` a fraction of a second. It
        /// is supported only for formatting.
        case joda

        /// The supported pattern letters.
        package var letters: String {
            self == .joda ? "YyMdDHkKhmsSEea" : "GyYMLwWDdFEuaHkKhmsSzZX"
        }
    }

    /// A time zone's UTC offset and abbreviation at one instant.
    package struct Zone: Sendable {
        /// Seconds east of UTC.
        let offset: Int
        /// The abbreviation, such as `CET`.
        let name: String

        package init(offset: Int, name: String) {
            self.offset = offset
            self.name = name
        }

        package static let utc = Zone(offset: 0, name: "UTC")
    }

    private enum Part: Equatable {
        case text(String)
        /// A pattern letter and its repeat count.
        case field(UInt8, Int)

        /// Whether the field is parsed as digits.
        var isNumber: Bool {
            guard case .field(let letter, let count) = self else { return false }
            return "MLEGazZX".utf8.contains(letter) ? "ML".utf8.contains(letter) && count < 3 : true
        }
    }

    private var parts: [Part] = []
    private let dialect: Dialect

    /// The pattern's fields in order, such as `yyyy` and `MM`.
    package var fields: [String] {
        parts.compactMap { part in
            guard case .field(let letter, let count) = part else { return nil }
            return String(repeating: Character(Unicode.Scalar(letter)), count: count)
        }
    }

    /// - Throws: `DataError` for an unsupported pattern letter or an unterminated quote.
    package init(_ pattern: String, _ dialect: Dialect = .simpleDateFormat) throws(DataError) {
        self.dialect = dialect
        let characters = Array(pattern.unicodeScalars)
        var index = 0
        while index < characters.count {
            let character = characters[index]
            if character == "'" {
                index = try addQuoted(characters, from: index + 1)
            } else if character.properties.isAlphabetic, character.isASCII {
                guard dialect.letters.unicodeScalars.contains(character) else {
                    throw DataError(
                        "'\(character)' is not a supported pattern letter; use \(dialect.letters), "
                            + "and put literal text in single quotes")
                }
                let end = characters[index...].firstIndex { $0 != character } ?? characters.count
                parts.append(.field(UInt8(ascii: character), end - index))
                index = end
            } else {
                add(String(character))
                index += 1
            }
        }
    }

    /// Adds a quoted literal, in which two quotes stand for one. Returns the index after it.
    private mutating func addQuoted(
        _ characters: [Unicode.Scalar], from start: Int
    ) throws(DataError) -> Int {
        if start < characters.count, characters[start] == "'" {
            add("'")
            return start + 1
        }
        var index = start
        while index < characters.count {
            if characters[index] != "'" {
                add(String(characters[index]))
            } else if index + 1 < characters.count, characters[index + 1] == "'" {
                add("'")
                index += 1
            } else {
                return index + 1
            }
            index += 1
        }
        throw DataError("a single quote is not closed")
    }

    private mutating func add(_ text: String) {
        if case .text(let before) = parts.last {
            parts[parts.count - 1] = .text(before + text)
        } else {
            parts.append(.text(text))
        }
    }
}

// MARK: Formatting

extension DatePattern {
    /// Formats an instant, given in milliseconds since 1970-01-01 UTC.
    package func string(_ milliseconds: Int64, in zone: Zone = .utc) -> String {
        let date = CalendarDate(milliseconds: milliseconds &+ Int64(zone.offset) * 1000)
        var text = ""
        for part in parts {
            switch part {
            case .text(let literal): text += literal
            case .field(let letter, let count) where dialect == .joda:
                text += Self.jodaField(letter, count, date)
            case .field(let letter, let count): text += Self.field(letter, count, date, zone)
            }
        }
        return text
    }

    private static func jodaField(_ letter: UInt8, _ count: Int, _ date: CalendarDate) -> String {
        switch letter {
        case UInt8(ascii: "Y"), UInt8(ascii: "y"):
            padded(count == 2 ? date.year % 100 : date.year, count)
        case UInt8(ascii: "e"): field(UInt8(ascii: "u"), count, date, .utc)
        case UInt8(ascii: "S"):
            String((padded(date.millisecond, 3) + padded(0, count)).prefix(count))
        default: field(letter, count, date, .utc)
        }
    }

    private static func field(
        _ letter: UInt8, _ count: Int, _ date: CalendarDate, _ zone: Zone
    ) -> String {
        switch letter {
        case UInt8(ascii: "G"): return date.year > 0 ? "AD" : "BC"
        case UInt8(ascii: "y"), UInt8(ascii: "Y"):
            let year = letter == UInt8(ascii: "y") ? date.year : date.weekYear
            let ofEra = year > 0 ? year : 1 - year
            return padded(count == 2 ? ofEra % 100 : ofEra, count)
        case UInt8(ascii: "M"), UInt8(ascii: "L"):
            if count < 3 { return padded(date.month, count) }
            let name = months[date.month - 1]
            return count == 3 ? String(name.prefix(3)) : name
        case UInt8(ascii: "E"):
            let name = days[date.weekday - 1]
            return count < 4 ? String(name.prefix(3)) : name
        case UInt8(ascii: "a"): return date.hour < 12 ? "AM" : "PM"
        case UInt8(ascii: "z"):
            return count > 3 && zone.name == "UTC" ? "Coordinated Universal Time" : zone.name
        case UInt8(ascii: "X") where zone.offset == 0: return "Z"
        case UInt8(ascii: "Z"), UInt8(ascii: "X"):
            let minutes = abs(zone.offset) / 60
            let hours = (zone.offset < 0 ? "-" : "+") + padded(minutes / 60, 2)
            let width = letter == UInt8(ascii: "Z") ? 2 : count
            return width == 1 ? hours : hours + (width == 2 ? "" : ":") + padded(minutes % 60, 2)
        default: return padded(number(letter, date), count)
        }
    }

    private static func number(_ letter: UInt8, _ date: CalendarDate) -> Int {
        switch letter {
        case UInt8(ascii: "w"): date.week
        case UInt8(ascii: "W"): (date.day + date.firstWeekdayOfMonth - 2) / 7 + 1
        case UInt8(ascii: "D"): date.dayOfYear
        case UInt8(ascii: "d"): date.day
        case UInt8(ascii: "F"): (date.day - 1) / 7 + 1
        case UInt8(ascii: "u"): date.weekday == 1 ? 7 : date.weekday - 1
        case UInt8(ascii: "H"): date.hour
        case UInt8(ascii: "k"): date.hour == 0 ? 24 : date.hour
        case UInt8(ascii: "K"): date.hour % 12
        case UInt8(ascii: "h"): date.hour % 12 == 0 ? 12 : date.hour % 12
        case UInt8(ascii: "m"): date.minute
        case UInt8(ascii: "s"): date.second
        default: date.millisecond
        }
    }

    private static func padded(_ number: Int, _ count: Int) -> String {
        String(number).zeroPadded(to: count)
    }
}

private let months = [
    "January", "February", "March", "April", "May", "June", "July", "August", "September",
    "October", "November", "December",
]
private let days = [
    "Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday",
]

// MARK: Parsing

extension DatePattern {
    /// Parses an instant. Returns nil if the start of `text` does not match the pattern, or for a
    /// nonexistent date or time. Fields missing from the pattern default to 1970-01-01 00:00 UTC.
    package func milliseconds(_ text: String) -> Int64? {
        var rest = text[...]
        var values = DateValues()
        for (index, part) in parts.enumerated() {
            switch part {
            case .text(let literal):
                guard rest.hasPrefix(literal) else { return nil }
                rest = rest.dropFirst(literal.count)
            case .field(let letter, let count) where part.isNumber:
                let abuts = index + 1 < parts.count && parts[index + 1].isNumber
                rest = rest.drop { $0 == " " }
                let digits = rest.prefix(abuts ? count : 18).prefix { $0.isASCII && $0.isNumber }
                guard let number = Int(digits) else { return nil }
                values.set(letter, number, digits: digits.count)
                rest = rest.dropFirst(digits.count)
            case .field(let letter, _):
                guard let length = values.set(letter, from: rest) else { return nil }
                rest = rest.dropFirst(length)
            }
        }
        return values.milliseconds
    }
}

/// The fields of a date that is being parsed.
private struct DateValues {
    private var year = 1970
    private var isBeforeChrist = false
    private var month = 1
    private var day = 1
    private var dayOfYear: Int?
    private var hour = 0
    private var isAfternoon: Bool?
    private var minute = 0
    private var second = 0
    private var millisecond = 0
    /// The offset in minutes east of UTC.
    private var offset = 0

    /// Stores a parsed number in the date field for the pattern letter. Week and weekday fields are
    /// ignored.
    mutating func set(_ letter: UInt8, _ number: Int, digits: Int) {
        switch letter {
        // Two-digit years map to 1970 through 2069, independent of the current date.
        case UInt8(ascii: "y"), UInt8(ascii: "Y"):
            year = digits == 2 ? (number < 70 ? 2000 : 1900) + number : number
        case UInt8(ascii: "M"), UInt8(ascii: "L"): month = number
        case UInt8(ascii: "d"): day = number
        case UInt8(ascii: "D"): dayOfYear = number
        case UInt8(ascii: "H"), UInt8(ascii: "K"): hour = number
        case UInt8(ascii: "k"): hour = number == 24 ? 0 : number
        case UInt8(ascii: "h"): hour = number == 12 ? 0 : number
        case UInt8(ascii: "m"): minute = number
        case UInt8(ascii: "s"): second = number
        case UInt8(ascii: "S"):
            // More than three digits are a fraction of a second, truncated to milliseconds.
            millisecond =
                digits <= 3 ? number : Int(String(number).zeroPadded(to: digits).prefix(3)) ?? 0
        default: break
        }
    }

    /// Parses a month or day name, AM/PM, era or time zone at the start of `text`. Returns the
    /// length consumed, or nil if it does not match.
    mutating func set(_ letter: UInt8, from text: Substring) -> Int? {
        switch letter {
        case UInt8(ascii: "M"), UInt8(ascii: "L"):
            guard let (index, length) = find(months, text) else { return nil }
            month = index + 1
            return length
        case UInt8(ascii: "E"): return find(days, text)?.length
        case UInt8(ascii: "a"):
            guard let (index, length) = find(["AM", "PM"], text) else { return nil }
            isAfternoon = index == 1
            return length
        case UInt8(ascii: "G"):
            guard let (index, length) = find(["AD", "BC"], text) else { return nil }
            isBeforeChrist = index == 1
            return length
        default: return setOffset(from: text)
        }
    }

    /// Matches a name or its first three letters, ignoring case.
    private func find(_ names: [String], _ text: Substring) -> (index: Int, length: Int)? {
        for candidates in [names, names.map { String($0.prefix(3)) }] {
            for (index, name) in candidates.enumerated()
            where text.prefix(name.count).lowercased() == name.lowercased() {
                return (index, name.count)
            }
        }
        return nil
    }

    /// Parses a zone: `Z`, `UTC`, `GMT`, or an offset such as `+01`, `+0100` or `+01:00`,
    /// optionally after `GMT`.
    private mutating func setOffset(from text: Substring) -> Int? {
        var rest = text
        for name in ["UTC", "GMT", "Z"] where rest.hasPrefix(name) {
            rest = rest.dropFirst(name.count)
            break
        }
        let nameLength = text.count - rest.count
        guard let sign = rest.first, sign == "+" || sign == "-" else {
            return nameLength > 0 ? nameLength : nil
        }
        rest = rest.dropFirst()
        let hours = rest.prefix(2)
        var minutes = rest.dropFirst(2)
        if minutes.first == ":" { minutes = minutes.dropFirst() }
        let colon = rest.count - 2 - minutes.count
        minutes = minutes.prefix(2)
        guard hours.count == 2, let hour = Int(hours) else { return nil }
        let minute = minutes.count == 2 ? Int(minutes) : nil
        offset = (sign == "-" ? -1 : 1) * (hour * 60 + (minute ?? 0))
        return nameLength + 3 + (minute == nil ? 0 : colon + 2)
    }

    var milliseconds: Int64? {
        let hour = hour + (isAfternoon == true && hour < 12 ? 12 : 0)
        guard (0..<24).contains(hour), (0..<60).contains(minute), (0..<60).contains(second),
            (1...12).contains(month), (-1_000_000...1_000_000).contains(year)
        else { return nil }
        let year = isBeforeChrist ? 1 - year : year
        let days: Int
        if let dayOfYear {
            guard (1...366).contains(dayOfYear) else { return nil }
            days = CalendarDate.days(year, 1, 1) + dayOfYear - 1
        } else {
            guard (1...CalendarDate.length(ofMonth: month, in: year)).contains(day) else {
                return nil
            }
            days = CalendarDate.days(year, month, day)
        }
        let minutes = (days * 24 + hour) * 60 + minute - offset
        return Int64(minutes * 60 + second) * 1000 + Int64(millisecond)
    }
}
