import KafkaText

/// A parsed config value.
public enum ConfigValue: Sendable, Equatable {
    case boolean(Bool)
    /// Of type int, short or long.
    case number(Int64)
    /// Of type double.
    case real(Double)
    /// Of type string, class or password.
    case text(String)
    case list([String])

    /// The value as DescribeConfigs shows it: lists joined by commas without spaces, and numbers
    /// without whitespace or a plus sign.
    public var description: String {
        switch self {
        case .boolean(let value): value ? "true" : "false"
        case .number(let value): String(value)
        case .real(let value): javaText(value)
        case .text(let value): value
        case .list(let entries): entries.joined(separator: ",")
        }
    }
}

extension ConfigDefinition {
    /// Parses and validates a value by Apache Kafka's rules, including KIP-1161: duplicate list
    /// entries are dropped and empty ones are rejected.
    ///
    /// - Throws: `ConfigError` naming the key, the value and the allowed values. The value of a
    ///   sensitive key is omitted.
    public func parse(_ text: String) throws(ConfigError) -> ConfigValue {
        try parse(text, as: name)
    }

    /// Parses a value as `parse(_:)` does, reporting errors under `given`, which may have a
    /// listener prefix.
    func parse(_ text: String, as given: String) throws(ConfigError) -> ConfigValue {
        let value = try read(text, as: given)
        try validValues.check(value, of: given)
        return value
    }

    private func read(_ text: String, as given: String) throws(ConfigError) -> ConfigValue {
        let trimmed = text.javaTrimmed
        switch type {
        case .boolean:
            switch trimmed.lowercased() {
            case "true": return .boolean(true)
            case "false": return .boolean(false)
            default:
                throw .invalidValue(
                    name: given, value: text,
                    reason: "Expected value to be either true or false")
            }
        case .int: return .number(Int64(try whole(trimmed, Int32.self, given)))
        case .short: return .number(Int64(try whole(trimmed, Int16.self, given)))
        case .long: return .number(try whole(trimmed, Int64.self, given))
        case .double:
            guard let number = javaDouble(trimmed) else { throw notANumber(text, given) }
            return .real(number)
        case .string, .class, .password: return .text(trimmed)
        case .list:
            let entries = trimmed.commaSeparated
            if case .list = validValues { return .list(entries.withoutDuplicates) }
            return .list(entries)
        }
    }

    private func whole<Number: FixedWidthInteger>(
        _ text: String, _: Number.Type, _ given: String
    ) throws(ConfigError) -> Number {
        guard let number = Number.parsedAsJava(text) else { throw notANumber(text, given) }
        return number
    }

    private func notANumber(_ text: String, _ given: String) -> ConfigError {
        .invalidValue(name: given, value: text, reason: "Not a number of type \(type.name)")
    }
}

extension FixedWidthInteger {
    /// Parses a decimal integer as Java does, which accepts the digits of every script in the Basic
    /// Multilingual Plane.
    package static func parsedAsJava(_ text: String) -> Self? {
        if text.utf8.allSatisfy({ $0 < 0x80 }) { return Self(text) }
        let digits = text.unicodeScalars.map { scalar in
            guard scalar.value <= 0xFFFF, scalar.properties.numericType == .decimal,
                let digit = scalar.properties.numericValue
            else { return String(scalar) }
            return String(Int(digit))
        }
        return Self(digits.joined())
    }
}

/// Parses a number as Java does, allowing a trailing `d` or `f` but no whitespace.
private func javaDouble(_ text: String) -> Double? {
    switch text {
    case "NaN": return .nan
    case "Infinity", "+Infinity": return .infinity
    case "-Infinity": return -.infinity
    default: break
    }
    guard let first = text.utf8.first, let last = text.utf8.last else { return nil }
    // Swift also accepts `nan`, `inf` and similar spellings, which Java does not.
    guard first < UInt8(ascii: "A") else { return nil }
    let digits = "dDfF".utf8.contains(last) ? String(text.dropLast()) : text
    // A hexadecimal number requires its binary exponent.
    let hasExponent = digits.utf8.contains { "pP".utf8.contains($0) }
    let allowed = hasExponent ? "0123456789+-.abcdefABCDEFxXpP" : "0123456789+-.eE"
    guard digits.utf8.allSatisfy(allowed.utf8.contains) else { return nil }
    return Double(digits)
}
