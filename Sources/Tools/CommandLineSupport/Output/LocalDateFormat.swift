import KafkaText

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// Formats timestamps in the local time zone, using a pattern of Java's `SimpleDateFormat`.
package struct LocalDateFormat: Sendable {
    /// The pattern of Kafka's performance tools.
    package static let standard = "yyyy-MM-dd HH:mm:ss:SSS"

    private let pattern: DatePattern

    /// - Throws: `Failure` for an invalid pattern, and for week fields (`w`, `W`, `Y`) and long
    ///   zone names, which depend on the locale.
    package init(_ text: String) throws(Failure) {
        do { pattern = try DatePattern(text) } catch {
            throw Failure("Invalid date format '\(text)': \(error).")
        }
        for field in pattern.fields
        where ["w", "W", "Y", "XXXX", "zzzz"].contains(where: field.hasPrefix) {
            throw Failure(
                "Invalid date format '\(text)': the field '\(field)' is not supported.",
                remedy: "Use a pattern such as \(Self.standard).")
        }
    }

    /// Formats a time, given in milliseconds since 1970, in the local time zone.
    package func text(_ milliseconds: Int64) -> String {
        var seconds = time_t(ISOInstant(milliseconds: milliseconds).seconds)
        var time = tm()
        localtime_r(&seconds, &time)
        let name = time.tm_zone.map { String(cString: $0) } ?? ""
        return text(milliseconds, in: .init(offset: Int(time.tm_gmtoff), name: name))
    }

    /// Formats a time in the given zone.
    func text(_ milliseconds: Int64, in zone: DatePattern.Zone) -> String {
        pattern.string(milliseconds, in: zone)
    }
}
