/// An event that a node reports to its operator. Each component's file defines the names, levels
/// and messages of its events.
public enum NodeEvent: Sendable {
    case replication(ReplicationEvent)
    case controller(ControllerEvent)
    case quorum(QuorumEvent)
    case config(ConfigEvent)
    case directory(DirectoryEvent)
    case store(StoreEvent)
    case stall(StallEvent)
    case upload(UploadEvent)
    case recovery(RecoveryEvent)
    case log(LogEvent)
    case scrub(ScrubEvent)
    case remoteRead(RemoteReadEvent)
    case coordinator(CoordinatorEvent)
    case connection(ConnectionEvent)
    case network(NetworkEvent)
    case security(SecurityEvent)
    case http(HTTPEvent)
    case storeOwner(StoreOwnerEvent)
    case source(SourceEvent)
    case link(LinkEvent)
    case limit(LimitEvent)
    case balancer(BalancerEvent)

    /// The event's log entry.
    public var words: EventMessage {
        switch self {
        case .replication(let event): event.message
        case .controller(let event): event.message
        case .quorum(let event): event.message
        case .config(let event): event.message
        case .directory(let event): event.message
        case .store(let event): event.message
        case .stall(let event): event.message
        case .upload(let event): event.message
        case .recovery(let event): event.message
        case .log(let event): event.message
        case .scrub(let event): event.message
        case .remoteRead(let event): event.message
        case .coordinator(let event): event.message
        case .connection(let event): event.message
        case .network(let event): event.message
        case .security(let event): event.message
        case .http(let event): event.message
        case .storeOwner(let event): event.message
        case .source(let event): event.message
        case .link(let event): event.message
        case .limit(let event): event.message
        case .balancer(let event): event.message
        }
    }
}

/// An event as it is written to a log.
public struct EventMessage: Sendable {
    /// The event's machine-readable name, such as `directory-failed`.
    public var name: String
    public var component: EventComponent
    public var level: EventLevel
    /// The message: the event, its consequences and the remedy.
    public var text: String
    /// The values in the message as named, machine-readable fields.
    public var fields: [(name: String, value: String)]
    /// The maximum number of lines per minute for this event. The next line reports how many were
    /// suppressed.
    public var linesPerMinute = 60
    /// Separates the rate limits of events with one name. It has only a few distinct values.
    var scope = ""

    /// This message without a rate limit, for events that each concern different records.
    var unlimited: EventMessage {
        var message = self
        message.linesPerMinute = .max
        return message
    }

    init(
        _ name: String, _ component: EventComponent, _ level: EventLevel, _ text: String,
        _ fields: [(name: String, value: String)] = []
    ) {
        self.name = name
        self.component = component
        self.level = level
        self.text = text
        self.fields = fields
    }
}
