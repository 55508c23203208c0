import ConnectWorkerCore
import MartletClient

/// Enqueues a source's records in the producer, retrying on retriable errors.
struct RecordWriter: Sendable {
    /// The approximate size in bytes of the source records that a task keeps until Kafka has them.
    /// `buffer.memory` alone does not bound them, since it counts converted and compressed bytes.
    static let maxPendingBytes = 16 << 20

    private let task: TaskRun
    private let producer: Producer
    private let topics: TopicCreator?

    init(_ task: TaskRun, _ producer: Producer) throws {
        self.task = task
        self.producer = producer
        topics = try TopicCreator(task, producer)
    }

    /// - Parameters:
    ///   - isLost: whether the record's transaction has failed, so that no attempt can succeed.
    ///   - whenDone: called on an event loop when the send succeeds or finally fails.
    /// - Throws: a failure that a retry would not fix.
    func send(
        _ record: KafkaRecord, isLost: () -> Bool = { false },
        whenDone: @escaping @Sendable (Result<RecordMetadata, ClientError>) -> Void
    ) async throws(ProduceFailure) {
        let outgoing = ProducerRecord(
            topic: record.topic, partition: record.partition, key: record.key,
            value: record.value, headers: record.headers, timestamp: record.timestamp)
        while true {
            var hasTopic = false
            do throws(ClientError) {
                try await topics?.create(record.topic)
                hasTopic = true
                try await producer.enqueue(outgoing, whenDone: whenDone)
                return
            } catch {
                guard error.isRetriable, !Task.isCancelled, !isLost() else {
                    throw ProduceFailure(record.topic, error, isTopicCreation: !hasTopic)
                }
                task.log.warning(
                    "task \(task.id) cannot write to topic \(record.topic), retrying: \(error)",
                    metadata: ["event": "task-retrying"])
                task.retries.show(
                    "cannot write to topic \(record.topic): \(error)", retryingIn: .zero)
            }
        }
    }

    func close() async { await topics?.close() }
}

extension Producer {
    /// Waits at most `limit` for the records in flight, then fails the rest and closes.
    func abandon(afterFlushingFor limit: Duration) async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { _ = await result { try await self.flush() } }
            group.addTask { _ = await result { try await Task.sleep(for: limit) } }
            _ = await group.next()
            group.cancelAll()
            // Fail the remaining sends, or the flush could wait forever.
            await self.abandon()
        }
    }
}
