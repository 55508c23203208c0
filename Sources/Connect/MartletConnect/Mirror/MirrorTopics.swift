import ConnectWorkerCore
import KafkaWire
import Logging
import MartletClient

/// Keeps the partition counts, configs and ACLs of remote topics in sync with their source topics.
struct MirrorTopics {
    let settings: MirrorSettings
    let source: Admin
    let target: Admin
    let log: Logger

    private var policy: ReplicationPolicy { settings.replicationPolicy }

    private func mirror(_ topic: String) -> String {
        policy.remoteTopic(topic, of: settings.source)
    }

    /// Updates the remote topics, and returns the sorted partitions to replicate.
    func refresh() async throws -> [TopicPartition] {
        let names = try await source.listTopics().map(\.name).filter(settings.mirrors)
        guard !names.isEmpty else { return [] }
        let found = try await source.describeTopics(names)
        var counts: [String: Int32] = [:]
        for name in names {
            // Skip topics that were deleted in the meantime.
            if case .success(let topic)? = found[name] {
                counts[name] = Int32(topic.partitions.count)
            }
        }
        let configs = try await configs(of: counts.keys.sorted())
        let known = try await target.listTopics().map(\.name)
        let new = counts.keys.filter { !known.contains(mirror($0)) }.sorted()
        try await create(new, counts, configs)
        try await grow(counts.filter { !new.contains($0.key) })
        if settings.syncsConfigs { try await syncConfigs(configs.filter { !new.contains($0.key) }) }
        if settings.syncsACLs { try await syncACLs(Set(counts.keys)) }
        return counts.sorted { $0.key < $1.key }.flatMap { topic, count in
            (0..<count).map { TopicPartition(topic: topic, partition: $0) }
        }
    }

    /// Returns each topic's explicitly set configs, except sensitive and excluded ones.
    private func configs(of topics: [String]) async throws -> [String: [String: String]] {
        let replies = try await source.describeConfigs(topics.map { .topic($0) })
        var configs: [String: [String: String]] = [:]
        for topic in topics {
            let entries = try replies[.topic(topic)]?.get() ?? []
            configs[topic] = [:]
            for entry in entries where entry.source == .topic && !entry.isSensitive {
                guard settings.copies(config: entry.name) else { continue }
                configs[topic]?[entry.name] = entry.value
            }
        }
        return configs
    }

    private func create(
        _ topics: [String], _ counts: [String: Int32], _ configs: [String: [String: String]]
    ) async throws {
        guard !topics.isEmpty else { return }
        let replicationFactor = Int16(clamping: settings.replicationFactor)
        let replies = try await target.createTopics(
            topics.map { topic in
                NewTopic(
                    mirror(topic), partitions: counts[topic],
                    replicationFactor: replicationFactor == -1 ? nil : replicationFactor,
                    configs: configs[topic] ?? [:])
            })
        for (topic, reply) in replies.sorted(by: { $0.key < $1.key }) {
            if case .failure(let error) = reply, error.kafkaError != .topicAlreadyExists {
                throw RunFailure(
                    "cannot create topic \(topic) in cluster \(settings.target) with "
                        + "replication.factor=\(settings.replicationFactor): \(error)"
                )
            }
        }
        log.info("mirroring \(topics.count) new topics: \(topics.joined(separator: ", "))")
    }

    private func grow(_ counts: [String: Int32]) async throws {
        guard !counts.isEmpty else { return }
        let found = try await target.describeTopics(counts.keys.map(mirror))
        var missing: [String: Int32] = [:]
        for (topic, count) in counts {
            guard case .success(let old)? = found[mirror(topic)] else { continue }
            if old.partitions.count < Int(count) { missing[mirror(topic)] = count }
        }
        guard !missing.isEmpty else { return }
        for reply in try await target.createPartitions(missing).values { try reply.get() }
    }

    private func syncConfigs(_ configs: [String: [String: String]]) async throws {
        guard !configs.isEmpty else { return }
        let resources = configs.keys.map { ConfigResource.topic(mirror($0)) }
        let old = try await target.describeConfigs(resources)
        var changes: [ConfigResource: [String: MartletClient.ConfigChange]] = [:]
        for (topic, wanted) in configs {
            let resource = ConfigResource.topic(mirror(topic))
            var own: [String: MartletClient.ConfigChange] = [:]
            let set = try (old[resource]?.get() ?? []).filter { $0.source == .topic }
            for entry in set where wanted[entry.name] == nil {
                guard settings.copies(config: entry.name) else { continue }
                own[entry.name] = .delete
            }
            for (name, value) in wanted
            where set.first(where: { $0.name == name })?.value != value {
                own[name] = .set(value)
            }
            if !own.isEmpty { changes[resource] = own }
        }
        guard !changes.isEmpty else { return }
        for reply in try await target.alterConfigs(changes).values { try reply.get() }
    }

    /// Copies the ACLs of source topics to their remote topics. Only MirrorMaker writes to those,
    /// so ALLOW WRITE is skipped and ALLOW ALL becomes ALLOW READ.
    private func syncACLs(_ topics: Set<String>) async throws {
        let rules: [AccessRule]
        do throws(ClientError) {
            rules = try await source.describeACLs(AccessRule(.topic, pattern: .literal))
        } catch {
            guard error.kafkaError != .securityDisabled else { return }
            throw error
        }
        let own = rules.compactMap { rule -> AccessRule? in
            guard let name = rule.name, topics.contains(name) else { return nil }
            guard rule.permission != .allow || rule.operation != .write else { return nil }
            var rule = rule
            rule.name = mirror(name)
            if rule.permission == .allow, rule.operation == .all { rule.operation = .read }
            return rule
        }
        guard !own.isEmpty else { return }
        for reply in try await target.createACLs(own) {
            if case .failure(let error) = reply {
                log.warning("cannot create an ACL in cluster \(settings.target): \(error)")
            }
        }
    }
}
