import KafkaText

/// Parses dates and times as PostgreSQL formats them in a session with ISO dates and UTC.
package struct TimeText {
    private var rest: ArraySlice<UInt8>

    package init(_ text: ArraySlice<UInt8>) { rest = text }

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

    /// Parses a field of a date or time. The bound exceeds PostgreSQL's highest year, 5874897, and
    /// prevents overflow.
    private mutating func field() -> Int64 { min(number(), 9_999_999) }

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

    /// Parses a date to days since 1970-01-01. The BC suffix is at the very end of the input, after
    /// any time.
    package mutating func epochDay() -> Int64 {
        let year = field()
        _ = skip("-")
        let month = field()
        _ = skip("-")
        let day = field()
        let isBeforeChrist = rest.suffix(3).elementsEqual(" BC".utf8)
        return Int64(CalendarDate.days(Int(isBeforeChrist ? 1 - year : year), Int(month), Int(day)))
    }

    /// Parses a time of day, in µs.
    package mutating func time() -> Int64 {
        _ = skip(" ")
        let hours = field()
        _ = skip(":")
        let minutes = field()
        _ = skip(":")
        let seconds = field()
        return ((hours * 60 + minutes) * 60 + seconds) * 1_000_000 + fraction()
    }

    /// Parses the UTC offset that follows a time, in µs.
    package mutating func zone() -> Int64 {
        let sign: Int64 = rest.first == UInt8(ascii: "-") ? -1 : 1
        rest = rest.dropFirst()
        var seconds = field() * 3600
        if skip(":") { seconds += field() * 60 }
        if skip(":") { seconds += field() }
        return sign * seconds * 1_000_000
    }

    /// Returns an ISO 8601 interval with all of its components written out.
    package mutating func intervalText() -> String {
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
    package mutating func interval() -> Int64 {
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
            total &+= sign &* (whole &* seconds &* 1_000_000 &+ part * seconds)
        }
        return total
    }
}
