import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import KafkaText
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
    var maxOffsetLag: Int64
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
        case maxOffsetLag = "offset.lag.max"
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

    mutating func take(_ config: [String: String]) { self.config = config }
}

extension MirrorSettings {
    static let documentation: [SettingText] = [
        .init("source.cluster.alias", default: "source", "The alias of the source cluster."),
        .init("target.cluster.alias", default: "target", "The alias of the target cluster."),
        .init(
            "enabled", default: "true",
            "Whether to replicate from the source cluster to the target cluster."),
        .init(
            "replication.policy.class",
            default: "org.apache.kafka.connect.mirror.DefaultReplicationPolicy",
            "How remote topics are named: DefaultReplicationPolicy prefixes the alias of the "
                + "source cluster, IdentityReplicationPolicy keeps the name, and "
                + "RollbackReplicationPolicy returns promoted topics to the source of their link."
        ),
        .init(
            "replication.policy.separator", default: ".",
            "The separator between the cluster alias and the topic name in remote topic names."),
        .init(
            "replication.policy.internal.topic.separator.enabled", default: "true",
            "Whether replication.policy.separator is also used in the names of internal topics."),
        .init("topics", default: ".*", "The topics to replicate, as names or regular expressions."),
        .init(
            "topics.exclude", default: "mm2.*\\.internal, .*\\.replica, __.*",
            olderNames: ["topics.blacklist"],
            "The topics to exclude from replication, as names or regular expressions."),
        .init(
            "config.properties.exclude",
            default: "follower\\.replication\\.throttled\\.replicas, "
                + "leader\\.replication\\.throttled\\.replicas, "
                + "message\\.timestamp\\.difference\\.max\\.ms, message\\.timestamp\\.type, "
                + "unclean\\.leader\\.election\\.enable, min\\.insync\\.replicas",
            olderNames: ["config.properties.blacklist"],
            "The topic configs that are not replicated, as names or regular expressions."),
        .init(
            "groups", default: ".*",
            "The consumer groups whose offsets are translated, as names or regular expressions."),
        .init(
            "groups.exclude", default: "console-consumer-.*, connect-.*, __.*",
            olderNames: ["groups.blacklist"],
            "The consumer groups to exclude from offset translation, as names or regular "
                + "expressions."
        ),
        .init(
            "replication.factor", default: "2",
            "The replication factor of newly created remote topics."),
        .init(
            "refresh.topics.enabled", default: "true",
            "Whether to check the source cluster for new topics periodically."),
        seconds(
            "refresh.topics.interval.seconds", "600",
            "The interval in seconds between checks for new topics."),
        .init(
            "sync.topic.configs.enabled", default: "true",
            "Whether to copy changes of topic configs to the remote topics."),
        seconds(
            "sync.topic.configs.interval.seconds", "600",
            "The interval in seconds between syncs of topic configs."),
        .init(
            "sync.topic.acls.enabled", default: "true",
            "Whether to copy the ACLs of source topics to the remote topics."),
        seconds(
            "sync.topic.acls.interval.seconds", "600",
            "The interval in seconds between syncs of topic ACLs."),
        .init(
            "emit.offset-syncs.enabled", default: "true",
            "Whether to record the mapping between source and target offsets. Consumer group "
                + "offsets cannot be translated without it."
        ),
        .init(
            "offset-syncs.topic.location", default: "source",
            allowed: .oneOf(["source", "target"]),
            "The cluster that hosts the "
                + "offset-syncs topic."),
        .init(
            "offset-syncs.topic.replication.factor", default: "3",
            "The replication factor of the offset-syncs topic."),
        .init(
            "offset.lag.max", default: "100", allowed: .atLeast(0),
            "The maximum number of records of a partition that are replicated between two offset "
                + "syncs."
        ),
        .init(
            "heartbeats.replication.enabled", default: "true",
            "Whether to replicate heartbeat topics even if `topics` does not match them."),
        .init(
            "refresh.groups.enabled", default: "true",
            "Whether to check the source cluster for new consumer groups periodically."),
        seconds(
            "refresh.groups.interval.seconds", "600",
            "The interval in seconds between checks for new consumer groups."),
        .init(
            "emit.checkpoints.enabled", default: "true",
            "Whether to emit checkpoints, which hold consumer group offsets translated for the "
                + "target cluster."
        ),
        seconds(
            "emit.checkpoints.interval.seconds", "60",
            "The interval in seconds between checkpoints."),
        .init(
            "checkpoints.topic.replication.factor", default: "3",
            "The replication factor of the checkpoints topic."),
        .init(
            "sync.group.offsets.enabled", default: "false",
            "Whether to commit the translated offsets in the target cluster, for groups that have "
                + "no active members there."
        ),
        seconds(
            "sync.group.offsets.interval.seconds", "60",
            "The interval in seconds between commits of translated offsets in the target cluster. "
                + "A negative value disables them."
        ),
        .init(
            "emit.heartbeats.enabled", default: "true",
            "Whether to emit heartbeats to the target cluster."),
        seconds(
            "emit.heartbeats.interval.seconds", "1", "The interval in seconds between heartbeats."),
        .init(
            "heartbeats.topic.replication.factor", default: "3",
            "The replication factor of the heartbeats topic."),
        .init(
            "task.assigned.partitions", default: "",
            "Internal: the connector sets it to assign work to a task."),
        .init(
            "task.assigned.groups", default: "",
            "Internal: the connector sets it to assign work to a task."),
    ]

    private static func seconds(_ name: String, _ value: String, _ text: String) -> SettingText {
        .init(name, default: value, allowed: .atLeast(-1), text)
    }

    /// The name of the flow, such as `east->west`.
    var flow: String { "\(source)->\(target)" }

    /// Whether the worker transforms the records, which may then go to other topics.
    var hasTransforms: Bool {
        let key = "transforms"
        return !config[key, default: ""].allSatisfy(\.isWhitespace)
    }

    var replicationPolicy: ReplicationPolicy {
        ReplicationPolicy(
            ReplicationPolicy.kind(className: policy) ?? .prefix, separator: separator,
            separatesInternal: separatesInternal, source: source)
    }

    /// Whether the flow rolls back a migration, so that each remote topic must become equal to its
    /// source topic.
    var isRollback: Bool { replicationPolicy.kind == .rollback }

    static func check(_ settings: MirrorSettings) -> [(key: String, error: String)] {
        var errors: [(key: String, error: String)] = []
        if ReplicationPolicy.kind(className: settings.policy) == nil {
            errors.append(
                (
                    CodingKeys.policy.rawValue,
                    "Unknown replication policy \(settings.policy); use DefaultReplicationPolicy, "
                        + "IdentityReplicationPolicy or RollbackReplicationPolicy"
                ))
        }
        let key = "source.cluster.bootstrap.servers"
        if (settings.config[key] ?? "").isEmpty {
            errors.append((key, "Specify the bootstrap servers of the source cluster"))
        }
        return errors + settings.patternErrors
    }

    /// The errors of the topic, group and config filters whose regular expressions do not compile,
    /// and would therefore match nothing.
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

    /// Returns whether a topic config is replicated. Those of tables are not, nor are their topic
    /// and group, because two clusters must not write the same files (ADR 68). The state of a link
    /// and the read-only switch describe only their own cluster's topic.
    func copies(config name: String) -> Bool {
        !name.hasPrefix(TableConfigs.prefix) && !name.hasPrefix(LinkConfigs.prefix)
            && name != ConfigKey.martletReadOnly.name && !name.matchesAny(configsExclude)
    }

    /// Returns whether a topic is replicated.
    func mirrors(_ topic: String) -> Bool {
        guard topic != TableConfigs.catalogTopic else { return false }
        let policy = replicationPolicy
        let isWanted = topic.matchesAny(topics) && !topic.matchesAny(topicsExclude)
        return (isWanted || mirrorsHeartbeats && policy.isHeartbeats(topic))
            && !policy.isInternal(topic) && !policy.returns(topic, to: target)
    }

    /// Returns whether `topics` selects a topic, and the user has not excluded it. The default of
    /// `topics.exclude` does not count.
    func isRequested(_ topic: String) -> Bool {
        let hasExclusions = [CodingKeys.topicsExclude.rawValue, "topics.blacklist"]
            .contains { config[$0] != nil }
        return topic.matchesAny(topics) && !(hasExclusions && topic.matchesAny(topicsExclude))
    }

    func follows(group: String) -> Bool {
        group.matchesAny(groups) && !group.matchesAny(groupsExclude) && group != TableConfigs.group
    }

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
        properties.merge(config.under("\(kind).")) { $1 }
        properties.merge(config.under("\(side).\(kind).")) { $1 }
        return properties
    }

    func admin(_ side: String, _ log: Logger) throws -> Admin {
        var settings = AdminSettings(network: NetworkSettings(bootstrap: []))
        try settings.apply(client(side, "admin"))
        return try Admin(settings, logger: log)
    }
}

extension String {
    /// Returns whether the string equals or matches one of the names or regular expressions.
    func matchesAny(_ patterns: [String]) -> Bool {
        patterns.contains { $0.hasSameBytes(as: self) || isMatched(by: $0) }
    }
}

extension Duration {
    /// Returns an interval clamped to between 1 s and `Int32.max` s, so that sleeping for it cannot
    /// overflow. Users set the maximum integer to mean "never".
    static func interval(seconds: Int) -> Duration { .seconds(max(1, Int32(clamping: seconds))) }
}
