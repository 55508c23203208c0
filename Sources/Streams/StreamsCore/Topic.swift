/// A topic with the formats of its keys and values.
public struct Topic<Key: Sendable, Value: Sendable>: Sendable {
    public let name: String
    @usableFromInline let key: Format<Key>
    @usableFromInline let value: Format<Value>
    /// Extracts the event time; `nil` uses the record's timestamp.
    @usableFromInline let time: (@Sendable (Record<Key, Value>) throws -> Int64)?

    /// - Parameter time: extracts the event time in milliseconds since the epoch, instead of using
    ///   the record's timestamp. Records with a negative time are handled by the `faults` setting.
    @inlinable public init(
        _ name: String, key: Format<Key>, value: Format<Value>,
        time: (@Sendable (Record<Key, Value>) throws -> Int64)? = nil
    ) {
        self.name = name
        self.key = key
        self.value = value
        self.time = time
    }
}
