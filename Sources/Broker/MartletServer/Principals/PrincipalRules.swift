import BrokerCore
import KafkaText

/// Maps the subject of a client certificate to a user name (`ssl.principal.mapping.rules`). The
/// first matching rule applies.
///
/// Rules are separated by commas. `RULE:PATTERN/REPLACEMENT/` may be followed by `L` or `U` to
/// convert to lowercase or uppercase. `DEFAULT` leaves the name unchanged.
struct PrincipalRules: Sendable {
    private enum Rule: Sendable {
        case unchanged
        case replacing(Replacement)
    }

    private var rules: [Rule] = []

    /// The default mapping rules, which use the certificate's subject as the user name.
    static let unchanged = PrincipalRules()
    private init() { rules = [.unchanged] }

    /// - Parameter key: the name of the config, for error messages.
    /// - Throws: `NodeError` naming the rule that cannot be parsed.
    init(_ text: String, key: String) throws(NodeError) {
        var rest = ArraySlice(text.unicodeScalars)
        func remainder() -> String { String(String.UnicodeScalarView(rest)) }
        while true {
            rest = rest.drop { $0 <= " " || $0 == "," }
            guard !rest.isEmpty else { return }
            if rest.starts(with: "DEFAULT".unicodeScalars) {
                rules.append(.unchanged)
                rest = rest.dropFirst("DEFAULT".count)
            } else {
                guard let rule = try Replacement(&rest, key: key) else {
                    throw NodeError(
                        "\(key) contains the invalid rule '\(remainder())': expected DEFAULT or "
                            + "a rule such as RULE:^CN=(.*?),.*$/$1/L")
                }
                rules.append(.replacing(rule))
            }
            rest = rest.drop { $0 <= " " }
            guard rest.isEmpty || rest.first == "," else {
                throw NodeError(
                    "\(key) contains the unexpected text '\(remainder())' after a rule: separate "
                        + "rules with commas")
            }
        }
    }

    /// Returns the user name for `subject`, or `nil` if the client must be rejected: no rule
    /// matches, the first matching rule has an invalid replacement, or a pattern exceeds its step
    /// limit.
    func name(of subject: String) -> String? {
        for rule in rules {
            switch rule {
            case .unchanged: return subject
            case .replacing(let replacement):
                guard let isMatch = replacement.pattern.matches(subject) else { return nil }
                if isMatch { return replacement.name(of: subject) }
            }
        }
        return nil
    }
}

/// One `RULE:PATTERN/REPLACEMENT/`.
private struct Replacement: Sendable {
    let pattern: JavaBacktrackingPattern
    private let template: String
    private let conversion: CaseConversion

    /// Consumes a rule from the front of `text`, which is unchanged if the rule is invalid.
    ///
    /// - Throws: `NodeError` naming `key` if the rule is complete, but its pattern is invalid.
    init?(_ text: inout ArraySlice<Unicode.Scalar>, key: String) throws(NodeError) {
        guard text.starts(with: "RULE:".unicodeScalars) else { return nil }
        var rest = text.dropFirst("RULE:".count)
        guard let source = Self.part(&rest), let replacement = Self.part(&rest) else { return nil }
        let pattern: JavaBacktrackingPattern
        do { pattern = try JavaBacktrackingPattern(source) } catch {
            throw NodeError("\(key) contains the invalid pattern '\(source)': \(error)")
        }
        conversion = rest.first.flatMap { CaseConversion(rawValue: String($0)) } ?? .none
        self.pattern = pattern
        template = Self.escapingUnknownGroups(replacement, groupCount: pattern.groupCount)
        text = conversion == .none ? rest : rest.dropFirst()
    }

    /// Consumes `text` up to and including the next unescaped slash. Returns the text before the
    /// slash, or `nil` if there is no such slash.
    private static func part(_ text: inout ArraySlice<Unicode.Scalar>) -> String? {
        var part = String.UnicodeScalarView()
        var isEscaped = false
        while let scalar = text.popFirst() {
            if scalar == "/", !isEscaped { return String(part) }
            isEscaped = scalar == "\\" && !isEscaped
            part.append(scalar)
        }
        return nil
    }

    /// Turns a reference to a group that does not exist into literal text, as Apache Kafka does.
    ///
    /// Kafka inserts each backslash at the reference's original offset, even after earlier
    /// insertions have moved it. That is kept, so that both reject the same clients.
    private static func escapingUnknownGroups(_ text: String, groupCount: Int) -> String {
        guard groupCount > 0 else { return text }
        let original = Array(text.unicodeScalars)
        var template = original
        for index in original.indices.dropLast() where original[index] == "$" {
            if let digit = original[index + 1].decimalDigit, digit > groupCount {
                template.insert("\\", at: index)
            }
        }
        return String(String.UnicodeScalarView(template))
    }

    func name(of subject: String) -> String? {
        pattern.replacing(in: subject, with: template, all: true).map(conversion.apply)
    }
}
