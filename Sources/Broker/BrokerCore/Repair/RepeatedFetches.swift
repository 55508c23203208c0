import KafkaReplication
import KafkaWire
import LogStorage

/// Detects followers that keep fetching the same records. A leader sends batches without checking
/// their CRC, so this is its only sign that a follower rejects them.
struct RepeatedFetches {
    private var followers: [(broker: BrokerID, offset: Offset, repeats: Int)] = []
    /// The records are verified at this repetition, and then once in each period.
    private static let threshold = 3
    private static let period = 64

    /// Records that a follower is sent the records at `offset`. Returns whether to verify them.
    mutating func record(_ broker: BrokerID, at offset: Offset) -> Bool {
        guard let index = followers.firstIndex(where: { $0.broker == broker }) else {
            followers.append((broker, offset, 0))
            return false
        }
        let repeats = followers[index].offset == offset ? followers[index].repeats + 1 : 0
        followers[index] = (broker, offset, repeats)
        return repeats % Self.period == Self.threshold
    }
}

extension FetchHandler {
    /// Verifies the batches that a follower keeps fetching, on an I/O thread. The caller holds the
    /// lock of the log.
    @inline(never)
    func verify(_ slice: FileSlice, at offset: Offset, of log: PartitionLog, in cell: PartitionCell)
    {
        let findDamage = log.verification(of: slice, at: offset)
        let reports = loop.view.damage
        loop.inBackground { effects in
            guard let (offset, reason) = findDamage() else { return }
            effects.wakes += cell.locked {
                reports?.suspect($0.log, at: offset, reason: reason, rewrites: false) ?? []
            }
        } then: { (_: Void, _) in
        }
    }
}
