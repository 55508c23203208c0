public import KafkaText

/// One entry of `sasl.jaas.config`, in the syntax that Kafka's clients and brokers accept:
///
///     org.apache.kafka.common.security.plain.PlainLoginModule required
///         username="alice" password="secret";
public struct JAASEntry: Equatable, Sendable {
    /// The login module's class.
    public var module: String
    public var options = UTF8Dictionary<String>()

    /// Parses an entry, or returns `nil` if it is malformed.
    public init?(_ text: String) {
        var words = JAASWords(text)
        guard let module = words.next(), let flag = words.next(),
            ["required", "requisite", "sufficient", "optional"].contains(flag.lowercased())
        else { return nil }
        self.module = module
        while let name = words.next() {
            if name == ";" {
                guard words.next() == nil else { return nil }
                return
            }
            guard words.next() == "=", let value = words.next(), options[name] == nil else {
                return nil
            }
            options[name] = value
        }
        return nil
    }

    /// Returns whether the module is Java's login module for `mechanism`.
    public func isFor(_ mechanism: LoginMechanism) -> Bool {
        module.hasSuffix("." + mechanism.loginModule)
    }

    /// Returns whether the module is Java's login module for a client mechanism.
    public func isFor(_ mechanism: SaslMechanism) -> Bool { isFor(mechanism.atServers) }
}

/// The tokens of a JAAS entry. `=` and `;` are separate tokens, and a quoted string is one token.
private struct JAASWords: Sequence, IteratorProtocol {
    // Scalars, because a quote and a combining mark after it form a single `Character`.
    private var rest: Substring.UnicodeScalarView

    init(_ text: String) { rest = text[...].unicodeScalars }

    mutating func next() -> String? {
        rest = rest.drop { $0.properties.isWhitespace }
        guard let first = rest.first else { return nil }
        if first == "=" || first == ";" {
            rest = rest.dropFirst()
            return String(first)
        }
        if first == "\"" || first == "'" { return quoted(first) }
        let word = rest.prefix {
            !$0.properties.isWhitespace && !"=;\"'".unicodeScalars.contains($0)
        }
        rest = rest[word.endIndex...]
        return String(String.UnicodeScalarView(word))
    }

    /// Returns the quoted string, in which a backslash escapes the next character, or `nil` if the
    /// closing quote is missing.
    private mutating func quoted(_ quote: Unicode.Scalar) -> String? {
        rest = rest.dropFirst()
        var word = String.UnicodeScalarView()
        while let scalar = rest.popFirst() {
            if scalar == quote { return String(word) }
            word.append(scalar == "\\" ? rest.popFirst() ?? scalar : scalar)
        }
        return nil
    }
}
