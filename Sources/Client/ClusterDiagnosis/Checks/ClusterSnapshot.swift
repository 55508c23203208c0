import BlockingAdmin
import KafkaWire
import NodeStatus

/// A snapshot of a cluster as seen by a client, and the only input of the checks. Times are
/// milliseconds since 1970 on the local clock.
struct ClusterSnapshot {
    /// The connection options to include in suggested commands.
    var connection = "--bootstrap-server …"
    /// The registered brokers, sorted by ID.
    var brokers: [Broker] = []
    /// The topics, by name.
    var topics: [String: Topic] = [:]
    /// The offsets that correspond to certain record ages, for partitions in which a group has lag.
    var ages: [TopicPartition: Ages] = [:]
    /// The status of the tiered partitions.
    var tiers: [TopicPartition: PartitionTierStatus] = [:]
    /// The state of the recovery points; `nil` if no broker reports it.
    var recoveryPoint: RecoveryPointStatus?
    /// The balancer at the time of the first sample; `nil` if the cluster has none.
    var balancer: BalancerOverview?
    var links: [LinkOverview] = []
    var tables: [TableOverview] = []
    var connect = ConnectState()
    var transactions: [HangingTransactionInfo] = []
    var certificates: [Certificate] = []
    /// The configured controller addresses that do not accept connections from this machine. They
    /// are probed only if no broker reaches a controller.
    var unreachableControllers: [String] = []
    /// The most recent state of the partitions, consumer groups and quorum voters.
    var now = Sample()
    /// The same state a few seconds earlier. It is sampled twice only if a check needs a trend,
    /// such as for consumer lag or an out-of-sync replica.
    var before: Sample?
    /// The information that could not be collected.
    var gaps: [Gap] = []

    /// A kind of information that may be unavailable from some nodes or some locations.
    enum Source: String {
        case settings, directories, metrics, offsets, groups, quorum, transactions, certificates
        case connect
    }

    /// A piece of information that could not be collected.
    struct Gap: Equatable {
        var source: Source
        /// The entity that could not be queried, such as `broker 2`; empty for the whole cluster.
        var subject: String
        /// Why the query failed, as the report prints it.
        var reason: String
        /// Whether a correct set-up can have this gap, as a cluster without HTTP listeners does.
        /// Otherwise a query failed that should have succeeded.
        var isExpected = false
    }

    struct Topic {
        var isInternal = false
        var minInSyncReplicas: Int64 = 1
        /// Whether unclean elections are enabled by a topic-level override.
        var allowsUncleanElections = false
        /// The retention limits by time and by partition size; `nil` if unlimited, as for compacted
        /// topics.
        var retentionMs: Int64?
        var retentionBytes: Int64?
        /// `errors.deadletterqueue.group.enable`
        var takesDeadLetters = false
        /// Whether `martlet.table.mode` is set.
        var isTable = false
        /// `martlet.table.commit.interval.ms`
        var commitIntervalMs: Int64?
        /// `martlet.table.retention.wait.ms`, if the topic sets it.
        var tableWaitMs: Int64?
    }

    /// How old the records of a partition are, by their timestamps.
    struct Ages {
        /// The first offset whose record is less than a minute old; the log end offset if there is
        /// none.
        var lastMinute: Int64
        /// The first offset whose record has more than a fifth of `retention.ms` left; `nil` if
        /// retention is unlimited.
        var safe: Int64?
    }

    struct HangingTransactionInfo {
        var partition: TopicPartition
        var producerID: Int64
        var start: Int64
        var lastTimestamp: Int64
    }

    struct Certificate {
        /// The address that presented the certificate, or the broker whose metrics list it.
        var address: String
        /// When the certificate expires, in milliseconds since 1970.
        var end: Int64
        /// Which certificate it is, as a finding names it.
        var name = "the TLS certificate"
        /// The broker that uses it; `nil` for a node that is only a controller.
        var broker: Int32?
        /// Whether nodes use it to connect to each other.
        var isBetweenNodes = false
    }
}

extension ClusterSnapshot {
    struct Sample {
        var time: Int64 = 0
        var partitions: [TopicPartition: Partition] = [:]
        var internalTopics: Set<String> = []
        var groups: [Group] = []
        var shareGroups: [ShareGroup] = []
        var voters: [Voter] = []
        /// The IDs of the groups of Connect workers.
        var connectGroups: [String] = []
    }

    struct Partition {
        var leader: Int32?
        var replicas: [Int32] = []
        var inSync: [Int32] = []
        /// The log start and end offsets; `nil` if the leader could not be queried.
        var start: Int64?
        var end: Int64?
        /// The number of bytes by which replicas trail the leader, by broker.
        var missing: [Int32: Int64] = [:]
    }

    struct Group {
        var id: String
        /// The partitions currently assigned to its members.
        var assigned: [TopicPartition] = []
        var hasMembers = false
        var committed: [TopicPartition: Int64] = [:]
    }

    /// A voter of the metadata quorum.
    struct Voter {
        var id: Int32
        /// The ID of the voter's metadata directory; `nil` in a static quorum.
        var directoryID: String?
        /// Milliseconds since its last fetch from the leader; `nil` if it has not fetched in this
        /// epoch.
        var silentMs: Int64?
        /// The directory ID of an observer with the same node ID that has fetched more recently.
        var successorDirectoryID: String?
    }

    struct Broker {
        /// Whether the broker is reachable at its advertised address.
        enum Reachability: Equatable {
            case reachable
            /// Registered, but fenced by the controller.
            case isOffline
            case unknownHost
            case connectionFailed(String)
            /// A different node responds at the broker's advertised address.
            case wrongNode(String)
            /// The broker accepts connections, but the TLS handshake with it fails.
            case tlsFailed(String)
        }
        var id: Int32
        /// The advertised `host:port`.
        var address: String
        var reachability = Reachability.reachable
        /// Whether its address accepts TCP connections although they then fail.
        var isUnresponsive = false
        /// The broker's configs, by key.
        var settings: [String: String] = [:]
        /// Whether the active controller responds to a request that this broker forwards; `nil` if
        /// that is unknown.
        var reachesController: Bool?
        /// The keys in its `server.properties` that are unknown.
        var unknownSettings: [String] = []
        /// The log directories, by path.
        var directories: [String: Directory] = [:]
        var metrics: NodeMetrics?
        /// The damage and the differences that it knows; `nil` if it does not report them.
        var scrub: ScrubStatus?
        /// The reads from the remote store that failed between two scrapes, by topic.
        var newRemoteReadErrors: [String: Int64] = [:]

        /// The total size of all replicas in bytes.
        var bytes: Int64 {
            directories.values.reduce(0) { $0 + $1.replicas.values.reduce(0, +) }
        }
    }

    struct Directory {
        var hasFailed = false
        var totalBytes: Int64?
        var freeBytes: Int64?
        /// The size of each replica in bytes.
        var replicas: [TopicPartition: Int64] = [:]
    }
}

extension ClusterSnapshot {
    /// The brokers that are reachable at their advertised address.
    var reachableBrokers: [Broker] { brokers.filter { $0.reachability == .reachable } }

    /// Returns the registered broker with this ID, by binary search.
    func broker(_ id: Int32) -> Broker? {
        let index = brokers.partitionPoint { $0.id < id }
        return index < brokers.count && brokers[index].id == id ? brokers[index] : nil
    }

    /// The time between the two samples, formatted in seconds.
    var interval: String {
        let milliseconds = before.map { now.time - $0.time } ?? 0
        return "\((milliseconds + 500) / 1000) s"
    }
}
