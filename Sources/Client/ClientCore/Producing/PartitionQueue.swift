import KafkaRecords
import KafkaWire

/// The ordered batches of one partition, and its sequence state.
///
/// Batches move from `open` to `waiting` to `unacknowledged`, where they stay in sequence order
/// until they succeed or fail permanently. Batches to retry remain there with a `retryAt`. Without
/// idempotence the flow is the same, but there are no sequence numbers.
final class PartitionQueue {
    let topic: String
    let partition: Int32
    /// The partition's leader according to the cached metadata; `nil` if it is unknown.
    var leader: BrokerID?
    var topicID = KafkaUUID.zero
    /// The batch that new records are appended to.
    var open: ProducerBatch?
    /// The initial capacity of the next batch: the size of the previous one.
    private(set) var expectedBytes = 512
    /// The initial capacity of the next batch's array of callbacks: the number that the previous
    /// batch had.
    private(set) var expectedWaiters = 0
    /// Full batches that have not been sent.
    var waiting = BatchQueue()
    /// The batches that were sent and have not completed, oldest first.
    var unacknowledged: [ProducerBatch] = []
    /// The number of batches that have been sent.
    private var sentCount = 0
    /// Whether this partition's queue is in the producer's list of queues with pending batches.
    var isListed = false
    /// The producer's id and epoch that the sequences belong to.
    var producerID = ProducerID.none
    var producerEpoch: Int16 = -1
    var nextSequence: Int32 = 0
    /// The producer id of the last acknowledged batch. The partition's leader therefore has
    /// sequence state for that id.
    private var knownProducer = ProducerID.none
    /// Whether the broker has lost track of the sequence, which must restart in a new epoch once
    /// nothing is in flight.
    var needsNewEpoch = false
    /// Whether the broker no longer has state for the producer or the batch, and so cannot detect
    /// duplicates.
    var isForgotten = false
    /// Whether the partition has been added to the open transaction.
    var enlistment = Enlistment.none
    /// The number of the last batch that was abandoned after being sent, while it is unknown
    /// whether the broker wrote it. A later batch that succeeds proves that it did; an out-of-order
    /// error proves that it did not.
    private(set) var gap: UInt64?

    init(topic: String, partition: Int32) {
        self.topic = topic
        self.partition = partition
    }

    /// Whether the partition takes part in the producer's transaction.
    enum Enlistment {
        case none
        /// AddPartitionsToTxn must succeed before the first batch is sent.
        case wanted
        case done
    }

    var id: TopicPartition { TopicPartition(topic: topic, partition: partition) }
    var isEmpty: Bool { open == nil && waiting.isEmpty && unacknowledged.isEmpty }
    /// The number of unsent batches.
    var queued: Int { waiting.count + (open == nil ? 0 : 1) }
    var hasInFlight: Bool { unacknowledged.contains(where: \.isInFlight) }

    /// Which batch of a partition the producer may send next, or when one becomes due.
    enum Next {
        case nothing
        /// Nothing can be sent before this instant.
        case later(ClientInstant)
        case again(ProducerBatch)
        case first(ProducerBatch)
    }

    /// Returns the batch that may be sent now.
    ///
    /// A batch is retried only when it is the oldest unacknowledged one, and no new batch is sent
    /// until all failed ones have been resent, so the broker sees the sequences in order. A broker
    /// accepts any first sequence from an unknown producer, so nothing is pipelined behind a first
    /// batch, which may be rejected.
    /// - Parameters:
    ///   - hurries: whether open batches skip lingering (during a flush, or when the buffer is
    ///     full).
    ///   - most: the maximum number of batches sent from the oldest unacknowledged one on. This
    ///     includes later ones that were acknowledged first, as after a leader change.
    func next(_ now: ClientInstant, linger: Duration, hurries: Bool, most: Int) -> Next {
        if isBroken { return .nothing }
        if let failed = unacknowledged.first(where: { !$0.isInFlight }) {
            guard unacknowledged.first === failed else { return .nothing }
            if let retryAt = failed.retryAt, retryAt > now { return .later(retryAt) }
            return .again(failed)
        }
        let isKnown = producerID == knownProducer
        if let oldest = unacknowledged.first {
            guard isKnown, sentCount - oldest.place < most else { return .nothing }
        }
        if let first = waiting.first { return .first(first) }
        guard let open else { return .nothing }
        let due = open.created + linger
        return hurries || due <= now ? .first(open) : .later(due)
    }

    /// Closes the open batch to new records.
    func close(_ batch: ProducerBatch) {
        waiting.append(batch)
        open = nil
        expectedBytes = batch.reserved
        expectedWaiters = batch.waiters.count
    }

    /// Moves `batch`, which must be the first waiting one, to `unacknowledged`.
    func begin(_ batch: ProducerBatch) {
        precondition(waiting.first === batch, "a partition's batches must be sent in order")
        waiting.removeFirst()
        batch.place = sentCount
        sentCount += 1
        unacknowledged.append(batch)
    }

    /// Records that a batch, already removed from the queue, will not be retried. If it had a
    /// sequence number, the partition's sequence may now have a gap.
    func abandonBatch(_ batch: ProducerBatch) {
        if batch.sequence != nil { gap = max(gap ?? 0, batch.number) }
    }
    /// Records that a batch, already removed from the queue, was acknowledged.
    func succeeded(_ batch: ProducerBatch) {
        knownProducer = producerID
        if let gap, batch.number > gap { self.gap = nil }
    }
    /// Whether the partition's sequence can continue only in a new producer epoch. Batches that
    /// were already sent when an abandoned batch left a gap are first retried unchanged, because
    /// they may have been written.
    var isBroken: Bool { needsNewEpoch || (gap != nil && unacknowledged.isEmpty) }
    /// Clears the record of a sequence gap or lost producer state, because the partition's sequence
    /// has restarted or will with the next batch.
    func forgetGap() {
        gap = nil
        needsNewEpoch = false
        isForgotten = false
    }

    /// Removes a completed batch.
    func remove(_ batch: ProducerBatch) {
        if let place = unacknowledged.firstIndex(where: { $0 === batch }) {
            unacknowledged.remove(at: place)
        } else if open === batch {
            open = nil
        } else {
            waiting.remove(batch)
        }
    }

    /// The oldest batch whose records have not completed.
    var oldestPending: ProducerBatch? {
        unacknowledged.first { !$0.isDone } ?? waiting.first { !$0.isDone } ?? open
    }
    /// All batches, oldest first.
    var all: [ProducerBatch] { unacknowledged + waiting + (open.map { [$0] } ?? []) }
}
