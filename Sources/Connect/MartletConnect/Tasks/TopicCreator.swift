import ConnectWorkerCore
import KafkaText
import MartletClient
import Synchronization

/// Creates the topics of a source before it writes to them, by the rules of `topic.creation.*`
/// (KIP-158), and again if they are deleted while the task runs.
final class TopicCreator: Sendable {
    private let rules: TopicRules
    private let admin: Admin
    private let known = Mutex(UTF8Set())
    private let watcher = Mutex<Task<Void, Never>?>(nil)

    /// How often the producer's cached metadata is checked for deleted topics.
    private static let checkInterval = Duration.seconds(1)

    /// Returns a task's producer. If the task has rules, the producer does not auto-create topics,
    /// because a deleted topic would return without its configs.
    static func producer(_ task: TaskRun, _ settings: ProducerSettings) throws -> Producer {
        var settings = settings
        if try rules(of: task) != nil { settings.network.createsTopics = false }
        return try Producer(settings, logger: task.log)
    }

    private static func rules(of task: TaskRun) throws -> TopicRules? {
        task.worker.createsTopics ? try TopicRules(task.config) : nil
    }

    /// Returns nil if topic creation is not configured. Brokers then auto-create topics, if
    /// enabled.
    init?(_ task: TaskRun, _ producer: Producer) throws {
        guard let rules = try Self.rules(of: task) else { return nil }
        self.rules = rules
        admin = try Admin(task.clients.admin(task.id), logger: task.log)
        // `send` cannot do this, because the records of a deleted topic wait in the producer.
        let loop = Task { [weak self] in
            while (try? await Task.sleep(for: Self.checkInterval)) != nil, let self {
                await self.recreate(producer.missingTopics, task)
            }
        }
        watcher.withLock { $0 = loop }
    }

    /// Creates the topic if it does not exist.
    func create(_ topic: String) async throws(ClientError) {
        guard !known.withLock({ $0.contains(topic) }) else { return }
        _ = try await createIfMissing(topic)
        known.withLock { _ = $0.insert(topic) }
    }

    /// Stops checking for deleted topics, and closes the connections.
    func close() async {
        watcher.withLock { $0?.cancel() }
        await admin.close()
    }

    /// Creates those of the topics that the source has used, and shows a failure in its status.
    private func recreate(_ missing: [String], _ task: TaskRun) async {
        var failure: String?
        for topic in missing where known.withLock({ $0.contains(topic) }) {
            do throws(ClientError) {
                guard try await createIfMissing(topic) else { continue }
                task.log.warning("task \(task.id) has created the deleted topic \(topic) again")
            } catch {
                failure = failure ?? ProduceFailure(topic, error, isTopicCreation: true).description
            }
        }
        if !Task.isCancelled { task.context.report(failure, of: "the creation of its topics") }
    }

    private func createIfMissing(_ topic: String) async throws(ClientError) -> Bool {
        let rule = rules.rule(for: topic)
        return try await admin.createTopicIfMissing(
            topic, partitions: rule.partitions, replicationFactor: rule.replicationFactor,
            configs: rule.configs)
    }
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
