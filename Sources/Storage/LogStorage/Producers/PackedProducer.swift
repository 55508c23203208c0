import KafkaWire

/// A `ProducerState` in 64 bytes. Only a producer with several cached batches needs more memory,
/// and short-lived producers, which can be very many, often write just one.
struct PackedProducer: Sendable {
    let id: ProducerID
    private var lastTimestamp: Int64 = -1
    /// The first offset of the open transaction, if `isInTransaction`.
    private var transactionStart = Offset.zero
    /// The cached batches before the last one, oldest first.
    private(set) var earlier: [ProducerBatch] = []
    /// The fields of the last batch, if `hasBatch`. A `ProducerBatch` would add padding.
    private var lastOffset = Offset.zero
    private var batchTimestamp: Int64 = -1
    private var lastSequence: Int32 = -1
    private var offsetDelta: Int32 = 0
    private var coordinatorEpoch: Int32 = -1
    private var epoch: Int16 = -1
    private var hasBatch = false
    private var isInTransaction = false

    init(_ state: ProducerState) {
        id = state.producerID
        update(to: state)
    }

    /// The unpacked state.
    var state: ProducerState {
        var state = ProducerState(producerID: id)
        state.producerEpoch = epoch
        for batch in earlier { state.add(batch, epoch: epoch) }
        if hasBatch {
            let last = ProducerBatch(
                lastSequence: lastSequence, lastOffset: lastOffset, offsetDelta: offsetDelta,
                timestamp: batchTimestamp)
            state.add(last, epoch: epoch)
        }
        state.coordinatorEpoch = coordinatorEpoch
        state.lastTimestamp = lastTimestamp
        state.currentTxnFirstOffset = isInTransaction ? transactionStart : nil
        return state
    }

    /// Stores a later state of the same producer. Allocates nothing for a producer that already has
    /// several batches, unless a copy of the table shares them.
    mutating func update(to state: ProducerState) {
        lastTimestamp = state.lastTimestamp
        transactionStart = state.currentTxnFirstOffset ?? .zero
        isInTransaction = state.currentTxnFirstOffset != nil
        coordinatorEpoch = state.coordinatorEpoch
        epoch = state.producerEpoch
        hasBatch = !state.isEmpty
        if let last = state.lastBatch {
            lastOffset = last.lastOffset
            batchTimestamp = last.timestamp
            lastSequence = last.lastSequence
            offsetDelta = last.offsetDelta
        }
        let count = max(0, state.batchCount - 1)
        if count == earlier.count {
            for index in 0..<count { earlier[index] = state.batch(at: index) }
        } else {
            earlier.removeAll(keepingCapacity: true)
            earlier.reserveCapacity(ProducerState.rememberedBatches - 1)
            for index in 0..<count { earlier.append(state.batch(at: index)) }
        }
    }

    /// Returns whether the producer has no open transaction and has been idle for `expirationMs`.
    func isExpired(now: Int64, after expirationMs: Int64) -> Bool {
        !isInTransaction && now.saturatingDifference(lastTimestamp) >= expirationMs
    }

    /// Returns whether a cached batch ends below `offset`.
    func hasBatch(below offset: Offset) -> Bool {
        hasBatch && (earlier.first?.lastOffset ?? lastOffset) < offset
    }

    /// Returns this producer without its batches below `offset`; `nil` if it has only such batches
    /// and no open transaction.
    func withoutBatches(below offset: Offset) -> PackedProducer? {
        guard hasBatch else { return self }
        guard lastOffset >= offset else { return isInTransaction ? self : nil }
        var kept = self
        kept.earlier.removeAll { $0.lastOffset < offset }
        return kept
    }
}
