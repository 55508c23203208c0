import KafkaText

/// A string that is hidden when settings are printed or dumped, such as a password, token or key.
public struct Secret: Sendable, Equatable, ExpressibleByStringLiteral {
    @ComparedByBytes public var text: String

    public init(_ text: String) { self.text = text }
    public init(stringLiteral text: String) { self.text = text }
}

extension Secret: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    public var description: String { "hidden" }
    public var debugDescription: String { "hidden" }
    public var customMirror: Mirror { Mirror(self, children: []) }
}
