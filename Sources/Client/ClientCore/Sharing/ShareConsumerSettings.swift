import KafkaText

/// The settings of a share consumer (KIP-932), with Kafka's names and units.
///
/// The lock duration, delivery limit, isolation level and first offset are configs of the group.
public struct ShareConsumerSettings: Sendable {
    /// How deliveries are acknowledged (`share.acknowledgement.mode`).
    public enum AcknowledgementMode: String, Sendable {
        /// The application acknowledges each delivery.
        case explicit
        /// Reading the next delivery accepts the previous one, unless it was acknowledged.
        case implicit
    }

    /// How many records a fetch may acquire (`share.acquire.mode`, KIP-1206).
    public enum AcquireMode: String, Sendable {
        /// No more than the consumer requests. Brokers before Kafka 4.2 acquire whole batches.
        case recordLimit = "record_limit"
        /// Whole batches, which is cheaper if the work for a record is short.
        case batchOptimized = "batch_optimized"
    }

    /// The connection settings.
    public var network: NetworkSettings
    /// `group.id`
    public var groupID: String
    /// `share.acknowledgement.mode`. Java's default is `implicit`.
    public var acknowledgementMode = AcknowledgementMode.explicit
    /// `share.acquire.mode`. Java's default is `batch_optimized`.
    public var acquireMode = AcquireMode.recordLimit
    /// `max.poll.records`: the maximum number of records that are requested or buffered.
    public var maxRecords = 500
    /// Whether to acquire records before the application reads them: as many as it has finished in
    /// the last 50 ms, or in four round trips if those take longer.
    public var prefetches = true
    /// `max.poll.interval.ms`: how long after its acquisition a record's lock is still renewed
    /// automatically. It limits how long a stalled handler can hold a record.
    public var maxProcessingTime = Duration.seconds(300)
    /// `fetch.min.bytes`: the amount of data that a broker waits for, if the consumer is idle.
    public var fetchMinBytes = 1
    /// `fetch.max.wait.ms`: the maximum time that a broker waits for `fetchMinBytes`. A consumer
    /// that cannot let its fetches wait repeats them after at most a fifth of this time.
    public var fetchMaxWait = Duration.milliseconds(500)
    /// `fetch.max.bytes`: the maximum size of a response. A larger first batch is still returned.
    public var fetchMaxBytes = 50 << 20
    /// The maximum size in bytes of one batch after decompression.
    public var maxBatchBytes = 256 << 20
    /// `check.crcs`
    public var checksCRCs = true
    /// `client.rack`, which is reported to the group coordinator.
    public var rack = ""

    /// Creates the default settings for a member of a share group.
    public init(network: NetworkSettings, groupID: String) {
        self.network = network
        self.groupID = groupID
    }

    /// The consumer keys that Java's share consumer rejects too, with the alternative.
    private static let unsupportedKeys = [
        ("auto.offset.reset", "set the group config share.auto.offset.reset"),
        ("enable.auto.commit", "set share.acknowledgement.mode"),
        ("group.instance.id", "remove it, because share groups have no static members"),
        ("group.protocol", "remove it, because share groups have one protocol"),
        ("group.remote.assignor", "set the broker config group.share.assignors"),
        ("heartbeat.interval.ms", "set the group config share.heartbeat.interval.ms"),
        ("isolation.level", "set the group config share.isolation.level"),
        ("partition.assignment.strategy", "set the broker config group.share.assignors"),
        ("session.timeout.ms", "set the group config share.session.timeout.ms"),
    ]

    /// Applies the share consumer properties that it recognizes, by their Kafka names.
    ///
    /// - Throws: `invalidSetting`, including for keys that apply only to other consumers.
    public mutating func apply(_ properties: [String: String]) throws(ClientError) {
        let given = ClientProperties(values: properties)
        for (key, alternative) in Self.unsupportedKeys where given[key] != nil {
            throw given.reject(key, "a share consumer does not support this key; \(alternative)")
        }
        try PropertyNames.checkSupported(properties, of: .consumer)
        try network.apply(properties)
        if let id = given["group.id"] { groupID = id }
        if let text = given["share.acknowledgement.mode"] {
            guard let mode = AcknowledgementMode(rawValue: text.lowercased()) else {
                throw given.reject("share.acknowledgement.mode", "expected explicit or implicit")
            }
            acknowledgementMode = mode
        }
        if let text = given["share.acquire.mode"] {
            guard let mode = AcquireMode(rawValue: text.lowercased()) else {
                throw given.reject("share.acquire.mode", "expected record_limit or batch_optimized")
            }
            acquireMode = mode
        }
        try given.take("max.poll.records", into: &maxRecords, from: 1)
        try given.take("max.poll.interval.ms", into: &maxProcessingTime)
        try given.take("fetch.min.bytes", into: &fetchMinBytes)
        try given.take("fetch.max.wait.ms", into: &fetchMaxWait)
        try given.take("fetch.max.bytes", into: &fetchMaxBytes, from: 1)
        try given.take("check.crcs", into: &checksCRCs)
        if let text = given["client.rack"] { rack = text }
        if given["max.partition.fetch.bytes"] != nil {
            network.unusedProperties["max.partition.fetch.bytes"] =
                "the broker divides fetch.max.bytes among the partitions of a share fetch"
        }
    }

    /// - Throws: `invalidSetting` for an empty group id or a record limit below 1.
    public func validate() throws(ClientError) {
        guard !groupID.javaTrimmed.isEmpty else {
            throw .invalidSetting(
                key: "group.id", value: groupID, reason: "a share consumer requires a group id")
        }
        guard (1...Int(Int32.max)).contains(maxRecords) else {
            throw .invalidSetting(
                key: "max.poll.records", value: "\(maxRecords)",
                reason: "expected an integer from 1 to \(Int32.max)")
        }
    }
}
