import KafkaText

/// Formats times as directory paths with a Joda-Time pattern, such as `'year'=YYYY/'month'=MM`.
struct TimePath {
    private enum Part {
        case text(String)
        case field(Character, Int)
    }

    /// The reason that a pattern is invalid.
    struct PatternError: Error { let reason: String }

    private static let letters = "YyMdDHkKhmsSEea"
    private var parts: [Part] = []

    /// - Throws: `PatternError` for an unsupported pattern letter or an unterminated quote.
    init(_ pattern: String) throws(PatternError) {
        var rest = pattern[...]
        while let first = rest.first {
            if first == "'" {
                rest.removeFirst()
                guard let end = rest.firstIndex(of: "'") else {
                    throw PatternError(reason: "a quote does not end")
                }
                // Two consecutive quotes are a literal quote.
                parts.append(.text(end == rest.startIndex ? "'" : String(rest[..<end])))
                rest = rest[rest.index(after: end)...]
            } else if first.isASCII, first.isLetter {
                guard Self.letters.contains(first) else {
                    throw PatternError(
                        reason: "'\(first)' stands for nothing; text stands in single quotes, and "
                            + "these letters for times: \(Self.letters)")
                }
                let run = rest.prefix { $0 == first }
                parts.append(.field(first, run.count))
                rest = rest.dropFirst(run.count)
            } else {
                parts.append(.text(String(first)))
                rest.removeFirst()
            }
        }
    }

    /// Whether the pattern includes month or weekday names, which are always in English.
    var hasNames: Bool {
        parts.contains { part in
            switch part {
            case .field("M", let count): count > 2
            case .field("E", _), .field("a", _): true
            default: false
            }
        }
    }

    /// - Parameter time: the local time, in milliseconds since 1970-01-01.
    func text(_ time: Int64) -> String {
        let date = CalendarDate(milliseconds: time)
        return parts.map { part in
            switch part {
            case .text(let text): text
            case .field(let letter, let count): Self.text(letter, count, date)
            }
        }.joined()
    }

    private static func text(_ letter: Character, _ count: Int, _ date: CalendarDate) -> String {
        let number: Int
        switch letter {
        case "Y", "y": number = count == 2 ? date.year % 100 : date.year
        case "M" where count > 2:
            let name = months[date.month - 1]
            return count == 3 ? String(name.prefix(3)) : name
        case "M": number = date.month
        case "E":
            let name = weekdays[date.weekday - 1]
            return count < 4 ? String(name.prefix(3)) : name
        case "e": number = date.weekday == 1 ? 7 : date.weekday - 1
        case "a": return date.hour < 12 ? "AM" : "PM"
        case "d": number = date.day
        case "D": number = date.dayOfYear
        case "H": number = date.hour
        case "k": number = date.hour == 0 ? 24 : date.hour
        case "K": number = date.hour % 12
        case "h": number = date.hour % 12 == 0 ? 12 : date.hour % 12
        case "m": number = date.minute
        case "s": number = date.second
        // The leading digits of the fractional second.
        default:
            let digits = String(1000 + date.millisecond).dropFirst()
            return String((digits + String(repeating: "0", count: count)).prefix(count))
        }
        let digits = String(number)
        return String(repeating: "0", count: max(0, count - digits.count)) + digits
    }
}

private let months = [
    "January", "February", "March", "April", "May", "June", "July", "August", "September",
    "October", "November", "December",
]
private let weekdays = [
    "Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday",
]
