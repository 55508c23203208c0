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
        return nameConflict(of: table, ofTopic: name).map {
            $0 + " Set another martlet.table.name."
        }
    }

    /// Returns why a table's name could be confused with that of another topic's table.
    private func nameConflict(of table: TableSettings, ofTopic name: String) -> String? {
        func stored(_ topic: String) -> TableSettings? {
            // An invalid config names no table, and its topic's status reports the error.
            try? TableSettings(topic: topic, configs: image.configs[.topic(topic)].texts)
        }
        // Earlier releases accepted names that differ only by case.
        let isNew = stored(name)?.fullName != table.fullName
        for topic in image.configs.tableTopics.sorted() where topic != name {
            guard let other = stored(topic) else { continue }
            if other.fullName == table.fullName {
                return "topic \(topic) already writes the table \(table.fullName)."
            }
            guard isNew, table.differsOnlyByCase(from: other) else { continue }
            return "the table \(table.fullName) or its namespace differs only by case from "
                + "\(other.fullName) of topic \(topic), so query engines would confuse them."
        }
        return nil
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

extension TableSettings {
    /// Returns whether the first part in which two tables' names differ, or those of their error
    /// tables, differs only by case.
    fileprivate func differsOnlyByCase(from other: TableSettings) -> Bool {
        namespaces.contains { own in
            other.namespaces.contains { theirs in
                let parts = own == theirs ? zip([name], [other.name]) : zip(own, theirs)
                return parts.first { $0 != $1 }.map { $0.lowercased() == $1.lowercased() } ?? false
            }
        }
    }

    /// The namespaces of the table and of its error table.
    private var namespaces: [[String]] {
        [namespace, namespace.dropLast() + namespace.suffix(1).map { $0 + Self.errorSuffix }]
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
