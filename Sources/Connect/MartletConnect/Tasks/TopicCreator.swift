import ConnectWorkerCore
import KafkaText
import MartletClient
import Synchronization

/// Creates the topics of a source before it writes to them, by the rules of `topic.creation.*`
/// (KIP-158).
final class TopicCreator: Sendable {
    private let rules: TopicRules
    private let admin: Admin
    private let known = Mutex(UTF8Set())

    /// Returns nil if topic creation is not configured. Brokers then auto-create topics, if
    /// enabled.
    init?(_ task: TaskRun) throws {
        guard task.worker.createsTopics, let rules = try TopicRules(task.config) else { return nil }
        self.rules = rules
        admin = try Admin(task.clients.admin(task.id), logger: task.log)
    }

    /// Creates the topic if it does not exist.
    func create(_ topic: String) async throws(ClientError) {
        guard !known.withLock({ $0.contains(topic) }) else { return }
        let rule = rules.rule(for: topic)
        try await admin.createTopicIfMissing(
            topic, partitions: rule.partitions, replicationFactor: rule.replicationFactor,
            configs: rule.configs)
        known.withLock { _ = $0.insert(topic) }
    }

    func close() async { await admin.close() }
}

extension Admin {
    /// Creates a topic unless it exists, and returns whether this call has created it.
    ///
    /// An existing topic needs no Create ACL. For a missing one, the denial is thrown: if the ACL
    /// were granted later, the topic's first use would create it without these configs.
    @discardableResult
    package func createTopicIfMissing(
        _ name: String, partitions: Int32?, replicationFactor: Int16?,
        configs: [String: String] = [:]
    ) async throws(ClientError) -> Bool {
        do throws(ClientError) {
            try await createTopic(
                name, partitions: partitions, replicationFactor: replicationFactor, configs: configs
            )
            return true
        } catch {
            if error.kafkaError == .topicAlreadyExists { return false }
            guard error.isDenial, try await listTopics().contains(where: { $0.name == name })
            else { throw error }
            return false
        }
    }
}
