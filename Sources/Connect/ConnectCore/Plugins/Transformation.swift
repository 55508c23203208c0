/// The result of applying a transform to a record.
public enum TransformOutcome: Sendable {
    /// The record continues through the pipeline, modified or not.
    case keep
    /// The record is discarded. A sink's offset still advances past it.
    case drop
}

/// A single message transform. Each instance belongs to one task and may cache schemas. It is
/// created from its properties with the prefix (`transforms.<name>.`) removed.
public protocol Transformation: Sendable {
    /// Transforms a record in place. After an error, the record may be partially modified.
    ///
    /// - Throws: `DataError` for a record that the transform cannot be applied to.
    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome
}

/// Selects the records that a transform applies to (KIP-585). Each instance belongs to one task. It
/// is created from its properties with the prefix (`predicates.<name>.`) removed.
public protocol Predicate: Sendable {
    mutating func test(_ record: ConnectRecord) -> Bool
}
