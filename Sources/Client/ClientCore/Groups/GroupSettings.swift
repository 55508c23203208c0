import KafkaText

/// The partition assignment strategy of a classic group (`partition.assignment.strategy`).
public enum Assignor: String, CaseIterable, Sendable {
    /// Assigns a contiguous range of each topic. The first members in sorted order get any extra
    /// partitions.
    case range
    /// Assigns all partitions to the members in turn.
    case roundRobin = "roundrobin"
    /// Balances the partitions, and keeps the previous assignment where possible.
    case sticky
    /// Like `sticky`, but revokes only the partitions that move (KIP-429).
    case cooperativeSticky = "cooperative-sticky"

    var isCooperative: Bool { self == .cooperativeSticky }
}

/// The group membership protocol (`group.protocol`).
public enum GroupProtocol: String, Sendable {
    /// Members join the group, and their leader computes the assignment (KIP-62, KIP-429).
    case classic
    /// The coordinator computes the assignment (KIP-848).
    case consumer
}

/// A consumer's group settings, with Kafka's names, units and defaults.
public struct GroupSettings: Sendable {
    /// `group.id`
    public var id: String
    /// `group.protocol`
    public var groupProtocol = GroupProtocol.classic
    /// `group.instance.id`: makes this a static member, which keeps its partitions while it is
    /// briefly offline (KIP-345).
    public var instanceID: String?
    /// `partition.assignment.strategy`, in order of preference. The member rebalances cooperatively
    /// if all of them are cooperative.
    public var assignors: [Assignor] = [.range, .cooperativeSticky]
    /// `group.remote.assignor`: the server-side assignor, for the `consumer` protocol.
    public var remoteAssignor: String?
    /// `session.timeout.ms`: the coordinator evicts a member that sends no heartbeat for this long.
    public var sessionTimeout = Duration.seconds(45)
    /// `heartbeat.interval.ms`: defaults to 3 s or a third of `sessionTimeout`, whichever is less.
    public var heartbeatInterval: Duration {
        get { givenHeartbeatInterval ?? min(.seconds(3), sessionTimeout / 3) }
        set { givenHeartbeatInterval = newValue }
    }
    private var givenHeartbeatInterval: Duration?
    /// `max.poll.interval.ms`: how long a rebalance waits for a member; 5 minutes by default. If it
    /// is set, the consumer also leaves its group when the application requests no record for this
    /// long, and joins again at the next request.
    public var rebalanceTimeout: Duration {
        get { maxPollInterval ?? .seconds(300) }
        set { maxPollInterval = newValue }
    }
    private(set) var maxPollInterval: Duration?
    /// `enable.auto.commit`: commits positions periodically, before partitions are revoked, and
    /// when the consumer is closed.
    public var commitsAutomatically = true
    /// `auto.commit.interval.ms`
    public var commitInterval = Duration.seconds(5)
    /// `exclude.internal.topics`: keeps a pattern subscription from matching internal topics.
    public var excludesInternalTopics = true

    public init(id: String) { self.id = id }

    /// Applies the group properties that it recognizes, by their Kafka names.
    ///
    /// - Throws: `invalidSetting`.
    public mutating func apply(_ properties: [String: String]) throws(ClientError) {
        let given = ClientProperties(values: properties)
        if let text = given["group.id"] { id = text }
        if let text = given["group.instance.id"] {
            guard !text.isEmpty else {
                throw given.reject("group.instance.id", "must not be empty")
            }
            instanceID = text
        }
        if let text = given["group.remote.assignor"] { remoteAssignor = text.isEmpty ? nil : text }
        if let text = given["group.protocol"] {
            guard let value = GroupProtocol(rawValue: text.lowercased()) else {
                throw given.reject("group.protocol", "expected classic or consumer")
            }
            groupProtocol = value
        }
        if let text = given["partition.assignment.strategy"] {
            let key = "partition.assignment.strategy"
            assignors = []
            for name in text.split(separator: ",") {
                guard let assignor = Assignor(className: String(name)) else {
                    throw given.reject(
                        key, "expected range, roundrobin, sticky or cooperative-sticky")
                }
                assignors.append(assignor)
            }
            if assignors.isEmpty { throw given.reject(key, "expected at least one assignor") }
        }
        try given.take("session.timeout.ms", into: &sessionTimeout)
        if let interval = try given.duration("heartbeat.interval.ms") {
            heartbeatInterval = interval
        }
        if let interval = try given.duration("max.poll.interval.ms") { maxPollInterval = interval }
        try given.take("enable.auto.commit", into: &commitsAutomatically)
        try given.take("auto.commit.interval.ms", into: &commitInterval)
        try given.take("exclude.internal.topics", into: &excludesInternalTopics)
    }
}

extension Assignor {
    /// Finds an assignor by its name or its Java class name.
    init?(className: String) {
        let name = className.javaTrimmed
        let last = name.split(separator: ".").last.map(String.init) ?? name
        switch last {
        case "RangeAssignor": self = .range
        case "RoundRobinAssignor": self = .roundRobin
        case "StickyAssignor": self = .sticky
        case "CooperativeStickyAssignor": self = .cooperativeSticky
        default: self.init(rawValue: name)
        }
    }
}
