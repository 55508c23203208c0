import ConnectWorkerCore
import KafkaConfig
import KafkaWire
import Logging
import MartletClient

extension MirrorSource {
    static func refreshInterval(_ settings: MirrorSettings) -> Duration? {
        var seconds: [Int] = []
        if settings.refreshesTopics { seconds.append(settings.refreshTopicsSeconds) }
        if settings.syncsConfigs { seconds.append(settings.syncConfigsSeconds) }
        if settings.syncsACLs { seconds.append(settings.syncACLsSeconds) }
        return seconds.filter { $0 > 0 }.min().map { .interval(seconds: $0) }
    }

    /// - Throws: `IncompleteTasks` if some topics or jobs failed, `RetriableError` if a cluster's
    ///   topics cannot be listed.
    static func tasks(
        _ settings: MirrorSettings, atMost count: Int
    ) async throws -> [[String: String]] {
        guard settings.isEnabled else { return [] }
        let current = try assigned(.partitions, settings).compactMap(TopicPartition.init(text:))
        let found = try await MirrorClients.with(settings) { clients in
            var topics = MirrorTopics(settings, clients, current: current)
            return (partitions: try await topics.refresh(), errors: topics.errors)
        }
        return try found.partitions.map { "\($0.topic)-\($0.partition)" }
            .roundRobinConfigs(atMost: count, key: .partitions, errors: found.errors)
    }
}

extension MirrorCheckpoints {
    static func refreshInterval(_ settings: MirrorSettings) -> Duration? {
        settings.refreshesGroups && settings.refreshGroupsSeconds > 0
            ? .interval(seconds: settings.refreshGroupsSeconds) : nil
    }

    /// - Throws: `IncompleteTasks` if some groups or coordinators failed, `RetriableError` if the
    ///   source cluster is unreachable.
    static func tasks(
        _ settings: MirrorSettings, atMost count: Int
    ) async throws -> [[String: String]] {
        guard settings.isEnabled, settings.emitsCheckpoints, settings.emitsSyncs else { return [] }
        let current = try assigned(.taskGroups, settings)
        let source = try settings.admin("source", MirrorClients.log)
        let outcome = await result {
            var groups = MirrorGroups(settings, source, current: current)
            return (groups: try await groups.refresh(), errors: groups.errors)
        }
        await source.close()
        let found = try outcome.get()
        return try found.groups.roundRobinConfigs(
            atMost: count, key: .taskGroups, errors: found.errors)
    }
}

/// Returns the partitions or groups of the connector's current tasks.
///
/// - Throws: `RunFailure` for an invalid regular expression, which would deselect them all. A
///   config from the config topic is not validated again.
private func assigned(
    _ key: MirrorSettings.CodingKeys, _ settings: MirrorSettings
) throws(RunFailure) -> [String] {
    if let invalid = settings.patternErrors.first { throw RunFailure(invalid.error) }
    return (WorkerView.current?.tasks ?? []).flatMap { $0[key.rawValue]?.commaSeparated ?? [] }
}

/// The admin clients of one discovery of topics.
struct MirrorClients: Sendable {
    /// The logger of discoveries.
    static let log = Logger(label: "martlet.connect.mirror")

    let source: Admin
    let target: Admin
    /// Connects as the tasks' producers do. The worker configures those, so they may have another
    /// principal than `target`, or by mistake another cluster.
    let output: Admin

    /// Calls `body` with the clients, then closes them.
    static func with<Value: Sendable>(
        _ settings: MirrorSettings, _ body: (MirrorClients) async throws -> Value
    ) async throws -> Value {
        var properties = settings.client("target", "admin")
        if let worker = WorkerView.current?.properties {
            let own = properties.filter { $0.key == "client.id" || $0.key.hasSuffix(".timeout.ms") }
            properties = ClientConfigs(worker: worker, connector: settings.config, log: log)
                .ofProducer.shared(own)
        }
        var output = AdminSettings(network: NetworkSettings(bootstrap: []))
        try output.apply(properties)
        let clients = MirrorClients(
            source: try settings.admin("source", log), target: try settings.admin("target", log),
            output: try Admin(output, logger: log))
        let outcome = await result { try await body(clients) }
        for admin in [clients.source, clients.target, clients.output] { await admin.close() }
        return try outcome.get()
    }
}

/// Returns the result of a request without which a discovery cannot continue.
///
/// - Parameter action: what the request does, such as `list the topics of cluster east`.
/// - Throws: `RetriableError` for any error, because credentials and ACLs can be corrected too.
func required<Value>(
    _ action: String, _ request: () async throws(ClientError) -> Value
) async throws(RetriableError) -> Value {
    do { return try await request() } catch { throw RetriableError("cannot \(action): \(error)") }
}

extension ClientError {
    /// Returns the remedy for this error of a topic's creation, if one is known.
    ///
    /// - Parameter key: the key that sets the replication factor.
    func creationRemedy(_ key: MirrorSettings.CodingKeys) -> String? {
        if isDenial { return "Allow Create on it, or create it" }
        return kafkaError == .invalidReplicationFactor
            ? "Set \(key.rawValue) to at most the number of brokers" : nil
    }
}

extension [String] {
    /// The patterns that are plain names, and match none of `listed`. A cluster omits from its
    /// listings what the principal may not describe.
    func names(missingFrom listed: [String]) -> [String] {
        let known = Set(listed)
        return filter { pattern in
            !pattern.isEmpty && !known.contains(pattern)
                && pattern.allSatisfy {
                    $0.isASCII && ($0.isLetter || $0.isNumber) || "._-".contains($0)
                }
                && !listed.contains { $0.count == pattern.count && $0.matchesAny([pattern]) }
        }
    }

    /// Distributes the elements round-robin over at most `count` task configs, under `key`.
    ///
    /// - Throws: `IncompleteTasks` with the configs, if there are errors.
    fileprivate func roundRobinConfigs(
        atMost count: Int, key: MirrorSettings.CodingKeys, errors: [String]
    ) throws(IncompleteTasks) -> [[String: String]] {
        let tasks = Swift.min(Swift.max(1, count), self.count)
        let configs = (0..<tasks).map { task in
            let part = indices.filter { $0 % tasks == task }.map { self[$0] }
            return [key.rawValue: part.joined(separator: ",")]
        }
        guard errors.isEmpty else { throw IncompleteTasks(configs, errors: errors) }
        return configs
    }
}
