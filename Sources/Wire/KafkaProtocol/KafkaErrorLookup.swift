extension KafkaError {
    /// Creates the error for a wire code. Unknown codes map to `unknownServerError`.
    public init(code: Int16) { self = KafkaError(rawValue: code) ?? .unknownServerError }
    /// The code on the wire.
    public var code: Int16 { rawValue }
}
