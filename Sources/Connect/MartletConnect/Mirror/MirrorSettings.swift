import ConnectCore
import KafkaText
import ConnectWorkerCore
import KafkaConfig
import Logging
import MartletClient

/// The config of the MirrorMaker 2 connectors. All three accept all keys, so they can share one
/// file.
struct MirrorSettings: ConnectorSettings {
    var source: String
    var target: String
    var isEnabled: Bool
    var policy: String
    var separator: String
    var separatesInternal: Bool
    var topics: [String]
    var topicsExclude: [String]
    var configsExclude: [String]
    var groups: [String]
    var groupsExclude: [String]
    var replicationFactor: Int
    var refreshesTopics: Bool
    var refreshTopicsSeconds: Int
    var syncsConfigs: Bool
    var syncConfigsSeconds: Int
    var syncsACLs: Bool
    var syncACLsSeconds: Int
    var emitsSyncs: Bool
    var syncsLocation: String
    var syncsReplicationFactor: Int
    var lagMax: Int64
    var mirrorsHeartbeats: Bool
    var refreshesGroups: Bool
    var refreshGroupsSeconds: Int
    var emitsCheckpoints: Bool
    var checkpointSeconds: Int
    var checkpointsReplicationFactor: Int
    var syncsGroups: Bool
    var syncGroupsSeconds: Int
    var emitsHeartbeats: Bool
    var heartbeatSeconds: Int
    var heartbeatsReplicationFactor: Int
    /// The partitions assigned to one task, such as `topic-0`.
    var partitions: [String]
    var taskGroups: [String]
    /// The whole config, for the clients of both clusters.
    var config: [String: String] = [:]

    enum CodingKeys: String, CodingKey {
        case source = "source.cluster.alias"
        case target = "target.cluster.alias"
        case isEnabled = "enabled"
        case policy = "replication.policy.class"
        case separator = "replication.policy.separator"
        case separatesInternal = "replication.policy.internal.topic.separator.enabled"
        case topics
        case topicsExclude = "topics.exclude"
        case configsExclude = "config.properties.exclude"
        case groups
        case groupsExclude = "groups.exclude"
        case replicationFactor = "replication.factor"
        case refreshesTopics = "refresh.topics.enabled"
        case refreshTopicsSeconds = "refresh.topics.interval.seconds"
        case syncsConfigs = "sync.topic.configs.enabled"
        case syncConfigsSeconds = "sync.topic.configs.interval.seconds"
        case syncsACLs = "sync.topic.acls.enabled"
        case syncACLsSeconds = "sync.topic.acls.interval.seconds"
        case emitsSyncs = "emit.offset-syncs.enabled"
        case syncsLocation = "offset-syncs.topic.location"
        case syncsReplicationFactor = "offset-syncs.topic.replication.factor"
        case lagMax = "offset.lag.max"
        case mirrorsHeartbeats = "heartbeats.replication.enabled"
        case refreshesGroups = "refresh.groups.enabled"
        case refreshGroupsSeconds = "refresh.groups.interval.seconds"
        case emitsCheckpoints = "emit.checkpoints.enabled"
        case checkpointSeconds = "emit.checkpoints.interval.seconds"
        case checkpointsReplicationFactor = "checkpoints.topic.replication.factor"
        case syncsGroups = "sync.group.offsets.enabled"
        case syncGroupsSeconds = "sync.group.offsets.interval.seconds"
        case emitsHeartbeats = "emit.heartbeats.enabled"
        case heartbeatSeconds = "emit.heartbeats.interval.seconds"
        case heartbeatsReplicationFactor = "heartbeats.topic.replication.factor"
        case partitions = "task.assigned.partitions"
        case taskGroups = "task.assigned.groups"
    }

    /// The prefixes of both clusters' client keys, and some keys that are accepted but ignored.
    static let prefixes = [
        "source.", "target.", "admin.timeout.ms", "consumer.poll.timeout.ms", "offset-syncs.",
        "topic.filter.class", "group.filter.class", "config.property.filter.class", "task.index",
        "forwarding.admin.class", "use.defaults.from",
    ]

    mutating func take(_ config: [String: String]) { self.config = config }
}

extension MirrorSettings {
    static let documentation: [SettingText] = [
        .init("source.cluster.alias", default: "source", "Name of the cluster to read from."),
        .init("target.cluster.alias", default: "target", "Name of the cluster to write to."),
        .init("enabled", default: "true", "Whether the connector does anything."),
        .init(
            "replication.policy.class",
            default: "org.apache.kafka.connect.mirror.DefaultReplicationPolicy",
            "How topics are called in the mirror: DefaultReplicationPolicy puts the alias of their "
                + "cluster in front, IdentityReplicationPolicy leaves them as they are."),
        .init(
            "replication.policy.separator", default: ".", "What follows the alias in names."),
        .init(
            "replication.policy.internal.topic.separator.enabled", default: "true",
            "Whether the mirror's own topics have that separator, too."),
        .init("topics", default: ".*", "Topics to mirror: names and regular expressions."),
        .init(
            "topics.exclude", default: ".*[\\-\\.]internal, .*\\.replica, __.*",
            "Topics not to mirror."),
        .init(
            "config.properties.exclude",
            default: "follower\\.replication\\.throttled\\.replicas, "
                + "leader\\.replication\\.throttled\\.replicas, "
                + "message\\.timestamp\\.difference\\.max\\.ms, message\\.timestamp\\.type, "
                + "unclean\\.leader\\.election\\.enable, min\\.insync\\.replicas",
            "Configs of topics that the mirror's topics do not get."),
        .init("groups", default: ".*", "Groups whose offsets are translated."),
        .init(
            "groups.exclude", default: "console-consumer-.*, connect-.*, __.*",
            "Groups that are left out."),
        .init("replication.factor", default: "2", "Copies of the topics that the mirror makes."),
        .init("refresh.topics.enabled", default: "true", "Whether to look for new topics."),
        seconds("refresh.topics.interval.seconds", "600", "How often to look for new topics."),
        .init(
            "sync.topic.configs.enabled", default: "true",
            "Whether the mirror's topics follow changes of configs."),
        seconds("sync.topic.configs.interval.seconds", "600", "How often they do."),
        .init(
            "sync.topic.acls.enabled", default: "true",
            "Whether who may read a topic may read its mirror, too."),
        seconds("sync.topic.acls.interval.seconds", "600", "How often that is looked at."),
        .init(
            "emit.offset-syncs.enabled", default: "true",
            "Whether to write which offsets belong together: without it no group can move."),
        .init(
            "offset-syncs.topic.location", default: "source",
            allowed: .oneOf(["source", "target"]), "The cluster that has the topic for that."),
        .init(
            "offset-syncs.topic.replication.factor", default: "3", "Copies of that topic."),
        .init(
            "offset.lag.max", default: "100", allowed: .atLeast(0),
            "How many records may pass before that is written again."),
        .init(
            "heartbeats.replication.enabled", default: "true",
            "Whether heartbeats are mirrored, whatever topics says."),
        .init("refresh.groups.enabled", default: "true", "Whether to look for new groups."),
        seconds("refresh.groups.interval.seconds", "600", "How often to look for new groups."),
        .init(
            "emit.checkpoints.enabled", default: "true",
            "Whether to write how far groups are in the mirror's offsets."),
        seconds("emit.checkpoints.interval.seconds", "60", "How often to write that."),
        .init("checkpoints.topic.replication.factor", default: "3", "Copies of its topic."),
        .init(
            "sync.group.offsets.enabled", default: "false",
            "Whether to commit that for groups that nobody uses in the mirror."),
        seconds("sync.group.offsets.interval.seconds", "60", "How often to commit it."),
        .init("emit.heartbeats.enabled", default: "true", "Whether to write heartbeats."),
        seconds("emit.heartbeats.interval.seconds", "1", "How often to write one."),
        .init("heartbeats.topic.replication.factor", default: "3", "Copies of their topic."),
        .init("task.assigned.partitions", default: "", "Set by the connector for its tasks."),
        .init("task.assigned.groups", default: "", "Set by the connector for its tasks."),
    ]

    private static func seconds(_ name: String, _ value: String, _ text: String) -> SettingText {
        .init(name, default: value, allowed: .atLeast(-1), text)
    }

    var replicationPolicy: ReplicationPolicy {
        ReplicationPolicy(
            ReplicationPolicy.kind(className: policy) ?? .prefix, separator: separator,
            separatesInternal: separatesInternal, source: source)
    }

    static func check(_ settings: MirrorSettings) -> [(key: String, error: String)] {
        var errors: [(key: String, error: String)] = []
        if ReplicationPolicy.kind(className: settings.policy) == nil {
            errors.append(
                (
                    CodingKeys.policy.rawValue,
                    "There is no \(settings.policy) here: use DefaultReplicationPolicy or "
                        + "IdentityReplicationPolicy"
                ))
        }
        let key = "source.cluster.bootstrap.servers"
        if (settings.config[key] ?? "").isEmpty {
            errors.append((key, "Give the servers of the cluster to read from"))
        }
        return errors + settings.patternErrors
    }

    /// The patterns that cannot be compiled, and would therefore match nothing.
    var patternErrors: [(key: String, error: String)] {
        let lists: [(key: CodingKeys, patterns: [String])] = [
            (.topics, topics), (.groups, groups), (.topicsExclude, topicsExclude),
            (.groupsExclude, groupsExclude),
            (.configsExclude, configsExclude),
        ]
        return lists.flatMap { key, patterns in
            patterns.compactMap { text in
                JavaPattern.problem(in: text).map {
                    (key.rawValue, "Invalid regular expression \(text) in \(key.rawValue): \($0)")
                }
            }
        }
    }

    /// Returns whether a topic is replicated.
    func mirrors(_ topic: String) -> Bool {
        let policy = replicationPolicy
        let isWanted = topic.isAmong(topics) && !topic.isAmong(topicsExclude)
        return (isWanted || mirrorsHeartbeats && policy.isHeartbeats(topic))
            && !policy.isInternal(topic) && !policy.returns(topic, to: target)
    }

    func follows(group: String) -> Bool { group.isAmong(groups) && !group.isAmong(groupsExclude) }

    /// Returns a client's properties, resolved as Kafka's connectors do.
    ///
    /// - Parameters:
    ///   - side: `source` or `target`.
    ///   - kind: `consumer`, `producer` or `admin`.
    func client(
        _ side: String, _ kind: String, _ own: [String: String] = [:]
    ) -> [String: String] {
        let cluster = config.under("\(side).cluster.")
        var properties = own
        properties["client.id"] = "\(source)->\(target)|\(side)-\(kind)"
        for (name, value) in cluster
        where !["consumer.", "producer.", "admin.", "alias"].contains(where: name.hasPrefix) {
            properties[name] = value
        }
        properties.merge(cluster.under("\(kind).")) { $1 }
        properties.merge(config.under("\(side).\(kind).")) { $1 }
        return properties
    }

    func admin(_ side: String, _ log: Logger) throws -> Admin {
        var settings = AdminSettings(network: NetworkSettings(bootstrap: []))
        try settings.apply(client(side, "admin"))
        return try Admin(settings, logger: log)
    }

    /// Returns the offset-syncs topic, in the cluster that `syncsLocation` selects.
    func syncsTopic(
        _ log: Logger, read: @escaping @Sendable ([ConsumerRecord]) -> Void = { _ in }
    ) throws -> SharedTopic {
        let other = syncsLocation == "source" ? target : source
        let topic = StorageTopic(
            name: replicationPolicy.offsetSyncsTopic(other), partitions: 1,
            replicationFactor: Int16(clamping: syncsReplicationFactor),
            configs: ["cleanup.policy": "compact"],
            copiesKey: CodingKeys.syncsReplicationFactor.rawValue)
        let properties = client(syncsLocation, "consumer")
        return try SharedTopic(
            topic, ClientConfigs(worker: properties, connector: [:], log: log),
            clientID: "\(source)->\(target)|offset-syncs", read: read)
    }
}

extension String {
    /// Returns whether the string equals or matches one of the names or regular expressions.
    fileprivate func isAmong(_ patterns: [String]) -> Bool {
        patterns.contains { $0.hasSameBytes(as: self) || isMatched(by: $0) }
    }
}

extension Duration {
    /// Returns an interval clamped so that a task can sleep for it. Users set the maximum integer
    /// to mean "never".
    static func interval(seconds: Int) -> Duration { .seconds(max(1, Int32(clamping: seconds))) }
}
