/// A current or impending problem.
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

/// A rule that inspects a `ClusterPicture` and returns findings.
struct Check: Sendable {
    /// The check's name in the output and in scripts.
    let name: String
    /// A description for the manual.
    let about: String
    /// The information that the check needs and that may be unavailable.
    let source: ClusterPicture.Source?
    let find: @Sendable (ClusterPicture) -> [Finding]

    init(
        _ name: String, _ about: String, needs source: ClusterPicture.Source? = nil,
        _ find: @escaping @Sendable (ClusterPicture) -> [Finding]
    ) {
        self.name = name
        self.about = about
        self.source = source
        self.find = find
    }
}
