extension Duration {
    /// Parses an ISO 8601 duration as in Kafka's settings: `PnDTnHnMn.nS`, case-insensitive, with
    /// an optional sign before the whole or any part. Returns `nil` if it is malformed or
    /// overflows.
    package init?(iso8601 text: String) {
        var rest = Substring(text.uppercased())
        let isNegative = Self.takeSign(&rest)
        guard rest.popFirst() == "P", !rest.isEmpty else { return nil }
        // The units that may still follow, with their lengths in seconds.
        var units: [(letter: Character, seconds: Int64)] = [("D", 86_400)]
        var total = Duration.zero
        var isTime = false
        while !rest.isEmpty {
            if rest.first == "T", !isTime {
                isTime = true
                units = [("H", 3_600), ("M", 60), ("S", 1)]
                rest.removeFirst()
                guard !rest.isEmpty else { return nil }
            }
            guard let part = Self.takePart(&rest, &units) else { return nil }
            total += part
        }
        self = isNegative ? .zero - total : total
    }

    /// The duration in milliseconds, rounded toward zero, or `nil` if that overflows.
    package var millisecondsIfRepresentable: Int64? {
        Int64(exactly: attoseconds / 1_000_000_000_000_000).flatMap { $0 == .min ? nil : $0 }
    }

    private static func takeSign(_ rest: inout Substring) -> Bool {
        guard let sign = rest.first, sign == "-" || sign == "+" else { return false }
        rest.removeFirst()
        return sign == "-"
    }

    private static func takeDigits(_ rest: inout Substring) -> Substring {
        let digits = rest.prefix { ("0"..."9").contains($0) }
        rest = rest.dropFirst(digits.count)
        return digits
    }

    /// Parses one component of a duration, such as `5M`. Removes its unit and all larger ones from
    /// `units`, so that units cannot repeat or be out of order.
    private static func takePart(
        _ rest: inout Substring, _ units: inout [(letter: Character, seconds: Int64)]
    ) -> Duration? {
        let isNegative = takeSign(&rest)
        guard let number = Int64(takeDigits(&rest)) else { return nil }
        var nanoseconds: Int64?
        if rest.first == "." || rest.first == "," {
            rest.removeFirst()
            let digits = takeDigits(&rest)
            guard digits.count <= 9 else { return nil }
            nanoseconds = Int64(digits + String(repeating: "0", count: 9 - digits.count))
        }
        guard let letter = rest.popFirst(),
            let index = units.firstIndex(where: { $0.letter == letter }),
            nanoseconds == nil || letter == "S"
        else { return nil }
        let (seconds, overflow) = number.multipliedReportingOverflow(by: units[index].seconds)
        guard !overflow else { return nil }
        units.removeFirst(index + 1)
        let part = Duration.seconds(seconds) + .nanoseconds(nanoseconds ?? 0)
        return isNegative ? .zero - part : part
    }
}
