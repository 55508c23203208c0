import KafkaConfig
import KafkaText

/// One rule of `response.http.headers.config` (KIP-577), such as `add X-Frame-Options: DENY`.
public struct ResponseHeaderRule: Sendable, Equatable {
    /// The worker config key that lists the headers to add to REST responses.
    static let key = "response.http.headers.config"

    /// Whether the rule replaces earlier values of the header (`set`) or appends one (`add`).
    public let replaces: Bool
    /// The header's name.
    public let name: String
    /// The header's value.
    public let value: String

    /// Parses a comma-separated list. A rule that contains a comma is in double quotes.
    ///
    /// - Throws: `ConfigError` for a malformed rule, and for `setDate` and `addDate`.
    static func list(_ text: String) throws(ConfigError) -> [ResponseHeaderRule] {
        var parts = [""]
        var isQuoted = false
        for character in text {
            if character == "\"" {
                isQuoted.toggle()
            } else if character == ",", !isQuoted {
                parts.append("")
            } else {
                parts[parts.count - 1].append(character)
            }
        }
        var rules: [ResponseHeaderRule] = []
        for part in parts.map(\.javaTrimmed) where !part.isEmpty { rules.append(try parse(part)) }
        return rules
    }

    private static func parse(_ rule: String) throws(ConfigError) -> ResponseHeaderRule {
        let sides = rule.split(separator: ":", maxSplits: 1)
        let words = sides.first?.split(separator: " ").map(String.init) ?? []
        guard sides.count == 2, words.count == 2, ["set", "add"].contains(words[0].lowercased()),
            words[1].allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
            )
        else {
            throw .invalidValue(
                name: key, value: rule,
                reason: "Expected 'set NAME: VALUE' or 'add NAME: VALUE'; setDate and addDate are "
                    + "not supported")
        }
        return ResponseHeaderRule(
            replaces: words[0].lowercased() == "set", name: words[1],
            value: String(sides[1]).javaTrimmed)
    }
}
