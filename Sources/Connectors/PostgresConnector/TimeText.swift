/// Parses dates and times as PostgreSQL formats them in a session with ISO dates and UTC.
struct TimeText {
    private var rest: ArraySlice<UInt8>

    static let microsecondsPerDay: Int64 = 86_400_000_000

    init(_ text: ArraySlice<UInt8>) { rest = text }

    private mutating func skip(_ character: Unicode.Scalar) -> Bool {
        guard rest.first == UInt8(ascii: character) else { return false }
        rest.removeFirst()
        return true
    }

    private mutating func number() -> Int64 {
        var value: Int64 = 0
        while let digit = rest.first, (48...57).contains(digit), value < .max / 16 {
            value = value * 10 + Int64(digit - 48)
            rest.removeFirst()
        }
        return value
    }

    /// Parses an optional fractional part, in millionths.
    private mutating func fraction() -> Int64 {
        guard skip(".") else { return 0 }
        var value: Int64 = 0
        var unit: Int64 = 100_000
        while let digit = rest.first, (48...57).contains(digit) {
            value += Int64(digit - 48) * unit
            unit /= 10
            rest.removeFirst()
        }
        return value
    }

    /// Parses a date. The BC suffix is at the very end of the input, after any time.
    mutating func date() -> CivilDate {
        let year = number()
        _ = skip("-")
        let month = number()
        _ = skip("-")
        let day = number()
        let isBeforeChrist = rest.suffix(3).elementsEqual(" BC".utf8)
        return CivilDate(year: isBeforeChrist ? 1 - year : year, month: month, day: day)
    }

    /// Parses a time of day, in µs.
    mutating func time() -> Int64 {
        _ = skip(" ")
        let hours = number()
        _ = skip(":")
        let minutes = number()
        _ = skip(":")
        let seconds = number()
        return ((hours * 60 + minutes) * 60 + seconds) * 1_000_000 + fraction()
    }

    /// Parses the UTC offset that follows a time, in µs.
    mutating func zone() -> Int64 {
        let sign: Int64 = rest.first == UInt8(ascii: "-") ? -1 : 1
        rest = rest.dropFirst()
        var seconds = number() * 3600
        if skip(":") { seconds += number() * 60 }
        if skip(":") { seconds += number() }
        return sign * seconds * 1_000_000
    }

    /// Returns an ISO 8601 interval with all of its components written out.
    mutating func intervalText() -> String {
        var parts = ["Y": "0", "M": "0", "D": "0", "H": "0", "m": "0", "S": "0"]
        var isTime = false
        var number = ""
        for character in String(decoding: rest, as: UTF8.self).dropFirst() {
            switch character {
            case "T": isTime = true
            case "0"..."9", "-", ".": number.append(character)
            default:
                parts[isTime && character == "M" ? "m" : String(character)] = number
                number = ""
            }
        }
        let names = ["Y", "M", "D", "H", "m", "S"]
        let texts = names.map { (parts[$0] ?? "0") + $0.uppercased() }
        return "P" + texts[..<3].joined() + "T" + texts[3...].joined()
    }

    /// Parses an ISO 8601 interval to µs. A month counts as one twelfth of 365.25 days.
    mutating func interval() -> Int64 {
        _ = skip("P")
        var isTime = false
        var total: Int64 = 0
        while !rest.isEmpty {
            if skip("T") { isTime = true }
            let sign: Int64 = skip("-") ? -1 : 1
            let whole = number()
            let part = fraction()
            guard let unit = rest.popFirst() else { break }
            let seconds: Int64 =
                switch (unit, isTime) {
                case (UInt8(ascii: "Y"), _): 31_557_600
                case (UInt8(ascii: "M"), false): 2_629_800
                case (UInt8(ascii: "W"), _): 604_800
                case (UInt8(ascii: "D"), _): 86_400
                case (UInt8(ascii: "H"), _): 3600
                case (UInt8(ascii: "M"), true): 60
                default: 1
                }
            total &+= sign * (whole * seconds * 1_000_000 + part * seconds)
        }
        return total
    }
}

/// A date in the proleptic Gregorian calendar; the year before 1 is 0.
struct CivilDate {
    var year: Int64
    var month: Int64
    var day: Int64

    init(year: Int64, month: Int64, day: Int64) {
        self.year = year
        self.month = month
        self.day = day
    }

    /// - Parameter days: since 1970-01-01.
    init(days: Int64) {
        let shifted = days + 719_468
        let era = (shifted >= 0 ? shifted : shifted - 146_096) / 146_097
        let dayOfEra = shifted - era * 146_097
        let yearOfEra = (dayOfEra - dayOfEra / 1460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let part = (5 * dayOfYear + 2) / 153
        day = dayOfYear - (153 * part + 2) / 5 + 1
        month = part < 10 ? part + 3 : part - 9
        year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0)
    }

    /// The number of days since 1970-01-01.
    var days: Int64 {
        let year = month <= 2 ? self.year - 1 : self.year
        let era = (year >= 0 ? year : year - 399) / 400
        let yearOfEra = year - era * 400
        let dayOfYear = (153 * (month + (month > 2 ? -3 : 9)) + 2) / 5 + day - 1
        return era * 146_097 + yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear
            - 719_468
    }
}

/// Formats dates and times as Java's ISO formatters do.
enum ISOTime {
    /// - Parameter digits: the number of fractional digits; nil for as many as needed.
    static func text(ofDay microseconds: Int64, digits: Int?) -> String {
        let seconds = microseconds / 1_000_000
        var text =
            [seconds / 3600, seconds / 60 % 60, seconds % 60].map { padded($0, 2) }
            .joined(separator: ":")
        var fraction = padded(microseconds % 1_000_000, 6)
        if let digits {
            fraction = String(fraction.prefix(digits))
        } else {
            while fraction.last == "0" { fraction.removeLast() }
        }
        if !fraction.isEmpty { text += "." + fraction }
        return text
    }

    static func text(_ date: CivilDate) -> String {
        let year = (date.year < 0 ? "-" : date.year > 9999 ? "+" : "") + padded(abs(date.year), 4)
        return "\(year)-\(padded(date.month, 2))-\(padded(date.day, 2))"
    }

    private static func padded(_ number: Int64, _ count: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, count - digits.count)) + digits
    }
}
