import ClientCore
import ConnectCore
import ConnectWorkerCore
import KafkaWire
import MartletClient

/// Converts the records of a sink's write, passes them to the connector, and applies
/// `errors.tolerance` to those that fail. Its caller makes one call at a time.
actor SinkWriter<Sink: SinkConnector> {
    private typealias Item = (original: ConsumerRecord, record: SinkRecord)

    let sink: Sink
    private let task: TaskRun
    private let deadLetters: DeadLetterQueue?
    private var pipeline: RecordPipeline
    /// The partitions that the connector has opened.
    private var open: Set<TopicPartition> = []
    /// The records of the write in progress that are not converted yet, last first.
    private var unconverted: [Slice<ConsumerBatch.Records>] = []
    /// The converted records of the write in progress.
    private var items: [Item] = []

    init(_ sink: Sink, _ task: TaskRun, _ deadLetters: DeadLetterQueue?) {
        self.sink = sink
        self.task = task
        self.deadLetters = deadLetters
        pipeline = task.pipeline
    }

    /// Sets the records of the next write.
    func begin(_ slices: [Slice<ConsumerBatch.Records>]) {
        unconverted = slices.reversed()
        items = []
    }

    /// Attempts the write. After a `RetriableError`, the next call continues it, and converts no
    /// record twice.
    func write() async throws {
        try await convert()
        do {
            if !items.isEmpty { try await sink.write(items.map(\.record)) }
        } catch let error as RejectedRecords {
            for (index, reason) in error.reasons.sorted(by: { $0.key < $1.key })
            where items.indices.contains(index) {
                let failure = RecordFailure(
                    .write, Sink.className,
                    exception: "org.apache.kafka.connect.errors.ConnectException", reason)
                try await reject(items[index].original, failure)
            }
        }
        items = []
    }

    /// Removes the records of these partitions from the write in progress.
    func discard(_ partitions: Set<TopicPartition>) {
        unconverted.removeAll { $0.first.map { partitions.contains($0.place) } ?? true }
        items.removeAll { partitions.contains($0.original.place) }
    }

    /// Discards the records of partitions that the task no longer owns, and closes them.
    func close(_ partitions: [TopicPartition]) async {
        discard(Set(partitions))
        let closed = partitions.filter(open.contains)
        open.subtract(closed)
        if !closed.isEmpty { await sink.close(closed) }
    }

    private func convert() async throws {
        var pipeline = pipeline
        defer { self.pipeline = pipeline }
        while var rest = unconverted.popLast() {
            defer { if !rest.isEmpty { unconverted.append(rest) } }
            if let partition = rest.first?.place, !open.contains(partition) {
                task.usesTopic(partition.topic)
                try await sink.open([partition])
                open.insert(partition)
            }
            while let original = rest.first {
                if let record = try await convert(original, &pipeline) {
                    items.append((original, record))
                }
                rest = rest.dropFirst()
            }
        }
    }

    /// Converts and transforms a record. Returns nil if it is filtered out or skipped.
    private func convert(
        _ record: ConsumerRecord, _ pipeline: inout RecordPipeline
    ) async throws -> SinkRecord? {
        do {
            return try await task.attemptConversion(with: &pipeline) {
                pipeline throws(RecordFailure) in
                try pipeline.fromKafka(
                    KafkaRecord(record), partition: record.partition,
                    offset: record.offset.rawValue, timestampType: record.timestampType)
            }
        } catch let error as RecordFailure {
            try await reject(record, error)
            return nil
        }
    }

    /// Skips a failed record if errors are tolerated; otherwise fails the task.
    private func reject(_ record: ConsumerRecord, _ failure: RecordFailure) async throws {
        let place = "\(record.topic)-\(record.partition) at offset \(record.offset.rawValue)"
        try await deadLetters?.send(record, failure)
        guard task.errors.toleratesErrors else {
            throw RunFailure("cannot process the record from \(place): \(failure)")
        }
        task.skip(failure, "\(place), timestamp \(record.timestamp)")
    }
}

extension ConsumerRecord {
    fileprivate var place: TopicPartition { TopicPartition(topic: topic, partition: partition) }
}

extension KafkaRecord {
    fileprivate init(_ record: ConsumerRecord) {
        self.init(
            topic: record.topic, key: record.key, value: record.value, headers: record.headers,
            timestamp: record.timestamp < 0 ? nil : record.timestamp)
    }
}
