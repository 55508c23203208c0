import KafkaText

/// The known client property names, for detecting unknown ones.
enum PropertyNames {
    /// The properties common to all clients, by their Kafka names.
    private static let all: Set<String> = [
        "bootstrap.servers", "client.id", "connections.max.idle.ms", "default.api.timeout.ms",
        "enable.metrics.push", "metadata.max.age.ms", "metadata.recovery.rebootstrap.trigger.ms",
        "metadata.recovery.strategy", "receive.buffer.bytes", "reconnect.backoff.max.ms",
        "reconnect.backoff.ms", "request.timeout.ms", "retry.backoff.max.ms", "retry.backoff.ms",
        "sasl.jaas.config", "sasl.mechanism", "security.protocol", "send.buffer.bytes",
        "socket.connection.setup.timeout.max.ms", "socket.connection.setup.timeout.ms",
        "ssl.cipher.suites", "ssl.protocol",
        "ssl.enabled.protocols", "ssl.endpoint.identification.algorithm", "ssl.key.password",
        "ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.keystore.location",
        "ssl.keystore.password", "ssl.keystore.type", "ssl.truststore.certificates",
        "ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type",
    ]
    private static let producer: Set<String> = [
        "acks", "allow.auto.create.topics", "batch.size", "buffer.memory",
        "compression.gzip.level", "compression.lz4.level", "compression.type",
        "compression.zstd.level", "delivery.timeout.ms", "enable.idempotence", "linger.ms",
        "max.block.ms", "max.in.flight.requests.per.connection", "max.request.size",
        "metadata.max.idle.ms", "partitioner", "partitioner.ignore.keys", "retries",
        "transaction.timeout.ms", "transactional.id",
    ]
    private static let consumer: Set<String> = [
        "allow.auto.create.topics", "auto.commit.interval.ms", "auto.offset.reset", "check.crcs",
        "client.rack", "enable.auto.commit", "fetch.max.bytes", "fetch.max.wait.ms",
        "fetch.min.bytes", "group.id", "group.instance.id", "group.protocol",
        "group.remote.assignor", "heartbeat.interval.ms", "isolation.level",
        "max.partition.fetch.bytes", "max.poll.interval.ms", "partition.assignment.strategy",
        "session.timeout.ms",
    ]
    private static let admin: Set<String> = ["bootstrap.controllers"]
    /// Kafka properties for features that this client lacks. They are accepted and have no effect.
    private static let idle: Set<String> = [
        "auto.include.jmx.reporter", "bootstrap.resolve.timeout.ms", "client.dns.lookup",
        "key.deserializer", "key.serializer", "max.poll.records", "metadata.cluster.check.enable",
        "metadata.max.idle.ms", "metrics.num.samples", "metrics.recording.level",
        "metrics.sample.window.ms", "value.deserializer", "value.serializer",
    ]
    /// Kafka properties for which this client supports only the given value.
    private static let fixed = [
        "client.rack": "", "config.providers": "", "exclude.internal.topics": "true",
        "partitioner.adaptive.partitioning.enable": "true",
        "partitioner.availability.timeout.ms": "0", "partitioner.rack.aware": "false",
        "retries": "2147483647", "transaction.two.phase.commit.enable": "false",
    ]
    /// The prefixes of Kafka properties that are unsupported or configured differently here, each
    /// with a hint.
    private static let elsewhere = [
        ("interceptor.classes", "pass interceptors to the client's initializer"),
        ("metric.reporters", "pass a swift-metrics factory to the client's initializer"),
        ("partitioner.class", "set the record's partition, or set partitioner"),
        ("sasl.client.callback.handler.class", "set network.sasl to .oauthBearer in code"),
        ("sasl.kerberos.", "GSSAPI (Kerberos) is not available"),
        ("sasl.login.", "set network.sasl to .oauthBearer in code"),
        ("sasl.oauthbearer.", "set network.sasl to .oauthBearer in code"),
        ("security.providers", "it applies only to Java"),
        ("share.", "share consumers are not available"),
        ("ssl.engine.factory.class", "set network.tls in code"),
        ("ssl.keymanager.algorithm", "it applies only to Java"),
        ("ssl.provider", "it applies only to Java"),
        ("ssl.secure.random.implementation", "it applies only to Java"),
        ("ssl.trustmanager.algorithm", "it applies only to Java"),
    ]

    /// - Throws: `invalidSetting` for the first property that this kind of client does not support.
    static func check(
        _ properties: [String: String], of kind: ClientKind
    ) throws(ClientError) {
        let own: Set<String> =
            switch kind {
            case .producer: producer
            case .consumer: consumer
            case .admin: admin
            }
        let known = all.union(own)
        for (name, value) in properties.sorted(by: { $0.key < $1.key })
        where !known.contains(name) && !idle.contains(name)
            && fixed[name] != value.javaTrimmed.lowercased()
        {
            let isSecret = name.contains("pass") || name.contains("secret")
            throw .invalidSetting(
                key: name, value: isSecret ? "(hidden)" : value, reason: reason(name, known))
        }
    }

    private static func reason(_ name: String, _ known: Set<String>) -> String {
        if let only = fixed[name] {
            return "this client supports only \(only.isEmpty ? "an empty value" : only)"
        }
        if let (_, instead) = elsewhere.first(where: { name.hasPrefix($0.0) }) {
            return "this client does not support this property: \(instead)"
        }
        let near = known.sorted().map { (name: $0, distance: distance(name, $0)) }
            .min { $0.distance < $1.distance }
        let hint =
            near.flatMap { $0.distance <= 3 ? "; did you mean \($0.name)?" : nil } ?? ""
        return "unknown client property" + hint
    }

    /// Returns the Levenshtein distance between two strings.
    private static func distance(_ a: String, _ b: String) -> Int {
        let (a, b) = (Array(a.utf8), Array(b.utf8))
        var row = Array(0...b.count)
        for i in a.indices {
            var diagonal = row[0]
            row[0] = i + 1
            for j in b.indices {
                let change = diagonal + (a[i] == b[j] ? 0 : 1)
                diagonal = row[j + 1]
                row[j + 1] = min(change, row[j] + 1, diagonal + 1)
            }
        }
        return row[b.count]
    }
}

extension ProducerSettings {
    /// Creates settings from properties with Kafka's names.
    ///
    /// - Throws: `invalidSetting`, including for unknown names, which `apply` ignores.
    public init(properties: [String: String]) throws(ClientError) {
        try PropertyNames.check(properties, of: .producer)
        self.init(network: NetworkSettings(bootstrap: []))
        try apply(properties)
        try network.checkBootstrap()
    }
}

extension ConsumerSettings {
    /// Creates settings from properties with Kafka's names.
    ///
    /// - Throws: `invalidSetting`, including for unknown names, which `apply` ignores.
    public init(properties: [String: String]) throws(ClientError) {
        try PropertyNames.check(properties, of: .consumer)
        self.init(network: NetworkSettings(bootstrap: []))
        try apply(properties)
        try network.checkBootstrap()
    }
}

extension AdminSettings {
    /// Creates settings from properties with Kafka's names.
    ///
    /// - Throws: `invalidSetting`, including for unknown names, which `apply` ignores.
    public init(properties: [String: String]) throws(ClientError) {
        try PropertyNames.check(properties, of: .admin)
        self.init(network: NetworkSettings(bootstrap: []))
        try apply(properties)
        try network.checkBootstrap()
    }
}

extension NetworkSettings {
    fileprivate func checkBootstrap() throws(ClientError) {
        guard bootstrap.isEmpty else { return }
        throw .invalidSetting(
            key: "bootstrap.servers", value: "",
            reason: "expected a comma-separated list of broker addresses (HOST:PORT)")
    }
}
