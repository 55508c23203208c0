import KafkaText
import MySQLCore

extension ColumnValue {
    /// Parses a value of a query result. One that does not have the type's syntax stays text, which
    /// the column's converter rejects.
    init(result bytes: ArraySlice<UInt8>, _ kind: TypeKind?) {
        switch kind {
        case .binary, .varbinary, .blob, .point, .geometry, .vector: self = .bytes(bytes)
        case .bit: self = .integer(bytes.suffix(8).reduce(0) { $0 << 8 | Int64($1) })
        case .float: self = Float(bytes.utf8String).map { .real(Double($0)) } ?? .text("")
        case .timestamp:
            // The result of UNIX_TIMESTAMP, which is 0 for the zero date.
            let parts = bytes.split(separator: UInt8(ascii: "."))
            let seconds = parts.first.flatMap { UInt32($0.utf8String) } ?? 0
            let time = Int(seconds) * 1_000_000 + Self.microseconds(parts.dropFirst().first ?? [])
            self = time == 0 ? .invalidDate : .time(Int64(time))
        default: self.init(parsing: bytes, kind)
        }
    }

    fileprivate init(parsing bytes: ArraySlice<UInt8>, _ kind: TypeKind?) {
        let text = bytes.utf8String
        let value: ColumnValue? =
            switch kind {
            case .integer, .boolean, .year:
                (Int64(text) ?? UInt64(text).map { Int64(bitPattern: $0) }).map { .integer($0) }
            case .float, .double, .real: Double(text).map { .real($0) }
            case .decimal: .decimal(Self.withoutZeroFill(text))
            case .date, .dateTime, .timestamp: Self.dateTime(bytes)
            case .time: Self.duration(bytes)
            default: nil
            }
        self = value ?? .text(text)
    }

    private static func withoutZeroFill(_ text: String) -> String {
        guard text.hasPrefix("0") || text.hasPrefix(".") else { return text }
        let digits = text.drop { $0 == "0" }
        return digits.isEmpty || digits.first == "." ? "0" + digits : String(digits)
    }

    /// Returns the numbers of up to four digits in a date or time, and its fraction in µs.
    private static func fields(_ bytes: ArraySlice<UInt8>) -> (numbers: [Int], fraction: Int)? {
        let point = bytes.lastIndex(of: UInt8(ascii: ".")) ?? bytes.endIndex
        var numbers: [Int] = []
        for digits in bytes[..<point].split(whereSeparator: { !(48...57).contains($0) }) {
            guard digits.count <= 4 else { return nil }
            numbers.append(digits.reduce(0) { $0 * 10 + Int($1 - 48) })
        }
        return (numbers, microseconds(bytes[point...].dropFirst()))
    }

    private static func microseconds(_ fraction: ArraySlice<UInt8>) -> Int {
        var value = 0
        for index in 0..<6 { value = value * 10 + Int((fraction.dropFirst(index).first ?? 0) & 15) }
        return value
    }

    private static func clock(_ numbers: ArraySlice<Int>) -> Int {
        zip(numbers, [3_600_000_000, 60_000_000, 1_000_000]).reduce(0) { $0 + $1.0 * $1.1 }
    }

    private static func dateTime(_ bytes: ArraySlice<UInt8>) -> ColumnValue? {
        guard let (numbers, fraction) = fields(bytes), numbers.count >= 3 else { return nil }
        return date(numbers[0], numbers[1], numbers[2], time: clock(numbers[3...]) + fraction)
    }

    private static func duration(_ bytes: ArraySlice<UInt8>) -> ColumnValue? {
        guard let (numbers, fraction) = fields(bytes), numbers.count >= 2 else { return nil }
        let time = clock(numbers.suffix(3)) + fraction
        return .time(Int64(bytes.first == UInt8(ascii: "-") ? -time : time))
    }
}

extension ColumnDefinition {
    /// The default as Debezium interprets its literal; null if there is none.
    var defaultValue: ColumnValue {
        guard let literal = defaultExpression, let kind else { return .null }
        var text = literal.javaTrimmed
        if text.hasPrefix("+") { text.removeFirst() }
        text = ["true": "1", "false": "0"][text.lowercased()] ?? text
        switch kind {
        case .char, .varchar, .text, .enumeration, .set, .json, .uuid, .inet4, .inet6:
            return .text(literal)
        case .binary, .varbinary, .blob: return .bytes(Array(literal.utf8)[...])
        case .point, .geometry, .vector: return .null
        case .bit: return UInt64(text, radix: 2).map { .integer(Int64(bitPattern: $0)) } ?? .null
        case .decimal: return Self.rounded(text, scale: scale ?? 0).map { .decimal($0) } ?? .null
        case .integer: text = Self.rounded(text, scale: 0) ?? text
        case .date, .dateTime, .timestamp:
            // A zero or invalid date is the epoch in a required column. CURRENT_TIMESTAMP is stored
            // as the epoch, which an optional TIMESTAMP does not report.
            let value = ColumnValue(parsing: Array(text.utf8)[...], kind)
            if case .time(let time) = value, time != 0 || kind != .timestamp { return value }
            return isOptional ? .null : .time(0)
        case .boolean, .year, .float, .double, .real, .time: break
        }
        return ColumnValue(parsing: Array(text.utf8)[...], kind)
    }

    /// Returns a number with an exponent in plain notation, and other text unchanged.
    private static func plain(_ text: String) -> String {
        let parts = text.lowercased().split(separator: "e")
        guard parts.count == 2, let exponent = Int8(parts[1]) else { return text }
        let sign = text.hasPrefix("-") ? "-" : ""
        let number = parts[0].dropFirst(sign.count)
        let zeros = String(repeating: "0", count: Int(exponent.magnitude))
        let digits = zeros + number.filter { $0 != "." } + zeros
        let point = zeros.count + number.prefix { $0 != "." }.count + Int(exponent)
        return "\(sign)\(digits.prefix(point)).\(digits.dropFirst(point))"
    }

    /// Rounds a number half up. Returns nil for other text.
    private static func rounded(_ number: String, scale: Int) -> String? {
        let text = plain(number)
        let isNegative = text.hasPrefix("-")
        let parts = text.utf8.dropFirst(isNegative ? 1 : 0)
            .split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard parts.count <= 2, scale <= 65, parts.joined().allSatisfy({ (48...57).contains($0) })
        else { return nil }
        let fraction = Array(parts.dropFirst().joined()) + [UInt8](repeating: 48, count: scale + 1)
        var digits: [UInt8] = [48] + parts[0] + fraction.prefix(scale)
        if fraction[scale] >= 53, let last = digits.lastIndex(where: { $0 != 57 }) {
            digits[last] += 1
            for index in digits.indices.dropFirst(last + 1) { digits[index] = 48 }
        }
        let sign = isNegative && digits.contains { $0 != 48 } ? "-" : ""
        let whole = digits.dropLast(scale).drop { $0 == 48 }
        return sign + (whole.isEmpty ? "0" : whole.utf8String)
            + (scale > 0 ? "." + digits.suffix(scale).utf8String : "")
    }
}
