import ClientCore
import KafkaWire

/// The queue of one partition's unprocessed records.
final class PartitionQueue {
    let partition: TopicPartition
    private let source: SourceInput
    private let context: TaskContext
    private var batches: [ConsumerBatch] = []
    private var firstBatch = 0
    /// The index of the next record in the first batch.
    private var nextRecord = 0
    /// The event time of the next record, which is already deserialized; `nil` if no record is
    /// ready.
    private(set) var headTime: Int64?
    /// The reason why the next record cannot be deserialized yet.
    private(set) var obstacle: FormatPending?
    /// The number of queued records.
    private(set) var count = 0
    /// The largest event time processed.
    private(set) var time = Int64.min
    /// Whether the current `StreamTask.process` call found that no record remains to be fetched.
    var isKnownComplete = false
    private var isSending = false
    private var nextOffset: Offset?
    private var leaderEpoch = LeaderEpoch.none
    /// Where processing resumes after a restart; `nil` if nothing was committed or processed.
    var position: CommittedOffset? {
        nextOffset.map { CommittedOffset($0, leaderEpoch: leaderEpoch) }
    }
    /// The delivery that set `position`.
    var origin: ConsumedInput?

    init(_ partition: TopicPartition, _ source: SourceInput, _ context: TaskContext) {
        self.partition = partition
        self.source = source
        self.context = context
    }

    func add(_ batch: ConsumerBatch) throws {
        batches.removeFirst(firstBatch)
        firstBatch = 0
        batches.append(batch)
        count += batch.records.count
        if headTime == nil { try loadNext() }
    }

    /// Sends the next record through the steps.
    func process() throws {
        guard let headTime else { return }
        time = max(time, headTime)
        context.streamTime = max(context.streamTime, headTime)
        isSending = true
        defer { isSending = false }
        try source.send()
        try loadNext()
    }

    /// Retries deserializing the next record if it is pending.
    func retry() throws { if obstacle != nil { try loadNext() } }

    /// The record that is passing through the steps.
    var currentRecord: ConsumerRecord? {
        isSending ? batches[firstBatch].records[nextRecord - 1] : nil
    }

    /// Resumes at the committed offset and partition time. The position is known from then on, so
    /// the task can commit new offset metadata without processing a record.
    func resume(at committed: CommittedOffset, time: Int64) {
        self.time = time
        if nextOffset == nil {
            nextOffset = committed.offset
            leaderEpoch = committed.leaderEpoch
        }
    }

    /// Deserializes the next record. One that is unreadable or has a negative timestamp is skipped
    /// or stops the task, as the fault rule decides.
    private func loadNext() throws {
        headTime = nil
        if obstacle != nil { obstacle = nil }
        while firstBatch < batches.count {
            if nextRecord == 0 {
                leaderEpoch = batches[firstBatch].leaderEpoch
                origin = ConsumedInput(after: batches[firstBatch])
            }
            guard nextRecord < batches[firstBatch].records.count else {
                nextOffset = batches[firstBatch].nextOffset
                firstBatch += 1
                nextRecord = 0
                continue
            }
            let record = batches[firstBatch].records[nextRecord]
            nextOffset = record.offset
            nextRecord += 1
            count -= 1
            do {
                let time = try source.load(record)
                guard time >= 0 else {
                    try skipRecord(
                        record, .negativeTime, FormatError("the record's timestamp is \(time)"))
                    continue
                }
                headTime = time
                return
            } catch let error as FormatPending {
                nextRecord -= 1
                count += 1
                obstacle = error
                return
            } catch { try skipRecord(record, .unreadable, error) }
        }
    }

    /// Applies the fault rule to a record that cannot be loaded.
    private func skipRecord(
        _ record: ConsumerRecord, _ cause: SkipCause, _ error: any Error
    ) throws {
        try context.handle(error, cause, in: partition, at: record.offset, record)
    }
}
