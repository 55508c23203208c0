import KafkaConfig
import MartletClient
import NodeStatus

extension Admin {
    /// Returns the tables of `topics`, or of all topics, in order of topic name. It requires
    /// DESCRIBE on the group of the tables, and omits the topics without DESCRIBE_CONFIGS.
    package func tables(of topics: [String]? = nil) async throws(ClientError) -> [TableOverview] {
        let results = try await describeTopics(topics)
        let configs = try await tableConfigs(of: Array(results.keys))
        guard !configs.isEmpty else { return [] }
        // A table whose topic cannot be described is listed with an unknown lag.
        let described = results.compactMapValues { try? $0.get() }
        // Offsets before ends, so that no table appears to be ahead of its topic.
        let offsets = try await listGroupOffsets(TableStatus.group)
        let led = described.filter { configs[$0.key] != nil }.byPartition
            .filter { $0.value.leader != nil }
        let ends = try await listOffsets(led.mapValues { _ in .latest }, isolation: .readCommitted)
        return configs.sorted { $0.key < $1.key }.map { topic, configs in
            let ids = (described[topic]?.partitions ?? []).map {
                TopicPartition(topic: topic, partition: $0.partition)
            }
            // The writer reports an invalid config, under the topic's name.
            let settings = try? TableSettings(topic: topic, configs: configs)
            var table = TableOverview(
                topic: topic, table: settings?.fullName ?? topic,
                mode: settings?.mode.rawValue ?? "",
                status: offsets[TopicPartition(topic: topic, partition: 0)]
                    .flatMap { .init(json: $0.metadata) },
                now: Clocks.wall)
            table.partitions = ids.map { [isReported = table.status != nil] in
                .init(
                    offset: isReported ? offsets[$0]?.offset.rawValue : nil,
                    endOffset: (try? ends[$0]?.get())?.offset?.rawValue)
            }
            return table
        }
    }

    /// Returns the mode and the name of those topics that are tables, as configs by topic.
    private func tableConfigs(
        of topics: [String]
    ) async throws(ClientError) -> [String: [String: String]] {
        let mode = ConfigKey.martletTableMode.name
        let name = ConfigKey.martletTableName.name
        let omitted: [KafkaError?] = [.unknownTopicOrPartition, .topicAuthorizationFailed]
        var found: [String: [String: String]] = [:]
        for batch in topics.map(ConfigResource.topic).batches(of: BulkLimits.topics) {
            for (resource, result) in try await describeConfigs(batch, names: [mode, name]) {
                if case .failure(let error) = result, omitted.contains(error.kafkaError) {
                    continue
                }
                let values: [String: String] = try result.get().reduce(into: [:]) {
                    $0[$1.name] = $1.value
                }
                if values[mode]?.trimmed ?? "none" != "none" { found[resource.name] = values }
            }
        }
        return found
    }
}
