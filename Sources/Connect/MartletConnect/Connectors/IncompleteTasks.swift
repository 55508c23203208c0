/// Thrown by `Connector.tasks` if it has found work, but some of its topics, groups or side jobs
/// failed. The worker runs `configs`, shows the errors in the connector's status, and calls `tasks`
/// again after a backoff.
package struct IncompleteTasks: Error, CustomStringConvertible {
    /// The maximum number of errors in the description, which must fit into a status record.
    private static let maxErrors = 10

    /// Each task's overrides of the connector's config.
    package let configs: [[String: String]]
    /// The errors. Each names its topic, group or job.
    package let errors: [String]

    package init(_ configs: [[String: String]], errors: [String]) {
        self.configs = configs
        self.errors = errors
    }

    package var description: String {
        let rest = errors.count - Self.maxErrors
        return (errors.prefix(Self.maxErrors) + (rest > 0 ? ["and \(rest) more"] : []))
            .joined(separator: "; ")
    }
}
