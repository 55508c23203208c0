/// A current or impending cluster problem that `martlet doctor` reports.
struct Finding: Equatable {
    /// The affected entity: `topic orders`, `broker 2`, `cluster`.
    var subject: String
    /// The observed condition, with its figures.
    var cause: String
    /// The consequence of the problem.
    var effect: String
    /// The recommended fix.
    var remedy: String
    /// The command that applies the fix; `nil` if no single command can.
    var command: String?
}

/// A rule that inspects a `ClusterSnapshot` and returns findings.
struct Check: Sendable {
    /// The check's name in the output and in scripts.
    let name: String
    /// The problem that the check detects, as the manual lists it.
    let summary: String
    /// The kind of cluster data that the check needs, such as metrics. If collecting it failed, the
    /// report lists the check as not checked.
    let source: ClusterSnapshot.Source?
    let find: @Sendable (ClusterSnapshot) -> [Finding]

    init(
        _ name: String, _ summary: String, needs source: ClusterSnapshot.Source? = nil,
        _ find: @escaping @Sendable (ClusterSnapshot) -> [Finding]
    ) {
        self.name = name
        self.summary = summary
        self.source = source
        self.find = find
    }
}
