/// Invalid data: unparsable text, or a value that does not match its schema or cannot be converted.
/// The description names the value or location and the expected form.
public struct DataError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The problem and its location.
    public let description: String

    /// Creates an error from its complete message.
    public init(_ description: String) { self.description = description }
}
