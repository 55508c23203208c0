import KafkaText

/// An invalid or unsupported SASL setting.
package struct SaslSettingError: Error, Equatable, CustomStringConvertible {
    package let key: String
    /// The value, or a placeholder if it may contain a secret.
    package let value: String
    /// The cause and the remedy.
    package let reason: String

    package init(key: String, value: String, _ reason: String) {
        self.key = key
        self.value = value
        self.reason = reason
    }

    /// Returns an error in the JAAS configuration, whose value has passwords.
    package static func jaas(_ reason: String) -> SaslSettingError {
        SaslSettingError(key: "sasl.jaas.config", value: "(hidden)", reason)
    }

    package var description: String { "\(key) is '\(value)': \(reason)" }
}

/// The values of the `sasl.*` keys with which a client or a node authenticates.
package struct SaslValues: Sendable {
    private let value: @Sendable (String) -> String?

    /// - Parameter value: returns the value of a key, or `nil` if it is not set.
    package init(_ value: @escaping @Sendable (String) -> String?) { self.value = value }

    /// The value without surrounding whitespace; `nil` if it is not set or empty.
    package subscript(key: String) -> String? {
        value(key).map(\.javaTrimmed).flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Returns an error about a key whose value is not secret.
    package func error(_ key: String, _ reason: String) -> SaslSettingError {
        SaslSettingError(key: key, value: self[key] ?? "", reason)
    }

    /// Returns a number within `range`, or `nil` if the key is not set.
    func number<Number: LosslessStringConvertible & Comparable>(
        _ key: String, in range: ClosedRange<Number>
    ) throws(SaslSettingError) -> Number? {
        guard let text = self[key] else { return nil }
        guard let number = Number(text), range.contains(number) else {
            throw error(key, "expected a number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    /// Returns a boolean that is false by default.
    func flag(_ key: String) throws(SaslSettingError) -> Bool {
        guard let flag = Bool(self[key]?.lowercased() ?? "false") else {
            throw error(key, "expected true or false")
        }
        return flag
    }

    /// Checks that a key names no Java class other than Kafka's `classes`, which are relative to
    /// its security package.
    func requireBuiltIn(_ key: String, _ classes: [String]) throws(SaslSettingError) {
        guard let name = self[key],
            !classes.contains(where: { "org.apache.kafka.common.security.\($0)" == name })
        else { return }
        throw error(
            key,
            "custom Java classes are not supported: remove the key, and set the credentials in "
                + "sasl.jaas.config or sasl.oauthbearer.*")
    }
}
