import KafkaText

/// The state that a user has requested for a connector.
public enum TargetState: String, Sendable {
    case started = "STARTED"
    /// Tasks keep their resources but process no records.
    case paused = "PAUSED"
    /// There are no tasks; offsets may be changed.
    case stopped = "STOPPED"
}

/// The state of a connector or task, with the names used by the REST API.
public enum RunState: String, Sendable {
    /// No worker is running it.
    case unassigned = "UNASSIGNED"
    case running = "RUNNING"
    case paused = "PAUSED"
    /// It stopped with an error, and stays in this state until a user restarts it.
    case failed = "FAILED"
    case restarting = "RESTARTING"
    /// Connectors only.
    case stopped = "STOPPED"
}

/// The status of a connector or task, as the REST API reports it.
public struct RunStatus: Sendable, Equatable {
    public var state: RunState
    /// The cause of a failure, or the error that a task is retrying.
    public var trace: String?

    public init(_ state: RunState, trace: String? = nil) {
        self.state = state
        self.trace = trace
    }
}

/// The traces of running tasks. `doctor` recognizes a stall by the same prefix.
extension RunStatus {
    private static let stallPrefix = "The task is stalled: "
    private static let retryPrefix = "The task is retrying after an error: "

    /// Returns the trace of a running task on one line, or nil if it is healthy.
    package static func trace(stall: String?, errors: [String]) -> String? {
        let retry = errors.isEmpty ? nil : retryPrefix + errors.joined(separator: "; ")
        guard let stall else { return retry }
        return stallPrefix + stall + (retry.map { ". \($0)" } ?? "")
    }

    /// Whether a running task has input and makes no progress.
    package var isStalled: Bool { state == .running && trace?.hasPrefix(Self.stallPrefix) == true }

    /// Whether a running connector or task is retrying after an error, or a task is waiting to
    /// start again in a JVM.
    package var isRetrying: Bool {
        guard state == .running || state == .restarting, let trace else { return false }
        return !isStalled || trace.contains(Self.retryPrefix)
    }
}

/// Identifies one task of a connector.
public struct TaskID: Sendable, Hashable, Comparable, CustomStringConvertible {
    public let connector: String
    /// The zero-based task number.
    public let number: Int

    public init(_ connector: String, _ number: Int) {
        self.connector = connector
        self.number = number
    }

    /// `name-0`, as in logs and client ids.
    public var description: String { "\(connector)-\(number)" }

    public static func < (a: TaskID, b: TaskID) -> Bool {
        (UTF8Key(a.connector), a.number) < (UTF8Key(b.connector), b.number)
    }

    public static func == (a: TaskID, b: TaskID) -> Bool {
        a.number == b.number && a.belongs(to: b.connector)
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(UTF8Key(connector))
        hasher.combine(number)
    }

    /// Returns whether the task's connector has exactly the bytes of `name`.
    func belongs(to name: String) -> Bool { connector.hasSameBytes(as: name) }
}

/// A change to the connectors or tasks. In distributed mode it is written to the config topic, and
/// all workers apply changes in that topic's order.
public enum ConfigChange: Sendable, Equatable {
    /// Creates or reconfigures a connector. `target` applies only to a new connector.
    case connector(String, config: [String: String], target: TargetState = .started)
    /// Sets a connector's task configs, in task order.
    case tasks(String, [[String: String]])
    case target(String, TargetState)
    case removed(String)
}
