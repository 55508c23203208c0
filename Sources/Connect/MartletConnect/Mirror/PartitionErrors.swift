import ConnectWorkerCore
import KafkaText
import KafkaWire

/// The errors of the partitions that a mirror's task cannot copy. Each has its own backoff, and the
/// task's status shows the first one of each topic.
struct PartitionErrors {
    private struct Failure {
        var message = ""
        var delays = Backoff.mirror
        var retryAt = ContinuousClock.now
    }

    private var failures: [TopicPartition: Failure] = [:]
    private var reportedTopics: Set<String> = []

    /// The partitions that have an error.
    var partitions: [TopicPartition] { Array(failures.keys) }

    /// Returns whether a partition has no error, or its backoff has ended.
    func mayRetry(_ partition: TopicPartition) -> Bool {
        failures[partition].map { $0.retryAt <= .now } ?? true
    }

    /// Records a failed attempt.
    mutating func add(_ message: String, of partition: TopicPartition) {
        var failure = failures[partition] ?? Failure()
        failure.message = message
        failure.retryAt = .now + .milliseconds(failure.delays.next())
        failures[partition] = failure
    }

    /// Records that a partition works again.
    mutating func remove(_ partition: TopicPartition) { failures[partition] = nil }

    /// Updates the task's status.
    mutating func report(to task: TaskContext) {
        var topics: Set<String> = []
        for (partition, failure) in failures.sorted(by: { $0.key < $1.key })
        where topics.insert(partition.topic).inserted {
            task.reportError(failure.message, of: "topic \(partition.topic)")
        }
        for topic in reportedTopics.subtracting(topics) {
            task.reportRecovery(of: "topic \(topic)")
        }
        reportedTopics = topics
    }
}

extension Backoff {
    /// The delays in milliseconds between a mirror's attempts to use one topic.
    static var mirror: Backoff { .connect(longest: 10_000) }
}

extension TaskContext {
    /// Runs one attempt of a job, and shows or removes its error in the task's status. Returns nil
    /// if it has failed.
    ///
    /// - Parameter action: what the job does, such as `read topic orders`.
    @discardableResult
    nonisolated(nonsending) func attempt<Value>(
        to action: String, of subject: String,
        _ body: nonisolated(nonsending) () async throws -> Value
    ) async -> Value? {
        do {
            let value = try await body()
            reportRecovery(of: subject)
            return value
        } catch {
            if !Task.isCancelled { reportError("cannot \(action): \(error)", of: subject) }
            return nil
        }
    }
}
