import KafkaConfig
import KafkaText

/// Checks client properties against the class of each key (`ClientKeys`).
enum PropertyNames {
    private static func definitions(of kind: ClientKind) -> [ConfigDefinition] {
        switch kind {
        case .producer: ClientKeys.producer
        case .consumer: ClientKeys.consumer
        case .admin: ClientKeys.admin
        }
    }

    /// The names that a kind of client accepts although Kafka 4.4 does not define them for it.
    private static func extraNames(of kind: ClientKind) -> [String] {
        [
            "auto.include.jmx.reporter", "client.rack", "default.api.timeout.ms",
            "key.deserializer",
            "key.serializer", "max.poll.records", "metadata.max.idle.ms", "retries",
            "value.deserializer", "value.serializer",
        ] + (kind == .producer ? ["allow.auto.create.topics", "partitioner"] : [])
    }

    /// Checks that no unsupported key has a value that the client would have to ignore. The
    /// `ssl.*` keys are checked when TLS is set up, because they have no effect without it.
    ///
    /// - Throws: `invalidSetting` with the alternative.
    static func checkSupported(
        _ properties: [String: String], of kind: ClientKind
    ) throws(ClientError) {
        let known = definitions(of: kind)
        for definition in known where !definition.name.hasPrefix("ssl.") {
            guard let value = properties[definition.name],
                let instead = definition.alternative(to: value)
            else { continue }
            // A node's own file, which names providers for its broker keys, is a valid
            // `--command-config`.
            if definition.name == "config.providers",
                !known.contains(where: { properties[$0.name]?.contains("${") == true })
            {
                continue
            }
            throw .invalidSetting(
                key: definition.name, value: value,
                reason: "this client does not support this value. \(instead)")
        }
    }

    /// Checks that every key is known, and the values of those that `apply` may not read.
    ///
    /// - Throws: `invalidSetting` for the first such property in name order.
    static func check(
        _ properties: [String: String], of kind: ClientKind
    ) throws(ClientError) {
        let definitions = definitions(of: kind)
        let known = definitions.map(\.name) + extraNames(of: kind)
        for (name, value) in properties.sorted(by: { $0.key < $1.key }) {
            let isSecret = name.contains("pass") || name.contains("secret")
            guard known.contains(name) else {
                throw .invalidSetting(
                    key: name, value: isSecret ? "(hidden)" : value, reason: reason(name, known))
            }
            guard let definition = definitions.first(where: { $0.name == name }),
                definition.keyClass != .implemented || name.hasPrefix("sasl.")
            else { continue }
            do { _ = try definition.parse(value) } catch {
                throw .invalidSetting(key: name, value: value, reason: error.description)
            }
        }
    }

    private static func reason(_ name: String, _ known: [String]) -> String {
        let near = known.sorted().map { (name: $0, distance: distance(name, $0)) }
            .min { $0.distance < $1.distance }
        let hint =
            near.flatMap { $0.distance <= 3 ? "; did you mean \($0.name)?" : nil } ?? ""
        return "unknown client property" + hint
    }

    /// Returns the Levenshtein distance between two strings.
    private static func distance(_ a: String, _ b: String) -> Int {
        let a = Array(a.utf8)
        let b = Array(b.utf8)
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

extension ShareConsumerSettings {
    /// Creates settings from properties with Kafka's names.
    ///
    /// - Throws: `invalidSetting`, including for unknown names, which `apply` ignores.
    public init(properties: [String: String]) throws(ClientError) {
        try PropertyNames.check(properties, of: .consumer)
        self.init(network: NetworkSettings(bootstrap: []), groupID: "")
        try apply(properties)
        try network.checkBootstrap()
        try validate()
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
