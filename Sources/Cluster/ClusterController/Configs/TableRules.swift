import KafkaConfig
import KafkaProtocol
import KafkaSecurity
import KafkaWire

extension SupportedFeatures {
    /// Registered by the brokers that write tables (ADR 68). Never finalized.
    package static let tableWriter = "martlet.table.writer"
}

/// The rules for a topic's `martlet.table.*` configs that depend on the cluster's state.
extension Controller {
    /// Checks a topic's table configs, unless they are those that it has already.
    func checkTable(_ configs: [String: String], ofTopic name: String) throws(DecisionFailure) {
        let own = Self.tableConfigs(configs)
        guard !own.isEmpty, own != Self.tableConfigs(image.configs[.topic(name)].texts) else {
            return
        }
        let table: TableSettings?
        do throws(ConfigError) { table = try TableSettings(topic: name, configs: own) } catch {
            throw .init(.invalidConfig, error.description)
        }
        guard let obstacle = obstacle(to: table, ofTopic: name) else { return }
        throw .init(.invalidConfig, "The table configs of topic \(name) are invalid: \(obstacle)")
    }

    private func obstacle(to table: TableSettings?, ofTopic name: String) -> String? {
        let isTable = image.configs.tableTopics.contains(name)
        // Links and tables came with the same version. Turning a table off is always possible.
        if table != nil || !isTable, let node = node(lacking: SupportedFeatures.links) {
            return "\(node) does not know them. Run this version of Martlet on every broker and "
                + "controller, or unregister that node."
        }
        guard let table else { return nil }
        if TopicName.isInternal(name) || name == TopicName.tables {
            return "an internal topic cannot be a table."
        }
        if image.brokers.maxVersion(of: SupportedFeatures.tableWriter) == nil {
            return "no broker has a warehouse. Set martlet.table.warehouse on a broker and "
                + "restart it."
        }
        let owner = image.configs.tableTopics.sorted().first { other in
            let configs = image.configs[.topic(other)].texts
            // An invalid config names no table, and its topic's status reports the error.
            return other != name
                && (try? TableSettings(topic: other, configs: configs))?.fullName == table.fullName
        }
        return owner.map {
            "topic \($0) already writes the table \(table.fullName). Set another "
                + "martlet.table.name."
        }
    }

    /// Requires READ on a topic to change its table configs, which copy its records elsewhere.
    func authorizeTable(
        changedKeys: [String], ofTopic name: String, _ allows: AccessCheck
    ) throws(DecisionFailure) {
        guard let key = changedKeys.first(where: { $0.hasPrefix(TableConfigs.prefix) }),
            !allows(.read, .topic, name, true)
        else { return }
        throw .init(
            .topicAuthorizationFailed, "Changing \(key) requires the READ permission on the topic.")
    }

    fileprivate static func tableConfigs(_ configs: [String: String]) -> [String: String] {
        configs.filter { $0.key.hasPrefix(TableConfigs.prefix) }
    }
}

/// A topic whose table a broker writes.
package struct TableAssignment: Sendable, Equatable {
    package let topic: String
    package let topicID: KafkaUUID
    package let partitionCount: Int
    /// The topic's own `martlet.table.*` configs.
    package let configs: [String: String]
}

extension MetadataImage {
    /// Returns the tables that a broker writes, in order of topic name.
    ///
    /// Each belongs to the unfenced writer with the highest hash of its ID and the topic's name, so
    /// a broker that joins or leaves moves only its own tables.
    package func tables(ofBroker id: Int32) -> [TableAssignment] {
        let writers = brokers.values.filter {
            !$0.isFenced && $0.features[SupportedFeatures.tableWriter] != nil
        }.map(\.id)
        return configs.tableTopics.sorted().compactMap { name in
            guard let topic = topics[name] else { return nil }
            let seed = name.utf8.reduce(UInt64(0)) { Self.mix($0 ^ UInt64($1)) }
            func rank(_ broker: Int32) -> UInt64 {
                Self.mix(seed ^ UInt64(truncatingIfNeeded: broker))
            }
            guard writers.max(by: { rank($0) < rank($1) }) == id else { return nil }
            return TableAssignment(
                topic: name, topicID: topic.id, partitionCount: topic.partitions.count,
                configs: Controller.tableConfigs(configs[.topic(name)].texts))
        }
    }

    private static func mix(_ value: UInt64) -> UInt64 {
        var mixer = SplitMix64(seed: value)
        return mixer.next()
    }
}
