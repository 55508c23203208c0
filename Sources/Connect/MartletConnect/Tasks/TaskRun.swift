import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import KafkaWire
import Logging
import MartletClient

/// The configuration of one run of a task, and its callbacks to the worker.
struct TaskRun: Sendable {
    let id: TaskID
    /// The task config, with its variables resolved.
    let config: [String: String]
    let worker: WorkerSettings
    let clients: ClientConfigs
    let pipeline: RecordPipeline
    let errors: ErrorSettings
    let offsets: any OffsetStorage
    /// Nil for an at-least-once task.
    let takeover: TaskTakeover?
    let gate: PauseGate
    let schemas = SchemaLookups()
    let context: TaskContext
    /// The values to redact in messages.
    let secrets: Secrets
    /// Called once the task is ready to move records.
    let started: @Sendable () -> Void
    /// Called for each topic that the task has written to or read from.
    let usesTopic: @Sendable (String) -> Void
    /// Called when a source has no more records.
    let finished: @Sendable () -> Void
    /// Returns false once the worker has abandoned the task because it did not stop in time.
    let isCurrent: @Sendable () -> Bool

    var log: Logger { context.log }
    var retries: RetryStatus { context.retries }

    /// Counts a record that `errors.tolerance` skips, and logs why if `errors.log.enable` is set.
    func skip(_ failure: RecordFailure, _ location: @autoclosure () -> String) {
        context.countSkipped("\(failure.stage.rawValue), \(location())")
        guard errors.logsFailures else { return }
        let record = errors.logsRecords ? " (\(location()))" : ""
        log.error("task \(id) skipped a record\(secrets.hide("\(record): \(failure)"))")
    }
}

extension TaskRun {
    /// Creates the connector instance, retrying indefinitely on `RetriableError`.
    func connector<Kind: Connector>(_ type: Kind.Type) async throws -> Kind {
        let settings = try Kind.Settings(config: config)
        return try await retrying { try await Kind(settings, context) }
    }

    /// Repeats `attempt` with a backoff for as long as it throws `RetriableError`.
    nonisolated(nonsending) func retrying<Value>(
        _ attempt: nonisolated(nonsending) () async throws -> Value
    ) async throws -> Value {
        try await context.retrying(maxDelayMs: errors.maxDelay, attempt)
    }

    /// Runs `body`, and meanwhile shows in the task's status whether it is stalled.
    ///
    /// - Parameter stall: returns the reason for a stall, or nil. Called once a second.
    func watchingProgress(
        _ stall: @escaping @Sendable () -> String?, during body: () async throws -> Void
    ) async throws {
        let watch = Task {
            while true {
                try await Task.sleep(for: .seconds(1))
                context.reportStall(stall())
            }
        }
        defer { watch.cancel() }
        try await body()
    }
}

extension SourceRecord {
    /// The source partition and offset as JSON, for messages.
    var location: String {
        let json = { String(decoding: PlainJSON.bytes(.map($0)), as: UTF8.self) }
        return "from \(json(sourcePartition)) at \(json(sourceOffset))"
    }
}

extension ErrorSettings {
    /// Reads the settings from a validated config.
    init(_ config: [String: String]) {
        self.init()
        toleratesErrors = config["errors.tolerance"] == "all"
        maxDelay = config["errors.retry.delay.max.ms"].flatMap(Int64.init) ?? maxDelay
        logsFailures = config["errors.log.enable"]?.lowercased() == "true"
        logsRecords = config["errors.log.include.messages"]?.lowercased() == "true"
    }
}
