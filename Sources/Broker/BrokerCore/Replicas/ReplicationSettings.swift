import ClusterController
import KafkaConfig
import KafkaWire

/// This node's replication configs, as of one published view.
public struct ReplicationSettings: Equatable, Sendable {
    /// The epoch of this broker's registration, which its fetches carry (KIP-903).
    public var brokerEpoch: Int64 = -1
    /// The listener of other brokers that this one connects to (`inter.broker.listener.name`).
    public var listener = "PLAINTEXT"
    /// `replica.lag.time.max.ms`
    public var maxLagMs: Int64 = 30_000
    /// `replica.fetch.max.bytes`: the limit per partition.
    public var fetchMaxBytes: Int32 = 1_048_576
    /// `replica.fetch.response.max.bytes`
    public var responseMaxBytes: Int32 = 10_485_760
    /// `replica.fetch.wait.max.ms`
    public var waitMaxMs: Int32 = 500
    /// Whether the operator has set `replica.fetch.wait.max.ms`.
    var isWaitExplicit = false
    /// `replica.fetch.min.bytes`
    public var minBytes: Int32 = 1
    /// `replica.fetch.backoff.ms`: the longest pause after an error.
    public var backoffMs: Int64 = 1000
    /// `replica.socket.timeout.ms`
    public var socketTimeoutMs: Int64 = 30_000
    /// Whether `replica.selector.class` is the rack-aware selector (KIP-392).
    public var selectsByRack = false
    /// `follower.fetch.last.tiered.offset.enable` (KIP-1023)
    package var skipsUploaded = false
    /// `martlet.tombstone.grace.ms`
    package var tombstoneGraceMs: Int64 = 604_800_000

    /// `leader.replication.throttled.rate` and `follower.replication.throttled.rate`, in bytes per
    /// second; `nil` for unlimited.
    public var leaderThrottledRate: Int64?
    public var followerThrottledRate: Int64?

    public init() {}

    /// The wait that a follower offers for quiet partitions, in ms; `nil` if it makes no offer. If
    /// `minBytes` exceeds 1, the wait determines the latency of small writes.
    var quietWaitMs: Int64? {
        guard !isWaitExplicit, minBytes == 1 else { return nil }
        let waitMs = QuietPoll.waitMs(within: socketTimeoutMs)
        return waitMs > waitMaxMs ? waitMs : nil
    }

    /// Returns `inter.broker.listener.name`, or else the listener named after the inter-broker
    /// security protocol.
    static func interBrokerListener(_ controller: Controller) -> String {
        let configs = controller.brokerConfigs
        // Brokers register their listener names in upper case.
        return configs.text(.interBrokerListenerName)?.uppercased()
            ?? configs.text(.securityInterBrokerProtocol) ?? "PLAINTEXT"
    }

    init(_ controller: Controller, brokerEpoch: Int64) {
        self.brokerEpoch = brokerEpoch
        let configs = controller.brokerConfigs
        func int32(_ key: ConfigKey<Int64>) -> Int32 { Int32(clamping: configs.number(key)) }
        listener = Self.interBrokerListener(controller)
        maxLagMs = configs.number(.replicaLagTimeMaxMs)
        fetchMaxBytes = int32(.replicaFetchMaxBytes)
        responseMaxBytes = int32(.replicaFetchResponseMaxBytes)
        waitMaxMs = int32(.replicaFetchWaitMaxMs)
        isWaitExplicit = controller.settings.staticConfigs[.replicaFetchWaitMaxMs] != nil
        minBytes = int32(.replicaFetchMinBytes)
        backoffMs = configs.number(.replicaFetchBackoffMs)
        socketTimeoutMs = configs.number(.replicaSocketTimeoutMs)
        func rate(_ key: ConfigKey<Int64>) -> Int64? {
            let rate = configs.number(key)
            return rate == .max ? nil : rate
        }
        leaderThrottledRate = rate(.leaderReplicationThrottledRate)
        followerThrottledRate = rate(.followerReplicationThrottledRate)
        skipsUploaded = configs.flag(.followerFetchLastTieredOffsetEnable)
        tombstoneGraceMs = configs.number(.martletTombstoneGraceMs)
        selectsByRack =
            configs.text(.replicaSelectorClass)
            == "org.apache.kafka.common.replica.RackAwareReplicaSelector"
    }
}
