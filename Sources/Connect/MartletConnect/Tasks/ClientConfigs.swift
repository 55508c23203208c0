import ConnectWorkerCore
import Logging
import MartletClient

/// Builds the client settings of a connector's tasks, as Kafka's worker does. In increasing
/// precedence: built-in defaults, worker properties under `producer.`, `consumer.` and `admin.`,
/// and the connector's overrides.
struct ClientConfigs: Sendable {
    /// The worker's properties.
    let worker: [String: String]
    /// The connector's config.
    let connector: [String: String]
    let log: Logger

    /// `max.poll.records`: the maximum number of records in a sink's write.
    var maxPollRecords: Int {
        properties("consumer", [:])["max.poll.records"].flatMap { Int($0) } ?? 500
    }

    /// Returns a task's producer settings. By default the producer retries indefinitely during an
    /// outage.
    func producer(_ id: TaskID) throws(ClientError) -> ProducerSettings {
        let given = properties(
            "producer",
            ["client.id": "connector-producer-\(id)", "delivery.timeout.ms": "2147483647"])
        var settings = ProducerSettings(network: .init(bootstrap: []).ignoringCancellation)
        try settings.apply(given)
        warnOnFailure { () throws(ClientError) in _ = try ProducerSettings(properties: given) }
        return settings
    }

    /// Returns the producer settings of an exactly-once task, overriding any configured
    /// transactional id.
    func producer(
        _ id: TaskID, transactionalID: String
    ) throws(ClientError) -> ProducerSettings {
        var settings = try producer(id)
        settings.isIdempotent = true
        settings.transactionalID = transactionalID
        if properties("producer", [:])["max.block.ms"] == nil {
            // Unless `max.block.ms` is configured, block almost indefinitely: a timeout would leave
            // the outcome of a transaction commit unknown.
            settings.maxBlock = .milliseconds(Int64(Int32.max))
        }
        return settings
    }

    /// Returns the settings of a consumer in the connector's group, with auto-commit off by
    /// default.
    func consumer(_ id: TaskID) throws(ClientError) -> ConsumerSettings {
        var given = properties(
            "consumer",
            [
                "client.id": "connector-consumer-\(id)", "group.id": "connect-\(id.connector)",
                "auto.offset.reset": "earliest", "enable.auto.commit": "false",
            ])
        // The task applies this key. The consumer warns that it ignores an invalid value.
        if given["max.poll.records"].flatMap({ Int($0) }) != nil { given["max.poll.records"] = nil }
        var settings = ConsumerSettings(network: .init(bootstrap: []).ignoringCancellation)
        try settings.apply(given)
        warnOnFailure { () throws(ClientError) in _ = try ConsumerSettings(properties: given) }
        return settings
    }

    func admin(_ id: TaskID) throws(ClientError) -> AdminSettings {
        try admin(clientID: "connector-adminclient-\(id)")
    }

    func admin(clientID: String) throws(ClientError) -> AdminSettings {
        var settings = AdminSettings(network: NetworkSettings(bootstrap: []))
        try settings.apply(properties("admin", ["client.id": clientID]))
        return settings
    }

    /// The configs for clients of the cluster that the connector produces to, which may differ from
    /// the workers' cluster.
    var ofProducer: ClientConfigs {
        let own = worker.under("producer.").merging(connector.under("producer.override.")) { $1 }
        return ClientConfigs(worker: worker.merging(own) { $1 }, connector: [:], log: log)
    }

    /// Returns the properties of a client for the workers' internal topics: `own`, plus the
    /// worker's bootstrap servers, connection settings and security settings.
    func shared(_ own: [String: String]) -> [String: String] {
        properties(nil, own).merging(
            worker.filter { WorkerSettings.connectionKeys.contains($0.key) }
        ) {
            own, _ in own
        }
    }

    /// Returns the consumer group of a sink's tasks.
    func group(of connector: String) -> String {
        properties("consumer", [:])["group.id"] ?? "connect-\(connector)"
    }

    /// Returns the first invalid value among the connector's overrides for its main client.
    /// Security settings are not reported, since they depend on the files of the task's worker.
    func overrideErrors(_ kind: ConnectorKind) -> [(key: String, error: String)] {
        let prefix = kind == .source ? "producer.override." : "consumer.override."
        guard !connector.under(prefix).isEmpty else { return [] }
        let id = TaskID(connector["name"] ?? "", 0)
        do throws(ClientError) {
            if kind == .source { _ = try producer(id) } else { _ = try consumer(id) }
        } catch {
            if case .invalidSetting(let key, _, _) = error, connector[prefix + key] != nil,
                !Self.isSecurity(key)
            {
                return [(prefix + key, prefix + error.description)]
            }
        }
        return []
    }

    /// Logs an unknown client setting as a warning instead of failing the task, as Kafka's worker
    /// does.
    private func warnOnFailure(_ check: () throws(ClientError) -> Void) {
        do throws(ClientError) { try check() } catch {
            log.warning("ignoring a Kafka client setting: \(error)")
        }
    }

    private func properties(_ kind: String?, _ own: [String: String]) -> [String: String] {
        var properties = own
        properties["bootstrap.servers"] = worker["bootstrap.servers"]
        properties.merge(Self.security(of: worker)) { $1 }
        guard let kind else { return properties }
        properties.merge(worker.under("\(kind).")) { $1 }
        properties.merge(connector.under("\(kind).override.")) { $1 }
        return properties
    }

    /// Returns the worker's security settings that apply to all of its clients.
    static func security(of worker: [String: String]) -> [String: String] {
        worker["security.protocol"] == nil ? [:] : worker.filter { isSecurity($0.key) }
    }

    private static func isSecurity(_ name: String) -> Bool {
        name == "security.protocol" || name.hasPrefix("ssl.") || name.hasPrefix("sasl.")
    }
}
