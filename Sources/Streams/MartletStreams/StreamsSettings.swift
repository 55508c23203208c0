public import ClientCore
public import StreamsCore

/// The configuration of a Streams application.
public struct StreamsSettings: Sendable {
    /// The processing guarantee when instances fail (`processing.guarantee`).
    public enum Guarantee: Sendable {
        /// No record is lost, but some may be reflected in results twice.
        case atLeastOnce
        /// Results reflect each record exactly once, for `read_committed` consumers.
        case exactlyOnce
    }

    public var network: NetworkSettings
    public var guarantee = Guarantee.atLeastOnce
    /// `commit.interval.ms`. Defaults to 30 s, or 100 ms with exactly-once.
    public var commitInterval: Duration {
        get {
            givenCommitInterval ?? (guarantee == .exactlyOnce ? .milliseconds(100) : .seconds(30))
        }
        set { givenCommitInterval = newValue }
    }
    private var givenCommitInterval: Duration?
    /// `num.stream.threads`: the number of group members in this process, each with its own
    /// connections and transactions. One worker's tasks already use all cores; more workers help if
    /// fetching and producing are the bottleneck.
    public var workers = 1
    /// After this long without a record, a task's event time advances with the wall clock, which
    /// closes the last windows. Records that arrive afterwards may be late. If `nil`, only records
    /// advance event time.
    public var idleTime: Duration?
    /// Persistent storage for state stores, which may then exceed memory and survive restarts:
    /// `DiskStates(path)`, from the library of that name. If `nil`, stores are kept in memory and
    /// restored from their changelogs.
    public var states: (any StateDirectory)?
    /// The approximate memory budget in bytes for the stores of all tasks, if `states` is set.
    public var stateMemory = 256 << 20
    /// `num.standby.replicas`: the number of other instances that keep a copy of each store for
    /// fast failover. It is set as a group config unless the group already has one; `nil` uses the
    /// cluster's setting.
    public var standbys: Int? = 1
    /// `application.server`: the endpoint on which other instances query this instance's stores.
    /// `nil` disables it.
    public var server: QueryServer?
    /// How to handle records that cannot be deserialized or processed, or whose results are too
    /// large.
    public var faults: any FaultRule = FaultDecision.stop
    /// `auto.offset.reset`, for topics that the application has never read.
    public var offsetReset = OffsetReset.earliest
    /// How long a task that is revoked or stopped waits for the calls of its async steps. After
    /// that they are cancelled, and the records since the last commit are processed again.
    public var callDrainTimeout = Duration.seconds(5)
    /// How long a stopping application waits for one operation of the cluster, such as the final
    /// commit. It does not wait for a cluster or topic that it has reported as unavailable.
    public var shutdownTimeout = Duration.seconds(10)
    /// The interval at which the topics that match a pattern are listed again.
    public var patternRefreshInterval = Duration.seconds(30)
    /// For a take-over from Kafka Streams: the name that a store had there, by its name here. The
    /// store keeps using that changelog, so keep the entry.
    public var javaStores: [String: String] = [:]
    /// For a take-over from Kafka Streams: the stores that start empty on purpose. Any other store
    /// without a changelog stops the application.
    public var newStores: Set<String> = []
    /// Customizes the producer's settings, such as compression.
    public var producer: @Sendable (inout ProducerSettings) -> Void = { _ in }
    /// Customizes the consumer's settings, such as buffer sizes.
    public var consumer: @Sendable (inout ConsumerSettings) -> Void = { _ in }

    public init(network: NetworkSettings) { self.network = network }
}
