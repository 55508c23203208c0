public import ConnectCore
import ConnectWorkerCore
import KafkaWire
import MartletClient

extension ConnectorTest {
    /// Reads from a source until all expected values have arrived, in any order. A kill drops the
    /// rest of the batch and any unstored offsets, then calls `stop` to release the task's
    /// resources.
    ///
    /// If the source declares exactly-once delivery, a kill also discards the records after its
    /// last stored offset, like an aborted transaction, and duplicates are not allowed.
    ///
    /// - Throws: `Failure` for missing values or disallowed duplicates, or the source's own error.
    public func read<Source: SourceConnector>(
        _ source: Source.Type, expecting expected: [ConnectValue]
    ) async throws -> Outcome {
        let isExact = Source.deliversExactlyOnce(try Source.Settings(config: config)) == true
        return try await inTime {
            var run = SourceRun<Source>(self, expected, isExact: isExact)
            do { while try await run.runOneTask() { run.kill() } } catch is CancellationError {
                // On timeout, report the missing values below, which is more informative.
            }
            let repeated = try repeats(of: expected, in: run.written, kills: run.kills)
            guard !isExact || repeated == 0 else {
                throw Failure(
                    description:
                        "the connector test with seed \(seed) received \(repeated) duplicate "
                        + "values from a source that declares exactly-once support"
                )
            }
            return Outcome(kills: run.kills, repeated: repeated)
        }
    }
}

/// Simulates Kafka and the worker for a source.
private struct SourceRun<Source: SourceConnector> {
    private let test: ConnectorTest
    private let expected: [ConnectValue]
    private let isExact: Bool
    private var random: SplitMix64
    private(set) var written: [ConnectValue] = []
    private(set) var kills = 0
    /// The number of occurrences still expected of each value.
    private var missing: [ConnectValue: Int] = [:]
    private var stored: [ConnectMap: ConnectMap] = [:]
    private var unstored: [ConnectMap: ConnectMap] = [:]
    /// The number of values that had been written when offsets were last stored.
    private var committed = 0

    init(_ test: ConnectorTest, _ expected: [ConnectValue], isExact: Bool) {
        self.test = test
        self.expected = expected
        self.isExact = isExact
        random = SplitMix64(seed: test.seed)
        count()
    }

    private mutating func count() {
        missing = Dictionary(expected.map { ($0, 1) }, uniquingKeysWith: +)
        for value in written { markReceived(value) }
    }

    private mutating func markReceived(_ value: ConnectValue) {
        missing[value] = missing[value].flatMap { $0 > 1 ? $0 - 1 : nil }
    }

    mutating func kill() {
        kills += 1
        unstored = [:]
        guard isExact else { return }
        written.removeLast(written.count - committed)
        count()
    }

    /// Runs one task. Returns whether it was killed before the source ended.
    mutating func runOneTask() async throws -> Bool {
        let task = try await test.start(Source.self)
        let result: Result<Bool, any Error>
        do { result = .success(try await read(task)) } catch { result = .failure(error) }
        await task.stop()
        return try result.get()
    }

    private mutating func read(_ task: Source) async throws -> Bool {
        while !missing.isEmpty {
            do {
                let offsets = SourceOffsets { [stored] in stored[$0.asStored] }
                for try await batch in try await task.batches(after: offsets) {
                    guard take(batch, task) else { return true }
                    if missing.isEmpty { break }
                }
                break
            } catch is RetriableError {
                store(task)
                try await Task.sleep(for: ConnectorTest.backoff)
            }
        }
        return false
    }

    /// Processes a batch. Returns `false` if the task is killed during it.
    private mutating func take(_ batch: [SourceRecord], _ task: Source) -> Bool {
        for record in batch {
            if kills < test.kills, ConnectorTest.isDrawn(test.kills, in: expected.count, &random) {
                return false
            }
            let place = RecordMetadata(
                topic: record.record.topic, partition: 0, offset: Offset(Int64(written.count)),
                timestamp: record.record.timestamp ?? 0)
            written.append(record.record.value.value)
            markReceived(record.record.value.value)
            unstored[record.sourcePartition.asStored] = record.sourceOffset.asStored
            task.delivered(record, at: place)
            // For an at-least-once source, also store offsets at random records. An exactly-once
            // source commits only at batch boundaries.
            if !isExact, ConnectorTest.isDrawn(2 * test.kills, in: expected.count, &random) {
                store(task)
            }
        }
        if kills < test.kills, ConnectorTest.isDrawn(test.kills, in: 2 * expected.count, &random) {
            return false
        }
        // Store the offsets after each batch, because a source may wait for its `stored` callback
        // before it yields more records.
        store(task)
        return true
    }

    private mutating func store(_ task: Source) {
        committed = written.count
        guard !unstored.isEmpty else { return }
        stored.merge(unstored) { $1 }
        task.stored(unstored.map { ($0, $1) })
        unstored = [:]
    }
}
