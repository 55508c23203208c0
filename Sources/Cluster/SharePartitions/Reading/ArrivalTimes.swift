import KafkaWire

/// The times at which the leader first saw the offsets of its log. They replace future timestamps
/// as the start of a fixed delay.
///
/// Arrivals within 1/256 of the delay share the latest of their times, so the memory use does not
/// depend on the number of batches.
struct ArrivalTimes {
    /// The lead in ms up to which a timestamp is not considered to be in the future.
    static let toleranceMs: Int64 = 1000
    private static let marksPerDelay: Int64 = 256

    /// Log end offsets in ascending order, with their monotonic times in ms.
    private(set) var marks: [(endOffset: Int64, timeMs: Int64)] = []
    /// The time at which the last mark was added.
    private var openedMs: Int64 = 0

    /// Records that the log contains `offsets`, and forgets the earlier ones.
    mutating func note(_ offsets: Range<Int64>, delayMs: Int64, nowMs: Int64) {
        guard offsets.upperBound > marks.last?.endOffset ?? offsets.lowerBound else { return }
        marks.removeFirst(marks.partitionPoint { $0.endOffset <= offsets.lowerBound })
        // Marks that are due need not be distinct. The first one gives the oldest record's age.
        while marks.count > 2, marks[2].timeMs + delayMs < nowMs { marks.remove(at: 1) }
        if !marks.isEmpty, nowMs - openedMs <= delayMs / Self.marksPerDelay {
            marks.removeLast()
        } else {
            openedMs = nowMs
        }
        marks.append((offsets.upperBound, nowMs))
    }

    /// Returns a batch's largest timestamp or, if that was in the future when the batch arrived,
    /// the wall time of its arrival, in ms.
    func writeTime(of batch: IndexedBatch, now: ClockReading) -> Int64 {
        let index = marks.partitionPoint { $0.endOffset < batch.offsets.upperBound }
        guard index < marks.count else { return batch.maxTimestamp }
        let arrival = now.wallMs - (now.monotonicMs - marks[index].timeMs)
        return batch.maxTimestamp > arrival + Self.toleranceMs ? arrival : batch.maxTimestamp
    }
}
