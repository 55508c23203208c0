import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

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
