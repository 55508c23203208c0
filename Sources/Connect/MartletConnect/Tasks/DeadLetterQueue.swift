import ConnectWorkerCore
import MartletClient
import Synchronization

/// Writes a sink's failed records to a topic, with their original key, value, headers and
/// timestamp.
final class DeadLetterQueue: Sendable {
    private let task: TaskRun
    private let topic: String
    private let hasContext: Bool
    private let producer: Producer
    /// The first failed write. It is never cleared, so no later commit can pass the lost record.
    private let writeError = Mutex<ClientError?>(nil)

    /// Returns nil if no dead letter topic is configured.
    init?(_ task: TaskRun) throws {
        let topic = task.config["errors.deadletterqueue.topic.name"] ?? ""
        guard !topic.isEmpty else { return nil }
        self.task = task
        self.topic = topic
        let headers = task.config["errors.deadletterqueue.context.headers.enable"]
        hasContext = headers?.lowercased() == "true"
        producer = try Producer(task.clients.producer(task.id), logger: task.log)
    }

    /// Creates the topic if it does not exist.
    ///
    /// - Throws: `RetriableError` while the cluster is unavailable; otherwise `RunFailure`.
    func create() async throws {
        let key = "errors.deadletterqueue.topic.replication.factor"
        let replicationFactor = task.config[key].flatMap(Int16.init) ?? 3
        let admin = try Admin(task.clients.admin(task.id), logger: task.log)
        let outcome = await result {
            guard try await !admin.listTopics().contains(where: { $0.name == topic }) else {
                return
            }
            try await admin.createTopic(topic, partitions: 1, replicationFactor: replicationFactor)
        }
        await admin.close()
        guard case .failure(let error) = outcome,
            (error as? ClientError)?.kafkaError != .topicAlreadyExists
        else { return }
        if (error as? ClientError)?.isRetriable == true {
            throw RetriableError("cannot create the dead letter queue topic \(topic): \(error)")
        }
        throw RunFailure(
            "cannot create the dead letter queue topic \(topic) with \(key)=\(replicationFactor): "
                + "\(error)"
        )
    }

    /// Enqueues a record. `flush` waits for its acknowledgement.
    func send(_ record: ConsumerRecord, _ failure: RecordFailure) async throws {
        let context =
            hasContext
            ? DeadLetter.contextHeaders(
                topic: record.topic, partition: record.partition, offset: record.offset.rawValue,
                task: task.id, failure) : []
        let deadLetter = ProducerRecord(
            topic: topic, key: record.key, value: record.value, headers: record.headers + context,
            timestamp: record.timestamp < 0 ? nil : record.timestamp)
        do throws(ClientError) {
            try await producer.enqueue(deadLetter) { [self] result in
                if case .failure(let error) = result { fail(error) }
            }
        } catch { fail(error) }
        try checkWrites()
    }

    /// Waits until all sent records are acknowledged. Offsets may be committed only afterwards.
    ///
    /// - Throws: `RunFailure` if any write has failed since the task started.
    func flush() async throws {
        try await producer.flush()
        try checkWrites()
    }

    /// Shows in the status of a stalled task why the queue's records are not acknowledged.
    func reportObstacle(isStalled: Bool) {
        let obstacle = isStalled ? producer.obstacle : nil
        task.context.report(
            obstacle.map { "\($0). If the topic was deleted, create it or restart the task" },
            of: "the dead letter queue \(topic)")
    }

    private func fail(_ error: ClientError) { writeError.withLock { $0 = $0 ?? error } }

    private func checkWrites() throws(RunFailure) {
        guard let error = writeError.withLock({ $0 }) else { return }
        throw RunFailure(
            "cannot write to the dead letter queue \(topic): \(error). The record's offset was not "
                + "committed; fix the topic and restart the task")
    }

    func close() async {
        if case .failure(let error) = await result({ try await producer.close() }) {
            task.log.error(
                """
                task \(task.id) could not write some records to the dead letter queue \(topic): \
                \(error)
                """
            )
        }
    }
}
