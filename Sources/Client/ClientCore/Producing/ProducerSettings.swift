public import KafkaRecords

/// The acknowledgement that a producer requires for a record to count as written (`acks`).
public enum Acks: Int16, Sendable {
    /// The broker sends no response. Records may be lost, and their offsets are unknown.
    case none = 0
    /// The leader has written the record.
    case leader = 1
    /// All in-sync replicas have the record.
    case all = -1
}

/// How the partition is chosen for a record that does not specify one.
public enum Partitioning: String, Sendable {
    /// Kafka's default: murmur2 of the key. Records without a key stick to one partition at a time,
    /// preferring less busy ones (KIP-480, KIP-794).
    case murmur2 = "murmur2_random"
    /// librdkafka's default: CRC-32 of the key. Records with no key or an empty key are treated as
    /// in `murmur2`.
    case crc32 = "consistent_random"
}

/// The settings of a producer, with Kafka's names, units and defaults.
public struct ProducerSettings: Sendable {
    public var network: NetworkSettings
    public var acks = Acks.all
    /// `enable.idempotence`: prevents retries from duplicating or reordering records. It requires
    /// `acks=all`, retries, and at most 5 requests in flight. By default it is on if `acks` and
    /// `retries` allow it.
    public var isIdempotent: Bool {
        get { givenIdempotence ?? (acks == .all && retries > 0) }
        set { givenIdempotence = newValue }
    }
    private var givenIdempotence: Bool?
    /// `batch.size`: the uncompressed size in bytes at which a batch is full and is sent.
    public var batchSize = 16_384
    /// `linger.ms`: how long a batch waits to fill up.
    public var linger = Duration.milliseconds(5)
    /// `buffer.memory`: the maximum bytes of buffered records. `send` waits when the buffer is
    /// full.
    public var bufferMemory = 32 << 20
    /// `max.request.size`: the maximum size in bytes of a request, and so of a record.
    public var maxRequestSize = 1 << 20
    /// `max.block.ms`: how long `send` waits for buffer space or for the topic's metadata.
    public var maxBlock = Duration.seconds(60)
    /// `delivery.timeout.ms`: the time after which a record fails, including retries. It defaults
    /// to 2 minutes or `linger` plus `network.requestTimeout`, whichever is longer.
    public var deliveryTimeout: Duration {
        get { givenDeliveryTimeout ?? max(.seconds(120), linger + network.requestTimeout) }
        set { givenDeliveryTimeout = newValue }
    }
    private var givenDeliveryTimeout: Duration?
    /// `metadata.max.idle.ms`: a topic is dropped from the metadata after no record was sent to it
    /// for this long, so that a refresh does not recreate it after deletion.
    public var metadataMaxIdle = Duration.seconds(300)
    /// `retries`: the maximum number of retries of a batch. `deliveryTimeout` is usually the
    /// effective limit.
    public var retries = Int.max
    /// `compression.type`
    public var compression = CompressionType.none
    /// `compression.TYPE.level`; `nil` for the codec's default.
    public var compressionLevel: Int?
    public var partitioning = Partitioning.murmur2
    /// Chooses the partition of a record that names none, from the record and its topic's number of
    /// partitions. If it returns `nil`, `partitioning` applies. It runs under the producer's lock,
    /// so it must be quick and must not call the producer.
    public var partitioner: (@Sendable (ProducerRecord, _ partitionCount: Int) -> Int32?)?
    /// `partitioner.ignore.keys`: whether records with a key are partitioned like those without
    /// one.
    public var ignoresKeys = false
    /// `transactional.id`: makes the producer transactional. The last producer to initialize with
    /// an id fences the earlier ones (KIP-98). It requires idempotence.
    public var transactionalID: String?
    /// `transaction.timeout.ms`: the coordinator aborts a transaction that is open for this long,
    /// and fences its producer.
    public var transactionTimeout = Duration.seconds(60)

    public init(network: NetworkSettings) { self.network = network }

    /// - Throws: `invalidSetting` for a setting that is out of range or contradicts another.
    public func validate() throws(ClientError) {
        try validateIdempotence()
        if batchSize < 0 { throw reject("batch.size", batchSize, "must not be negative") }
        if maxRequestSize < 1 {
            throw reject("max.request.size", maxRequestSize, "must be at least 1")
        }
        if bufferMemory < 1 { throw reject("buffer.memory", bufferMemory, "must be at least 1") }
        if network.maxInFlight < 1 {
            throw reject(
                "max.in.flight.requests.per.connection", network.maxInFlight, "must be at least 1")
        }
        if linger < .zero { throw reject("linger.ms", linger, "must not be negative") }
        if deliveryTimeout < linger + network.requestTimeout {
            throw reject(
                "delivery.timeout.ms", deliveryTimeout,
                "must be at least linger.ms + request.timeout.ms (\(linger) + "
                    + "\(network.requestTimeout))")
        }
        if let compressionLevel, !compression.accepts(level: compressionLevel) {
            throw reject(
                "compression.\(compression.name).level", compressionLevel,
                "is not a valid level for this compression type")
        }
    }

    /// Validates the requirements of idempotence, which transactions also need.
    private func validateIdempotence() throws(ClientError) {
        if let transactionalID {
            if transactionalID.isEmpty {
                throw reject("transactional.id", transactionalID, "must not be empty")
            }
            if givenIdempotence == false {
                throw reject("enable.idempotence", false, "must be true with a transactional.id")
            }
            if transactionTimeout < .milliseconds(1) {
                throw reject(
                    "transaction.timeout.ms", transactionTimeout, "must be at least 1 ms")
            }
        }
        guard isIdempotent || transactionalID != nil else { return }
        let reason =
            transactionalID == nil
            ? "while enable.idempotence is true" : "with a transactional.id"
        if acks != .all { throw reject("acks", acks.rawValue, "must be all \(reason)") }
        if retries < 1 { throw reject("retries", retries, "must be at least 1 \(reason)") }
        if network.maxInFlight > 5 {
            throw reject(
                "max.in.flight.requests.per.connection", network.maxInFlight,
                "must be at most 5 \(reason)")
        }
    }

    private func reject(_ key: String, _ value: Any, _ reason: String) -> ClientError {
        .invalidSetting(key: key, value: "\(value)", reason: reason)
    }
}
