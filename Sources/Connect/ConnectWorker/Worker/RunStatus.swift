import KafkaText

/// What a person wants a connector to do.
public enum TargetState: String, Sendable {
    case started = "STARTED"
    /// Tasks stay, with all that they hold, and move no records.
    case paused = "PAUSED"
    /// There are no tasks; offsets may be changed.
    case stopped = "STOPPED"
}

/// What a connector or task does, by the names of the REST API.
public enum RunState: String, Sendable {
    /// Nobody runs it.
    case unassigned = "UNASSIGNED"
    case running = "RUNNING"
    case paused = "PAUSED"
    /// It ended by an error, and stays so until a person restarts it.
    case failed = "FAILED"
    case restarting = "RESTARTING"
    /// Connectors only.
    case stopped = "STOPPED"
}

/// State of a connector or task as the REST API tells it.
public struct RunStatus: Sendable, Equatable {
    public var state: RunState
    /// Why it failed; nil in other states.
    public var trace: String?

    public init(_ state: RunState, trace: String? = nil) {
        self.state = state
        self.trace = trace
    }
}

/// One task of a connector.
public struct TaskID: Sendable, Hashable, Comparable, CustomStringConvertible {
    public let connector: String
    /// From 0.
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

/// A change of what the worker is to run. In a cluster of workers each is a record of the config
/// topic, and all workers apply them in its order.
public enum ConfigChange: Sendable, Equatable {
    /// A connector is new or has another config. The target counts for a new one only.
    case connector(String, config: [String: String], target: TargetState = .started)
    /// The configs of a connector's tasks, in their order.
    case tasks(String, [[String: String]])
    case target(String, TargetState)
    case removed(String)
}
