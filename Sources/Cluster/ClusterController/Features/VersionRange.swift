/// The inclusive range of feature levels that a node supports.
public struct VersionRange: Hashable, Sendable, CustomStringConvertible {
    public var min: Int16
    public var max: Int16

    /// Creates a range from `min` to `max`, both non-negative.
    public init(_ min: Int16, _ max: Int16) {
        self.min = min
        self.max = max
    }

    /// The range of an unsupported feature: level 0 only.
    public static let disabled = VersionRange(0, 0)

    public func contains(_ level: Int16) -> Bool { min <= level && level <= max }

    /// `min-max`, or one number when both are equal, as Kafka writes it in error messages.
    public var description: String { min == max ? "\(min)" : "\(min)-\(max)" }
}
