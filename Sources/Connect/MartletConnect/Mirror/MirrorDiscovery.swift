import ConnectWorkerCore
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

    static func tasks(
        _ settings: MirrorSettings, atMost count: Int
    ) async throws -> [[String: String]] {
        guard settings.isEnabled else { return [] }
        // Check the regular expressions here too, because a config from the config topic is not
        // validated again.
        if let invalid = settings.patternErrors.first { throw RunFailure(invalid.error) }
        let log = Logger(label: "martlet.connect.mirror")
        let partitions = try await MirrorClients.with(settings, log) { source, target in
            try await MirrorTopics(settings: settings, source: source, target: target, log: log)
                .refresh()
        }
        return partitions.map { "\($0.topic)-\($0.partition)" }
            .roundRobinConfigs(atMost: count, key: MirrorSettings.CodingKeys.partitions.rawValue)
    }
}

extension MirrorCheckpoints {
    static func refreshInterval(_ settings: MirrorSettings) -> Duration? {
        settings.refreshesGroups && settings.refreshGroupsSeconds > 0
            ? .interval(seconds: settings.refreshGroupsSeconds) : nil
    }

    static func tasks(
        _ settings: MirrorSettings, atMost count: Int
    ) async throws -> [[String: String]] {
        guard settings.isEnabled, settings.emitsCheckpoints, settings.emitsSyncs else { return [] }
        // Check the regular expressions here too, because a config from the config topic is not
        // validated again.
        if let invalid = settings.patternErrors.first { throw RunFailure(invalid.error) }
        let log = Logger(label: "martlet.connect.mirror")
        let groups = try await MirrorClients.with(settings, log) { source, _ in
            try await source.listGroups().filter { $0.protocolType != "connect" }.map(\.id)
                .filter(settings.follows).sorted()
        }
        return groups.roundRobinConfigs(
            atMost: count, key: MirrorSettings.CodingKeys.taskGroups.rawValue)
    }
}

enum MirrorClients {
    /// Calls `body` with admin clients for both clusters, then closes them.
    static func with<Value: Sendable>(
        _ settings: MirrorSettings, _ log: Logger,
        _ body: (_ source: Admin, _ target: Admin) async throws -> Value
    ) async throws -> Value {
        let source = try settings.admin("source", log)
        let target = try settings.admin("target", log)
        let outcome = await result { try await body(source, target) }
        await source.close()
        await target.close()
        return try outcome.get()
    }
}

extension [String] {
    /// Distributes the elements round-robin over at most `count` task configs, under `key`.
    func roundRobinConfigs(atMost count: Int, key: String) -> [[String: String]] {
        let tasks = Swift.min(Swift.max(1, count), self.count)
        return (0..<tasks).map { task in
            let part = indices.filter { $0 % tasks == task }.map { self[$0] }
            return [key: part.joined(separator: ",")]
        }
    }
}
