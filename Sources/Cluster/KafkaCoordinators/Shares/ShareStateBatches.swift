import KafkaProtocol
import KafkaWire

/// The fields of a range in the requests, responses and records that carry share state.
protocol ShareStateBatchFields {
    var firstOffset: Int64 { get }
    var lastOffset: Int64 { get }
    var deliveryState: Int8 { get }
    var deliveryCount: Int16 { get }
    init(firstOffset: Int64, lastOffset: Int64, deliveryState: Int8, deliveryCount: Int16)
}

extension ShareStateBatch: ShareStateBatchFields {}
extension ShareSnapshotValue.StateBatch: ShareStateBatchFields {}
extension ShareUpdateValue.StateBatch: ShareStateBatchFields {}
extension WriteShareGroupStateRequest.StateBatch: ShareStateBatchFields {}
extension ReadShareGroupStateResponse.StateBatch: ShareStateBatchFields {}

extension Array where Element: ShareStateBatchFields {
    /// Returns the ranges as another message's type.
    func converted<Other: ShareStateBatchFields>() -> [Other] {
        map {
            Other(
                firstOffset: $0.firstOffset, lastOffset: $0.lastOffset,
                deliveryState: $0.deliveryState, deliveryCount: $0.deliveryCount)
        }
    }
}

extension ShareStateBatch {
    /// Whether the range has at least one offset, and all of its offsets can exist in a log.
    var isValid: Bool { 0 <= firstOffset && firstOffset <= lastOffset && lastOffset < .max }

    /// Of two overlapping ranges, the one with the higher rank wins.
    fileprivate var rank: (Int16, Int8) { (deliveryCount, deliveryState) }

    fileprivate func limited(_ first: Int64, _ last: Int64) -> Self {
        var part = self
        part.firstOffset = Swift.max(firstOffset, first)
        part.lastOffset = Swift.min(lastOffset, last)
        return part
    }
}

/// Kafka's merge rule for ranges. The array ascends and has no overlaps before and after each call.
extension [ShareStateBatch] {
    /// Merges `others` in, and drops all offsets below `startOffset`.
    ///
    /// Where ranges overlap, the higher delivery count wins, then the higher state, regardless of
    /// the order of writes. Equal neighbours are joined.
    mutating func merge(_ others: [ShareStateBatch], startOffset: Int64) {
        removeFirst(firstIndex(endingAtOrAfter: startOffset))
        if !isEmpty { self[0] = self[0].limited(startOffset, .max) }
        for batch in others where batch.isValid && batch.lastOffset >= startOffset {
            merge(batch.limited(startOffset, .max))
        }
    }

    private mutating func merge(_ new: ShareStateBatch) {
        guard !isEmpty, self[count - 1].lastOffset >= new.firstOffset else { return join(new) }
        // Include the adjacent ranges, which may be joined with the new one.
        let low = firstIndex(endingAtOrAfter: new.firstOffset - 1)
        var high = low
        var merged: [ShareStateBatch] = []
        var next = new.firstOffset
        while high < count, self[high].firstOffset <= new.lastOffset + 1 {
            let old = self[high]
            let winner = old.rank > new.rank ? old : new
            merged.join(old.limited(0, new.firstOffset - 1))
            merged.join(new.limited(next, old.firstOffset - 1))
            merged.join(
                winner.limited(old.firstOffset, old.lastOffset)
                    .limited(new.firstOffset, new.lastOffset))
            merged.join(old.limited(new.lastOffset + 1, .max))
            next = old.lastOffset + 1
            high += 1
        }
        merged.join(new.limited(next, .max))
        replaceSubrange(low..<high, with: merged)
    }

    /// Appends a range unless it is empty, or extends the last one if they are equal neighbours.
    private mutating func join(_ batch: ShareStateBatch) {
        guard batch.firstOffset <= batch.lastOffset else { return }
        if let last, last.rank == batch.rank, last.lastOffset + 1 == batch.firstOffset {
            self[count - 1].lastOffset = batch.lastOffset
        } else {
            append(batch)
        }
    }

    private func firstIndex(endingAtOrAfter offset: Int64) -> Int {
        partitionPoint { $0.lastOffset < offset }
    }
}
