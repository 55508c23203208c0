public import KafkaProtocol
public import KafkaWire

/// A client's activity since its statistics were last taken, and its current buffer usage. Counters
/// are updated per request or batch, never per record, so their cost is negligible.
public struct ClientStatistics: Sendable {
    /// The latency of one request.
    public struct Latency: Sendable, Equatable {
        public var api: APIKey
        public var duration: Duration
        /// The broker that responded; `nil` for a bootstrap server.
        public var node: BrokerID?
    }

    /// The throttle time of one response.
    public struct Throttle: Sendable, Equatable {
        public var api: APIKey
        public var duration: Duration
    }

    // The counters from here on cover the time since the statistics were last taken.

    public var requests = 0
    public var sentBytes = 0
    public var receivedBytes = 0
    public var connectionsCreated = 0
    public var connectionsLost = 0
    /// Security failures, such as failed authentications and rejected certificates.
    public var securityFailures = 0
    public private(set) var latencies: [Latency] = []
    /// The throttle times of the responses that have such a field, including zero.
    public private(set) var throttles: [Throttle] = []
    /// The number of records that a producer has sent successfully.
    public var recordsSent = 0
    public var recordsFailed = 0
    public var recordsRetried = 0
    /// The size in bytes of each batch as sent, and how long it was queued.
    public private(set) var batches: [(bytes: Int, waited: Duration)] = []
    /// The number of records that a consumer's application has processed.
    public var recordsConsumed = 0
    public var consumedBytes = 0
    /// The size in bytes of each Fetch response.
    public private(set) var fetches: [Int] = []
    /// The duration of each rebalance. In a classic group, it runs from joining to the assignment;
    /// with the `consumer` protocol, from a new target assignment until that is fully reconciled.
    public private(set) var rebalances: [Duration] = []

    /// The fraction of time that a consumer's reader spent waiting for records.
    public var idleRatio: Double?

    // The gauges from here on are current values.

    public var connections = 0
    public var requestsInFlight = 0
    /// The bytes of records waiting to be sent or read; `bufferBytes` is their limit.
    public var bufferedBytes = 0
    public var bufferBytes = 0
    public var assignedPartitions = 0
    /// The consumer's largest lag in any partition, in records.
    public var greatestLag: Int64?

    /// The maximum number of samples of each kind per interval; later ones are dropped.
    public static let sampleLimit = 1_024

    init() {}

    mutating func track(_ latency: Latency) {
        if latencies.count < Self.sampleLimit { latencies.append(latency) }
    }
    mutating func track(_ throttle: Throttle) {
        if throttles.count < Self.sampleLimit { throttles.append(throttle) }
    }
    mutating func recordRebalance(_ duration: Duration) {
        if rebalances.count < Self.sampleLimit { rebalances.append(duration) }
    }
    mutating func recordBatch(bytes: Int, waited: Duration) {
        if batches.count < Self.sampleLimit { batches.append((bytes, waited)) }
    }
    mutating func recordFetch(bytes: Int) {
        if fetches.count < Self.sampleLimit { fetches.append(bytes) }
    }
}

extension Network {
    /// Returns and resets the counters, together with the current connection gauges.
    package mutating func takeStatistics() -> ClientStatistics {
        var taken = statistics
        statistics = ClientStatistics()
        for node in nodes.values {
            if node.isReady { taken.connections += 1 }
            taken.requestsInFlight += node.inFlight.count
        }
        return taken
    }
}

extension Network {
    package mutating func metrics(_ now: ClientInstant) -> [ClientMetric] {
        telemetry.ledger.metrics(with: statistics, clientID: settings.clientID, now)
    }
}

extension ProducerCore {
    public mutating func metrics(now: ClientInstant) -> [ClientMetric] { network.metrics(now) }
    public mutating func takeStatistics(now: ClientInstant, timestamp: Int64) -> ClientStatistics {
        var taken = network.takeStatistics()
        taken.bufferedBytes = bufferedBytes
        taken.bufferBytes = settings.bufferMemory
        network.telemetry.ledger.track(taken, timestamp: timestamp, now)
        return taken
    }
}

extension ConsumerCore {
    public mutating func metrics(now: ClientInstant) -> [ClientMetric] { network.metrics(now) }
    public mutating func takeStatistics(now: ClientInstant, timestamp: Int64) -> ClientStatistics {
        timeOfDay = (timestamp, now)
        var taken = network.takeStatistics()
        taken.bufferedBytes = bufferedBytes
        taken.bufferBytes = settings.bufferBytes
        taken.assignedPartitions = order.count
        taken.idleRatio = idleness.take(now)
        taken.greatestLag = order.compactMap { lag($0) }.max()
        network.telemetry.ledger.track(taken, timestamp: timestamp, now)
        if let id = group?.member.memberID, !id.isEmpty {
            network.telemetry.labels["group_member_id"] = id
        }
        return taken
    }
}

extension AdminCore {
    public mutating func metrics(now: ClientInstant) -> [ClientMetric] { network.metrics(now) }
    public mutating func takeStatistics(now: ClientInstant, timestamp: Int64) -> ClientStatistics {
        let taken = network.takeStatistics()
        network.telemetry.ledger.track(taken, timestamp: timestamp, now)
        return taken
    }
}
