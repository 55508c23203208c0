import KafkaRecords
import KafkaText

/// Parses client properties by their Kafka names into typed values. As in Kafka's clients,
/// surrounding whitespace is trimmed and unknown keys are ignored.
struct ClientProperties {
    let values: [String: String]

    /// The value without surrounding whitespace.
    subscript(key: String) -> String? { values[key]?.javaTrimmed }

    func reject(_ key: String, _ reason: String) -> ClientError {
        .invalidSetting(key: key, value: values[key] ?? "", reason: reason)
    }

    func number(
        _ key: String, from minimum: Int = 0, to maximum: Int = Int(Int32.max)
    ) throws(ClientError) -> Int? {
        guard let text = self[key] else { return nil }
        guard let number = Int(text), (minimum...maximum).contains(number) else {
            throw reject(key, "expected an integer from \(minimum) to \(maximum)")
        }
        return number
    }

    /// - Parameter minimum: in milliseconds; negative for settings where a negative value means
    ///   never.
    func duration(_ key: String, from minimum: Int64 = 0) throws(ClientError) -> Duration? {
        guard let text = self[key] else { return nil }
        guard let number = Int64(text), number >= minimum else {
            throw reject(key, "expected a number of milliseconds, at least \(minimum)")
        }
        return .milliseconds(number)
    }

    func flag(_ key: String) throws(ClientError) -> Bool? {
        switch self[key]?.lowercased() {
        case nil: return nil
        case "true": return true
        case "false": return false
        default: throw reject(key, "expected true or false")
        }
    }

    func take(_ key: String, into target: inout Int, from minimum: Int = 0) throws(ClientError) {
        if let number = try number(key, from: minimum) { target = number }
    }
    func take(_ key: String, into target: inout Duration) throws(ClientError) {
        if let duration = try duration(key) { target = duration }
    }
    func take(_ key: String, into target: inout Bool) throws(ClientError) {
        if let flag = try flag(key) { target = flag }
    }
}

extension NetworkSettings {
    /// Applies the client properties that it recognizes, by their Kafka names.
    ///
    /// - Throws: `invalidSetting` for a value that is out of range or unsupported.
    public mutating func apply(_ properties: [String: String]) throws(ClientError) {
        let given = ClientProperties(values: properties)
        if let text = properties["bootstrap.servers"] { bootstrap = try BrokerAddress.list(text) }
        if let text = given["client.id"], !text.isEmpty { clientID = text }
        try applySecurity(properties)
        try applyConnections(given)
        try given.take("retry.backoff.ms", into: &retryBackoff)
        if let longest = try given.duration("retry.backoff.max.ms") { retryBackoffMax = longest }
        try given.take("metadata.max.age.ms", into: &metadataMaxAge)
        try given.take("allow.auto.create.topics", into: &createsTopics)
        try given.take("max.in.flight.requests.per.connection", into: &maxInFlight, from: 1)
        try given.take("enable.metrics.push", into: &pushesMetrics)
        try given.take("metadata.recovery.rebootstrap.trigger.ms", into: &rebootstrapTrigger)
        switch given["metadata.recovery.strategy"]?.lowercased() {
        case nil: break
        case "rebootstrap": rebootstraps = true
        case "none": rebootstraps = false
        default: throw given.reject("metadata.recovery.strategy", "expected rebootstrap or none")
        }
    }

    private mutating func applyConnections(_ given: ClientProperties) throws(ClientError) {
        try given.take("request.timeout.ms", into: &requestTimeout)
        try given.take("socket.connection.setup.timeout.ms", into: &connectTimeout)
        if let longest = try given.duration("socket.connection.setup.timeout.max.ms") {
            connectTimeoutMax = longest
        }
        if let idle = try given.duration("connections.max.idle.ms", from: .min) {
            connectionMaxIdle = idle
        }
        if let first = try given.duration("reconnect.backoff.ms") {
            reconnectBackoff = first
            // Without `reconnect.backoff.max.ms`, the backoff is constant.
            reconnectBackoffMax = first
        }
        if let longest = try given.duration("reconnect.backoff.max.ms") {
            reconnectBackoffMax = longest
        }
        if let bytes = try given.number("send.buffer.bytes", from: -1) {
            sendBufferBytes = bytes < 0 ? nil : bytes
        }
        if let bytes = try given.number("receive.buffer.bytes", from: -1) {
            receiveBufferBytes = bytes < 0 ? nil : bytes
        }
        if given["client.dns.lookup"] == "resolve_canonical_bootstrap_servers_only" {
            unusedProperties["client.dns.lookup"] =
                "the client always tries all addresses of a host name"
        }
    }
}

extension ProducerSettings {
    /// Applies the producer properties that it recognizes, by their Kafka names.
    ///
    /// - Throws: `invalidSetting`.
    public mutating func apply(_ properties: [String: String]) throws(ClientError) {
        let given = ClientProperties(values: properties)
        try PropertyNames.checkSupported(properties, of: .producer)
        try network.apply(properties)
        switch given["acks"] {
        case nil: break
        case "all", "-1": acks = .all
        case "1": acks = .leader
        case "0": acks = .none
        default: throw given.reject("acks", "expected all, 1 or 0")
        }
        if let flag = try given.flag("enable.idempotence") { isIdempotent = flag }
        try given.take("batch.size", into: &batchSize)
        try given.take("linger.ms", into: &linger)
        if let bytes = try given.number("buffer.memory", from: 1, to: .max) { bufferMemory = bytes }
        try given.take("max.request.size", into: &maxRequestSize, from: 1)
        try given.take("max.block.ms", into: &maxBlock)
        if let timeout = try given.duration("delivery.timeout.ms") { deliveryTimeout = timeout }
        try given.take("metadata.max.idle.ms", into: &metadataMaxIdle)
        try given.take("retries", into: &retries)
        try given.take("transaction.timeout.ms", into: &transactionTimeout)
        if let text = given["transactional.id"] { transactionalID = text }
        try applyCompression(given)
        try given.take("partitioner.ignore.keys", into: &ignoresKeys)
        if let name = given["partitioner"] {
            guard let kind = Partitioning(rawValue: name) else {
                throw given.reject("partitioner", "expected murmur2_random or consistent_random")
            }
            partitioning = kind
        }
    }

    private mutating func applyCompression(_ given: ClientProperties) throws(ClientError) {
        if let name = given["compression.type"] {
            guard let type = CompressionType(name: name) else {
                throw given.reject("compression.type", "expected none, gzip, snappy, lz4 or zstd")
            }
            compression = type
        }
        let key = "compression.\(compression.name).level"
        if let text = given[key] {
            guard let level = Int(text) else { throw given.reject(key, "expected an integer") }
            compressionLevel = level
        }
    }
}
