/// The severity of an event, named like Kafka's log levels.
public enum EventLevel: String, CaseIterable, Comparable, Sendable {
    case trace = "TRACE"
    case debug = "DEBUG"
    case info = "INFO"
    case warn = "WARN"
    case error = "ERROR"
    case fatal = "FATAL"

    private var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }
    public static func < (a: EventLevel, b: EventLevel) -> Bool { a.rank < b.rank }
}

/// The components of a node that log events, each with its own level (`broker-loggers`).
public enum EventComponent: String, CaseIterable, Sendable {
    /// The default for all components without their own level.
    case root
    case authorizer = "martlet.authorizer"
    case config = "martlet.config"
    case connections = "martlet.connections"
    case controller = "martlet.controller"
    case coordinators = "martlet.coordinators"
    case http = "martlet.http"
    case quorum = "martlet.quorum"
    case replication = "martlet.replication"
    case storage = "martlet.storage"
}

/// The minimum logged level of each component. It may change at any time.
public struct EventLevels: Equatable, Sendable {
    private var own: [EventComponent: EventLevel] = [:]
    /// The level of `root` that the node was started with.
    private let initial: EventLevel

    public init(_ root: EventLevel = .info) { initial = root }

    /// The level of a component: its own, or that of `root`.
    public subscript(component: EventComponent) -> EventLevel {
        own[component] ?? own[.root] ?? initial
    }

    /// Sets a component's level. `nil` removes it, so that the component follows `root` again.
    public mutating func set(_ component: EventComponent, to level: EventLevel?) {
        own[component] = level
    }
}
