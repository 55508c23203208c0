/// The work that is left in one slice of a long task on an event loop (ADR 92).
///
/// Work is counted rather than timed, so that a simulation is deterministic. One unit is a visit of
/// one item in memory, which takes a few microseconds at most.
public struct WorkBudget: Sendable {
    /// The units of one slice.
    public static let slice = 1000
    /// The units of a coordinator operation, with its records and its response.
    public static let operation = 8

    /// The units that were spent. The last item of a slice may exceed `slice`.
    public private(set) var spent = 0

    /// Creates the budget of a new slice.
    public init() {}

    /// Whether the task must continue in another slice.
    public var isSpent: Bool { spent >= Self.slice }

    /// Counts work that was done.
    public mutating func spend(_ units: Int = 1) { spent += units }
}
