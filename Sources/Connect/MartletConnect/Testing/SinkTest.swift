public import ConnectCore
import KafkaWire

extension ConnectorTest {
    /// Writes records to a sink as a single partition, in batches of random size. After a kill,
    /// delivery resumes from the last commit. A killed task is not stopped until the test ends, so
    /// its unflushed records stay lost.
    ///
    /// - Parameter found: returns the values in the external system. It is called after each kill
    ///   and at the end, and must include all committed values.
    /// - Throws: `Failure` if a committed value is missing, or the sink's own error.
    public func write<Sink: SinkConnector>(
        _ records: [ConnectRecord], to sink: Sink.Type,
        found: @escaping @Sendable () async throws -> [ConnectValue]
    ) async throws -> Outcome {
        try await inTime {
            var run = SinkRun<Sink>(test: self, records: records, random: SplitMix64(seed: seed))
            let result: Result<Outcome, any Error>
            do { result = .success(try await run.runToCompletion(found)) } catch {
                result = .failure(error)
            }
            for task in run.tasks { await task.stop() }
            return try result.get()
        }
    }
}

/// Simulates the worker for a sink.
private struct SinkRun<Sink: SinkConnector> {
    let test: ConnectorTest
    let records: [ConnectRecord]
    var random: SplitMix64
    var tasks: [Sink] = []
    var committed = 0

    private var partition: TopicPartition {
        TopicPartition(topic: records.first?.topic ?? "", partition: 0)
    }

    mutating func runToCompletion(
        _ found: () async throws -> [ConnectValue]
    ) async throws -> ConnectorTest.Outcome {
        while true {
            let isKilled = try await runOneTask()
            let kills = tasks.count - (isKilled ? 0 : 1)
            let expected = records.prefix(committed).map(\.value.value)
            let repeated = try test.repeats(of: expected, in: try await found(), kills: kills)
            guard !isKilled else { continue }
            return .init(kills: kills, repeated: repeated, uncommitted: records.count - committed)
        }
    }

    /// Runs one task. Returns whether it was killed before it finished.
    private mutating func runOneTask() async throws -> Bool {
        let task = try await test.start(Sink.self)
        tasks.append(task)
        try await test.retrying { [partition] in try await task.open([partition]) }
        let largest = max(1, records.count / max(1, 2 * test.kills))
        var next = committed
        while next < records.count {
            let end = min(records.count, next + Int.random(in: 1...largest, using: &random))
            let batch = (next..<end).map {
                SinkRecord(records[$0], partition: 0, offset: Int64($0), timestampType: .createTime)
            }
            try await test.retrying { try await task.write(batch) }
            next = end
            if next == records.count || Bool.random(using: &random) {
                guard try await commit(upTo: next, task) else {
                    next = committed
                    continue
                }
            }
            let isDue = ConnectorTest.isDrawn(test.kills * batch.count, in: records.count, &random)
            if isDue, tasks.count <= test.kills { return true }
        }
        return false
    }

    /// Flushes and commits. Returns `false` after a retriable flush error, when a worker would
    /// redeliver the records.
    private mutating func commit(upTo end: Int, _ task: Sink) async throws -> Bool {
        do { try await task.flush() } catch is RetriableError {
            try await Task.sleep(for: ConnectorTest.backoff)
            return false
        }
        let offset = try await task.committable([partition: Int64(end)])[partition]
        committed = max(committed, min(end, Int(offset ?? 0)))
        return true
    }
}
