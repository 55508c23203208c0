import HealthConditions

/// One occurrence of a condition, as `martlet doctor` reports it.
struct Finding: Equatable {
    /// The affected entity: `topic orders`, `broker 2`, `cluster`.
    var subject: String
    /// The observation, with its figures.
    var cause: String
    /// The consequence, if it is more specific than the condition's.
    var effect: String?
    /// The fix, if it is more specific than the condition's.
    var remedy: String?
    /// The command that applies the fix; `nil` if no single command can.
    var command: String?
}

/// A rule that inspects a `ClusterSnapshot` and returns the findings of one condition.
struct Check: Sendable {
    let condition: Condition
    /// The kind of cluster data that the check needs, such as metrics. If collecting it failed, the
    /// report lists the check as not checked.
    let source: ClusterSnapshot.Source?
    let find: @Sendable (ClusterSnapshot) -> [Finding]

    /// - Parameter id: the ID of a condition in the catalogue.
    init(
        _ id: String, needs source: ClusterSnapshot.Source? = nil,
        _ find: @escaping @Sendable (ClusterSnapshot) -> [Finding]
    ) {
        condition = .named(id)
        self.source = source
        self.find = find
    }

    /// The check's name in the output and in scripts.
    var name: String { condition.id }
}
