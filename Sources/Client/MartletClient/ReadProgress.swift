import ClientCore
import Synchronization

/// How far the application has processed the batch that it is reading. The reading task writes it,
/// and any thread may read it.
final class ReadProgress: Sendable {
    /// The current batch and its serial number.
    private let held = Mutex<(batch: ConsumerBatch?, serial: UInt64)>((nil, 0))
    /// The batch's serial number in the high 32 bits, and the index of its first unprocessed record
    /// in the low 32 bits. It is separate from `held` because it changes with every record.
    private let place = Atomic<UInt64>(0)
    private let changes = Atomic(0)

    /// The number of seeks, pauses and rebalances, after which the batch may not be deliverable.
    var changeCount: Int { changes.load(ordering: .acquiring) }

    /// Makes the reader check its batch before it hands out another record.
    func invalidate() { changes.add(1, ordering: .acquiringAndReleasing) }

    /// Replaces the batch. `serial` must differ from that of the previous one, and fit in 32 bits.
    func hold(_ batch: ConsumerBatch?, serial: UInt64) { held.withLock { $0 = (batch, serial) } }

    /// Records that the first `count` records of the batch with this serial number are processed.
    func setProcessed(_ count: Int, serial: UInt64) {
        place.store(serial << 32 | UInt64(count), ordering: .releasing)
    }

    /// Moves the position of the batch's partition to its first unprocessed record.
    func apply(to core: inout ConsumerCore) {
        held.withLock { held in
            guard let batch = held.batch else { return }
            let place = place.load(ordering: .acquiring)
            // An index of the previous batch means that this one has only just been started.
            let count = place >> 32 == held.serial ? Int(place & 0xFFFF_FFFF) : 0
            core.consumed(
                batch.partition, generation: batch.generation, to: batch.offset(after: count),
                epoch: batch.leaderEpoch)
        }
    }
}

extension ConsumerBatch {
    /// Returns the offset at which reading continues after the first `count` records.
    func offset(after count: Int) -> Offset {
        count < records.count ? records[count].offset : nextOffset
    }
}
