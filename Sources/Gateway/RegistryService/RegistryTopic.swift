internal import Logging
internal import MartletClient

/// Creates the registry's topic if it does not exist.
struct RegistryTopic {
    private let settings: RegistrySettings
    private let log: Logger

    init(_ settings: RegistrySettings, _ log: Logger) {
        self.settings = settings
        self.log = log
    }

    /// - Returns: the cluster ID.
    /// - Throws: `ClientError` if the topic cannot be created.
    func create() async throws -> String {
        let admin = try Admin(AdminSettings(network: settings.network), logger: log)
        do {
            let cluster = try await admin.describeCluster()
            try await create(admin, brokers: cluster.nodes.count)
            await admin.close()
            return cluster.clusterID
        } catch {
            await admin.close()
            throw error
        }
    }

    private func create(_ admin: Admin, brokers: Int) async throws {
        if let topic = try await admin.listTopics().first(where: { $0.name == settings.topic }) {
            try await check(topic.name, admin)
            try await checkReplicas(admin, expected: min(brokers, settings.replicationFactor))
            return
        }
        do throws(ClientError) {
            try await admin.createTopic(
                settings.topic, partitions: 1,
                replicationFactor: Int16(
                    clamping: max(1, min(brokers, settings.replicationFactor))),
                configs: ["cleanup.policy": "compact"])
            log.info("Created the schema registry's topic \(settings.topic)")
        } catch {
            // Another registry may have created it first.
            guard error.kafkaError == .topicAlreadyExists else { throw error }
        }
    }

    /// Logs a warning if the topic was created while fewer brokers were running, or by a link
    /// with a lower replication factor.
    private func checkReplicas(_ admin: Admin, expected: Int) async throws {
        let name = settings.topic
        let partitions = try await admin.describeTopics([name])[name]?.get().partitions
        guard let count = partitions?.first?.replicas.count, count < expected else { return }
        log.warning(
            """
            Topic \(name) has replication factor \(count), so the loss of as many brokers loses \
            all schemas. Raise it to \(expected) with a partition reassignment
            """)
    }

    /// Logs an error unless the topic is compacted, since time-based retention would delete
    /// schemas.
    private func check(_ topic: String, _ admin: Admin) async throws {
        let resource = ConfigResource(.topic, topic)
        let found = try await admin.describeConfigs([resource])[resource]
        // Skip the check for a user who may only read schemas and could not fix the config.
        if case .failure(.broker(.topicAuthorizationFailed, _)) = found { return }
        let configs = try found?.get() ?? []
        let policy = configs.first { $0.name == "cleanup.policy" }?.value
        if policy != "compact" {
            let current = "cleanup.policy=\(policy ?? "")"
            log.error("Topic \(topic) has \(current), which deletes schemas. Set it to compact")
        }
    }
}
