/// A config key of a node, topic, group or client metrics subscription, such as `.retentionMs`.
///
/// `make generate` derives the keys from their definitions. `Value` is optional if the key has no
/// default and is not required. String keys are the exception, because `text` always allows `nil`.
public struct ConfigKey<Value>: Sendable, CustomStringConvertible {
    /// The name, as Apache Kafka spells it.
    public let name: String

    init(_ name: String) { self.name = name }

    public var description: String { name }
}
