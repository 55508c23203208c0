import KafkaConfig

/// The keys that all converters share.
enum ConverterKeys {
    /// The key that the worker sets for every converter.
    static let type = TypedKey(
        optional: "converter.type", .string, allowed: .oneOf(["key", "value", "header"]),
        importance: .low,
        "Whether the converter handles keys, values or headers. Set by the worker.")
}
