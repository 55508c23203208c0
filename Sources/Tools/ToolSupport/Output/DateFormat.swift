#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// Formats timestamps in local time, using the patterns of Java's `SimpleDateFormat` with English
/// names.
///
/// A letter represents a field, and is repeated to set the number of digits. Literal text is
/// enclosed in single quotes; two single quotes produce one. Week fields (`w`, `W`, `Y`) are
/// locale-dependent and are rejected.
package struct DateFormat: Sendable {
    /// The pattern of Kafka's performance tools.
    package static let standard = "yyyy-MM-dd HH:mm:ss:SSS"

    private enum Part {
        case text(String)
        case field(Character, count: Int)
    }
    private var parts: [Part] = []
    private static let known = "GyMLdDFEuaHkKhmsSzZX"

    /// Throws `Failure` for an unsupported pattern letter or an unclosed quote.
    package init(_ pattern: String) throws(Failure) {
        var rest = pattern[...]
        while let first = rest.first {
            if first == "'" {
                parts.append(.text(try Self.quoted(&rest, pattern)))
            } else if first.isASCII, first.isLetter {
                let run = rest.prefix { $0 == first }
                // Only the short name of a time zone is supported.
                guard Self.known.contains(first), run.count <= 3 || !"Xz".contains(first) else {
                    throw Failure(
                        "The date format '\(pattern)' has '\(run)'.",
                        remedy: "Use \(Self.known) and signs, such as \(Self.standard), and put "
                            + "text in single quotes.")
                }
                parts.append(.field(first, count: run.count))
                rest = rest.dropFirst(run.count)
            } else {
                parts.append(.text(String(rest.removeFirst())))
            }
        }
    }

    /// Removes the quoted literal at the start of `rest` and returns its text.
    private static func quoted(
        _ rest: inout Substring, _ pattern: String
    ) throws(Failure) -> String {
        rest.removeFirst()
        if rest.first == "'" { return String(rest.removeFirst()) }
        var text = ""
        while let next = rest.popFirst() {
            guard next == "'" else {
                text.append(next)
                continue
            }
            guard rest.first == "'" else { return text }
            text.append(rest.removeFirst())
        }
        throw Failure(
            "The date format '\(pattern)' has a quote that is not closed.",
            remedy: "Write two single quotes for one.")
    }

    /// - Parameter milliseconds: since 1970.
    package func text(_ milliseconds: Int64) -> String {
        let fraction = (milliseconds % 1000 + 1000) % 1000
        var seconds = time_t((milliseconds - fraction) / 1000)
        var time = tm()
        localtime_r(&seconds, &time)
        return text(time, milliseconds: Int(fraction))
    }

    /// Formats a broken-down time and its millisecond fraction.
    package func text(_ time: tm, milliseconds: Int) -> String {
        parts.map { part in
            switch part {
            case .text(let text): text
            case .field(let letter, let count):
                Self.field(letter, count, time, milliseconds: milliseconds)
            }
        }.joined()
    }

    private static func field(
        _ letter: Character, _ count: Int, _ time: tm, milliseconds: Int
    ) -> String {
        let (month, weekday) = (Int(time.tm_mon), Int(time.tm_wday))
        let (hour, year) = (Int(time.tm_hour), Int(time.tm_year) + 1900)
        let number: Int
        switch letter {
        case "G": return "AD"
        case "a": return hour < 12 ? "AM" : "PM"
        case "E": return name(weekdays[weekday], count)
        case "M" where count > 2, "L" where count > 2: return name(months[month], count)
        case "z": return time.tm_zone.map { String(cString: $0) } ?? ""
        case "Z": return zone(time, hasColon: false)
        case "X" where time.tm_gmtoff == 0: return "Z"
        case "X": return String(zone(time, hasColon: count == 3).prefix(count == 1 ? 3 : 6))
        case "y": number = count == 2 ? year % 100 : year
        case "M", "L": number = month + 1
        case "d": number = Int(time.tm_mday)
        case "D": number = Int(time.tm_yday) + 1
        case "F": number = (Int(time.tm_mday) - 1) / 7 + 1
        case "u": number = weekday == 0 ? 7 : weekday
        case "H": number = hour
        case "k": number = hour == 0 ? 24 : hour
        case "K": number = hour % 12
        case "h": number = hour % 12 == 0 ? 12 : hour % 12
        case "m": number = Int(time.tm_min)
        case "s": number = Int(time.tm_sec)
        default: number = milliseconds
        }
        return padded(number, count)
    }

    private static let months = [
        "January", "February", "March", "April", "May", "June", "July", "August", "September",
        "October", "November", "December",
    ]
    private static let weekdays = [
        "Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday",
    ]

    private static func name(_ whole: String, _ count: Int) -> String {
        count > 3 ? whole : String(whole.prefix(3))
    }

    private static func padded(_ number: Int, _ count: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, count - digits.count)) + digits
    }

    /// Returns the UTC offset: `+0130`, or `+01:30`.
    private static func zone(_ time: tm, hasColon: Bool) -> String {
        let minutes = abs(Int(time.tm_gmtoff)) / 60
        return (time.tm_gmtoff < 0 ? "-" : "+") + padded(minutes / 60, 2) + (hasColon ? ":" : "")
            + padded(minutes % 60, 2)
    }
}
