public import KafkaWire

/// A transaction ended by an abort marker. `read_committed` consumers skip the producer's records
/// from `firstOffset` up to the marker.
public struct AbortedTransaction: Equatable, Sendable {
    public var producerID: ProducerID
    public var firstOffset: Offset
    /// The offset of the marker.
    public var lastOffset: Offset
    /// The last stable offset right after the marker.
    public var lastStableOffset: Offset

    public init(
        producerID: ProducerID, firstOffset: Offset, lastOffset: Offset, lastStableOffset: Offset
    ) {
        self.producerID = producerID
        self.firstOffset = firstOffset
        self.lastOffset = lastOffset
        self.lastStableOffset = lastStableOffset
    }
}

/// A transaction that a marker has ended.
struct CompletedTransaction: Equatable {
    var producerID: ProducerID
    var firstOffset: Offset
    var lastOffset: Offset
    var isAbort: Bool
}

/// The producers of one log, the transactions that are open in it, and those that have ended but
/// whose marker may not be replicated yet.
struct ProducerTable {
    struct OpenTransaction: Equatable {
        var producerID: ProducerID
        var firstOffset: Offset
    }
    struct EndedTransaction: Equatable {
        var firstOffset: Offset
        var lastOffset: Offset
    }
    private(set) var producers = ProducerStates()
    /// The open transactions, sorted by first offset.
    private(set) var open: [OpenTransaction] = []
    /// The completed transactions whose marker may not be below the high watermark yet, sorted by
    /// first offset.
    private(set) var ended: [EndedTransaction] = []
    /// Producers whose transactions are being verified.
    var verifications = Verifications()
    /// All lower offsets have been applied to the table.
    var endOffset: Offset

    init(endOffset: Offset) { self.endOffset = endOffset }

    /// All producer states, sorted by producer ID.
    var sorted: [ProducerState] { Array(producers) }

    subscript(id: ProducerID) -> ProducerState? { producers[id] }

    /// Stores a producer's state, and tracks its open transaction if it has one.
    mutating func store(_ state: ProducerState) {
        producers.store(state)
        if let first = state.currentTxnFirstOffset { begin(state.producerID, first) }
    }

    private mutating func begin(_ id: ProducerID, _ first: Offset) {
        let index = open.partitionPoint { $0.firstOffset < first }
        if index < open.count, open[index].firstOffset == first { return }
        open.insert(OpenTransaction(producerID: id, firstOffset: first), at: index)
    }

    /// Returns the last stable offset right after `completed`: the first offset of the earliest
    /// open transaction of another producer, or the offset after the marker. Transactions that
    /// started after the marker are ignored.
    func lastStableOffset(after completed: CompletedTransaction) -> Offset {
        let other = open.first { $0.producerID != completed.producerID }
        return min(other?.firstOffset ?? Offset(.max), completed.lastOffset + 1)
    }

    mutating func complete(_ completed: CompletedTransaction) {
        let position = open.partitionPoint { $0.firstOffset < completed.firstOffset }
        if position < open.count, open[position].firstOffset == completed.firstOffset {
            open.remove(at: position)
        }
        let index = ended.partitionPoint { $0.firstOffset <= completed.firstOffset }
        ended.insert(
            EndedTransaction(
                firstOffset: completed.firstOffset, lastOffset: completed.lastOffset), at: index)
    }

    /// Removes the ended transactions whose marker is below `highWatermark`.
    mutating func forgetEnded(below highWatermark: Offset) {
        guard !ended.isEmpty else { return }
        ended.removeAll { $0.lastOffset < highWatermark }
    }

    /// Returns the first offset of the earliest transaction whose marker is not known to be
    /// replicated.
    func firstUnstableOffset(highWatermark: Offset) -> Offset? {
        let first = ended.first { $0.lastOffset >= highWatermark }?.firstOffset
        guard let first else { return open.first?.firstOffset }
        return open.first.map { min($0.firstOffset, first) } ?? first
    }

    /// Returns the same offset, ignoring open transactions whose records are all below `start`.
    func firstUnstableOffset(highWatermark: Offset, from start: Offset) -> Offset? {
        let first = ended.first { $0.lastOffset >= highWatermark }?.firstOffset
        let other = open.first { self[$0.producerID]?.lastBatch?.lastOffset ?? start >= start }
        return [first, other?.firstOffset].compactMap { $0 }.min()
    }

    /// Runs one step of an expiry. Returns the start of the next step, or `nil` after the last.
    mutating func expire(now: Int64, after expirationMs: Int64, from start: ProducerID)
        -> ProducerID?
    {
        let next = producers.expire(now: now, after: expirationMs, from: start)
        if next == nil { verifications.expire(now: now, after: expirationMs) }
        return next
    }

    /// Removes the cached batches below `offset`, and the producers that have no others.
    mutating func forgetBatches(below offset: Offset) { producers.forgetBatches(below: offset) }

    mutating func removeAll(endOffset: Offset) { self = ProducerTable(endOffset: endOffset) }
}
