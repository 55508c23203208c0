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
        do throws(ClientError) {
            try await admin.createTopic(
                topic, partitions: rule.partitions, replicationFactor: rule.replicationFactor,
                configs: rule.configs)
        } catch {
            switch error.kafkaError {
            case .topicAlreadyExists: break
            case .topicAuthorizationFailed, .clusterAuthorizationFailed:
                // Tolerate a denied CreateTopics request if the topic already exists, since writing
                // to it needs no Create ACL.
                guard try await admin.listTopics().contains(where: { $0.name == topic }) else {
                    throw error
                }
            default: throw error
            }
        }
        known.withLock { _ = $0.insert(topic) }
    }

    func close() async { await admin.close() }
}
