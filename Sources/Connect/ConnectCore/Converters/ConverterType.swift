import KafkaConfig

extension PluginKey {
    /// The key that the worker sets for every converter.
    static let converterType = PluginKey(
        "converter.type", .string, default: nil, allowed: .oneOf(["key", "value", "header"]),
        importance: .low,
        "Whether the converter handles keys, values or headers. Set by the worker.")
}
