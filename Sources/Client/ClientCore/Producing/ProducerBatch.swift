import KafkaRecords
import KafkaWire

/// A batch of records for one partition.
///
/// It is open while records are appended, sealed once it has been encoded, and done once its
/// records have succeeded or failed, which happens exactly once. Its sequence never changes after
/// it has been sent, unless the whole partition restarts in a new epoch.
///
/// Once it accepts no more records, it may be encoded without the producer's lock, because other
/// threads touch neither the builder nor the bytes.
final class ProducerBatch: ClientWork {
    /// A number that increases across all of the producer's batches.
    let number: UInt64
    let created: ClientInstant
    /// The bytes that the batch counts against `buffer.memory`.
    var reserved = 0
    private(set) var count: Int32 = 0
    /// The callbacks of its records, in order.
    private(set) var waiters: [RecordWaiter] = []
    /// The tasks that have appended records without a callback. A task can appear more than once.
    var senders: [SenderID] = []
    private var builder: RecordBatchBuilder?
    private(set) var bytes: [UInt8] = []
    /// The error that occurred while encoding the batch.
    private var sealError: ClientError?
    /// Whether the batch will get a producer id and sequence number. Its CRC is then computed at
    /// that point instead of when it is encoded.
    private let isNumbered: Bool
    /// The first record's sequence; `nil` before the first attempt and without idempotence.
    private(set) var sequence: Int32?
    /// The number of the partition's batches that were sent before this one.
    var place = 0
    var attempts = 0
    /// When to retry; set only while the batch is waiting for a retry.
    var retryAt: ClientInstant?
    var isInFlight = false
    /// Whether the batch's records have already succeeded or failed. A Produce response may still
    /// arrive afterwards, for example after a delivery timeout.
    var isDone = false
    /// Whether an attempt ended without a definite rejection, so that the broker may have written
    /// the batch.
    var mayBeWritten = false

    init(
        _ queue: PartitionQueue, number: UInt64, _ settings: ProducerSettings, now: ClientInstant
    ) {
        self.number = number
        created = now
        isNumbered = settings.isIdempotent
        builder = RecordBatchBuilder(
            .init(
                compression: settings.compression, compressionLevel: settings.compressionLevel),
            capacity: queue.expectedBytes)
        waiters.reserveCapacity(queue.expectedWaiters)
    }

    /// Creates one part of a batch that was split for being too large.
    init(
        number: UInt64, created: ClientInstant, _ settings: ProducerSettings,
        waiters: [RecordWaiter]
    ) {
        self.number = number
        self.created = created
        self.waiters = waiters
        isNumbered = settings.isIdempotent
        builder = RecordBatchBuilder(
            .init(
                compression: settings.compression, compressionLevel: settings.compressionLevel))
    }

    /// The batch's size in bytes: as sent once it is sealed, and uncompressed before that.
    var size: Int { bytes.isEmpty ? reserved : bytes.count }

    /// Appends a record, and returns the bytes that it adds.
    func append(_ record: ProducerRecord, timestamp: Int64, handler: RecordHandler?) -> Int {
        builder?.append(
            timestamp: timestamp, key: record.key, value: record.value, headers: record.headers)
        if let handler {
            waiters.append(RecordWaiter(handler: handler, timestamp: timestamp, place: count))
        }
        count += 1
        let before = reserved
        reserved = builder?.uncompressedSize ?? reserved
        return reserved - before
    }

    /// Appends a record whose callback is already in `waiters`.
    func append(_ record: Record) {
        builder?.append(
            timestamp: record.timestamp, key: record.key, value: record.value,
            headers: record.headers)
        count += 1
    }

    /// Encodes the batch. No records can be appended afterwards.
    func seal() throws(ClientError) {
        run()
        if let sealError { throw sealError }
    }

    var isSealed: Bool { builder == nil }

    func run() {
        guard let builder = builder.take() else { return }
        do throws(CompressionError) { bytes = try builder.finish(hasCRC: !isNumbered) } catch {
            sealError = .corruptRecords("\(error)")
        }
    }

    /// Sets the sealed batch's producer id, epoch and base sequence.
    func assign(_ id: ProducerID, epoch: Int16, sequence: Int32, isTransactional: Bool) {
        self.sequence = sequence
        // Move the array out and back, so that it is mutated in place without a copy.
        var taken = bytes
        bytes = []
        taken.setProducer(id, epoch, sequence, isTransactional)
        bytes = taken
    }
}

extension [UInt8] {
    /// Sets the producer fields in the header of the encoded batch.
    fileprivate mutating func setProducer(
        _ id: ProducerID, _ epoch: Int16, _ sequence: Int32, _ isTransactional: Bool
    ) {
        var span = mutableSpan
        // Safe because `UInt8` has no padding and every bit pattern is valid.
        var raw = unsafe span.mutableBytes
        RecordBatchHeader.setProducer(
            id, epoch: epoch, baseSequence: sequence, isTransactional: isTransactional, in: &raw)
    }
}
