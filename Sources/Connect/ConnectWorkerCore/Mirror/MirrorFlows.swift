package import ConnectCore
public import KafkaConfig

/// The replication flows that a MirrorMaker 2 config file defines:
///
///     clusters = east, west
///     east.bootstrap.servers = kafka.east:9092
///     west.bootstrap.servers = kafka.west:9092
///     east->west.enabled = true
///     east->west.topics = orders.*
public struct MirrorFlows: Sendable {
    /// The replication from one cluster to another, run by a worker with three connectors.
    public struct Flow: Sendable {
        public let source: String
        public let target: String
        /// The worker's properties. Its internal topics are in the target cluster.
        public let worker: [String: String]
        /// The connector configs, each including its name.
        public let connectors: [[String: String]]
        /// Whether it replicates topics. Otherwise it only emits heartbeats.
        package let isEnabled: Bool

        public var name: String { "\(source)->\(target)" }
    }

    /// The names of each flow's connectors.
    package static let connectorNames = [
        "MirrorSourceConnector", "MirrorCheckpointConnector", "MirrorHeartbeatConnector",
    ]
    private static let package = "org.apache.kafka.connect.mirror."
    private static let bytes = "org.apache.kafka.connect.converters.ByteArrayConverter"

    /// The keys of the file that are neither a connector's nor a worker's.
    package static let keys: [PluginKey] =
        [
            .init(required: "clusters", .list, "The aliases of the clusters."),
            .init(
                "*->*.*", .string, default: nil,
                "A key of the mirror connectors for one flow, as in east->west.topics."),
            .init(
                "*.bootstrap.servers", .list, default: nil,
                "The brokers of a cluster. Any other client or worker key can follow an alias too."),
            servesHealthKey.untyped,
            .init(
                "listeners", .list, default: "http://localhost:8083",
                "The URLs of the health endpoints. A worker's keys for HTTPS and authentication "
                    + "apply too."),
            .init(
                "access.control.*", .string, default: nil,
                "The web pages that may call the health endpoints, as in a worker."),
            WorkerSettings.responseHeadersKey.untyped,
        ]
        + advertisedKeys.map {
            .irrelevant($0, "The processes send no requests to each other.")
        }

    private static let servesHealthKey = TypedKey(
        "dedicated.mode.enable.internal.rest", .boolean, default: false,
        "Whether the process serves its health, metrics and statuses on `listeners`.")
    private static let advertisedKeys = [
        "rest.advertised.host.name", "rest.advertised.port", "rest.advertised.listener",
    ]

    /// The flows, in the order of the file's `clusters`.
    public private(set) var flows: [Flow] = []
    /// The connector configs of all flows, including those that other processes run.
    package private(set) var allConnectors: [[String: String]] = []
    private let properties: [String: String]

    /// - Parameter targets: the target clusters whose flows to include, or empty for all.
    /// - Throws: `ConfigError` if the file has no clusters or flows, or a cluster has no bootstrap
    ///   servers.
    public init(_ properties: [String: String], targets: [String] = []) throws(ConfigError) {
        self.properties = properties
        let clusters = (properties["clusters"] ?? "").commaSeparated.filter { !$0.isEmpty }
        guard clusters.count > 1 else {
            throw .invalidValue(
                name: "clusters", value: properties["clusters"] ?? "",
                reason: "Specify at least two cluster aliases, such as east, west")
        }
        for target in targets where !clusters.contains(target) {
            throw .invalidValue(
                name: "--clusters", value: target, reason: "This alias is not listed in `clusters`")
        }
        for cluster in clusters where (self.cluster(cluster)["bootstrap.servers"] ?? "").isEmpty {
            throw .missing(name: "\(cluster).bootstrap.servers")
        }
        var isAnyEnabled = false
        for source in clusters {
            for target in clusters where target != source {
                let prefix = "\(source)->\(target)."
                let isEnabled = properties["\(prefix)enabled"]?.lowercased() == "true"
                isAnyEnabled = isAnyEnabled || isEnabled
                let beats =
                    properties["\(prefix)emit.heartbeats.enabled"]
                    ?? properties["emit.heartbeats.enabled"] ?? "true"
                guard isEnabled || beats.lowercased() == "true" else { continue }
                let flow = flow(source, target, isEnabled: isEnabled)
                allConnectors += flow.connectors
                if targets.isEmpty || targets.contains(target) { flows.append(flow) }
            }
        }
        guard isAnyEnabled else {
            let name = "\(clusters[0])->\(clusters[1]).enabled"
            throw .missing(name: name)
        }
    }

    /// The worker properties that configure the health listeners, or nil if they are disabled. As
    /// in Kafka, `listeners` alone opens none.
    package var listenerProperties: [String: String]? {
        guard properties[Self.servesHealthKey.name]?.lowercased() == "true", let flow = flows.first
        else { return nil }
        // The keys that every worker requires, without the target cluster's credentials.
        let required = flow.worker.filter { name, _ in
            ["bootstrap.servers", "group.id", ".converter", ".storage.topic"]
                .contains(where: name.hasSuffix) || name.hasPrefix("config.providers")
        }
        return required.merging(
            properties.filter { Self.isListenerKey($0.key) || $0.key.hasPrefix("ssl.") }
        ) { $1 }
    }

    private static func isListenerKey(_ name: String) -> Bool {
        ["listeners", "rest.extension.", "access.control.", "response.http."]
            .contains(where: name.hasPrefix)
    }

    private func flow(_ source: String, _ target: String, isEnabled: Bool) -> Flow {
        Flow(
            source: source, target: target, worker: worker(source, target),
            connectors: Self.connectorNames.map { connector($0, source, target) },
            isEnabled: isEnabled)
    }

    /// Returns the client properties of a cluster.
    private func cluster(_ name: String) -> [String: String] {
        properties.filter { name, _ in
            ["bootstrap.servers", "security.protocol", "ssl.", "sasl."].contains(
                where: name.hasPrefix)
        }.merging(properties.under("\(name).")) { $1 }
    }

    private func worker(_ source: String, _ target: String) -> [String: String] {
        var worker = [
            "group.id": "\(source)-mm2", "key.converter": Self.bytes,
            "value.converter": Self.bytes, "header.converter": Self.bytes,
            "config.storage.topic": "mm2-configs.\(source).internal",
            "offset.storage.topic": "mm2-offsets.\(source).internal",
            "status.storage.topic": "mm2-status.\(source).internal",
        ]
        worker.merge(cluster(target)) { $1 }
        for (name, value) in properties where Self.isWorkerKey(name) { worker[name] = value }
        return worker
    }

    /// Returns whether a key without a cluster prefix configures the workers rather than the
    /// connectors.
    private static func isWorkerKey(_ name: String) -> Bool {
        [
            "offset.storage.", "offset.flush.", "config.storage.", "config.providers",
            "status.storage.", "key.converter", "value.converter", "header.converter", "task.",
            "worker.",
        ].contains(where: name.hasPrefix)
    }

    private func connector(
        _ name: String, _ source: String, _ target: String
    ) -> [String: String] {
        let names = properties["clusters"]?.commaSeparated ?? []
        var config = properties.filter { key, _ in
            key != "clusters" && !key.contains("->")
                && !names.contains { key.hasPrefix("\($0).") }
                && !Self.isWorkerKey(key) && !Self.isListenerKey(key)
                && key != Self.servesHealthKey.name && !Self.advertisedKeys.contains(key)
        }
        for (side, alias) in [("source", source), ("target", target)] {
            for (key, value) in cluster(alias) {
                let isClient = ["consumer.", "producer.", "admin."].contains(where: key.hasPrefix)
                config[isClient ? "\(side).\(key)" : "\(side).cluster.\(key)"] = value
            }
            config["\(side).cluster.alias"] = alias
        }
        config["name"] = name
        config["connector.class"] = Self.package + name
        config["enabled"] = "false"
        config.merge(properties.under("\(source)->\(target).")) { $1 }
        return config
    }
}
