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
        var tokens = JAASTokenizer(text, .property)
        guard let (module, _, pairs) = try? tokens.module(), (try? tokens.take(.end)) == true else {
            return nil
        }
        self.module = module
        for (name, value) in pairs {
            guard options[name] == nil else { return nil }
            options[name] = value
        }
    }

    /// Returns whether the module is Java's login module for `mechanism`.
    public func isFor(_ mechanism: SaslServerMechanism) -> Bool {
        module.hasSuffix("." + mechanism.loginModule)
    }

    /// Returns whether the module is Java's login module for a client mechanism.
    public func isFor(_ mechanism: SaslMechanism) -> Bool { isFor(mechanism.serverMechanism) }
}
