import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Stores the log start offsets that a fetcher's partitions have adopted from their leader, which
/// confirms a DeleteRecords request only once they are durable. Replication does not wait for that.
///
/// Used only on the fetcher's event loop.
final class LogStartWrites {
    /// The number of I/O threads that one fetcher may occupy. Retention can raise the start of
    /// every partition at once.
    static let maxRunning = 2

    private var queue: ArraySlice<(cell: PartitionCell, then: () -> Void)> = []
    /// The cells that are queued or being written.
    private var pending: Set<ObjectIdentifier> = []

    /// Calls `then` after an attempt to store the start, unless one is pending already.
    func store(_ cell: PartitionCell, on loop: BrokerLoop, then: @escaping () -> Void) {
        guard pending.insert(ObjectIdentifier(cell)).inserted else { return }
        queue.append((cell, then))
        startNext(on: loop)
    }

    private func startNext(on loop: BrokerLoop) {
        guard pending.count - queue.count < Self.maxRunning, let next = queue.popFirst() else {
            return
        }
        if queue.isEmpty { queue = [] }
        let cell = next.cell
        let durability = loop.view.settings.durability
        loop.inBackground({ Self.write(cell, durability, &$0) }) {
            [weak self, unowned loop] (_: Void, _) in
            guard let self else { return }
            self.pending.remove(ObjectIdentifier(cell))
            self.startNext(on: loop)
            next.then()
        }
    }

    private static func write(
        _ cell: PartitionCell, _ durability: Durability, _ effects: inout BackgroundEffects
    ) {
        do throws(LogError) {
            effects.wakes += try cell.storeStart(durability)
        } catch {
            // Any other error means that the log had failed, which has been reported.
            if case .io(let cause) = error { effects.failures.append((cell.logDirectory, cause)) }
        }
    }
}

extension PartitionCell {
    /// Makes the log start offset durable, and returns the requests to wake. On a full disk only
    /// the manifest is written, under the partition's lock. Blocks.
    func storeStart(_ durability: Durability) throws(LogError) -> [WaitTicket] {
        let lacksSpace = locked { $0.log.spaceCheck }
        guard lacksSpace() else {
            do throws(FileError) { return try flushManifest(durability) } catch { throw .io(error) }
        }
        try betweenFlushes { () throws(LogError) in
            let replica = enter()
            defer { leave() }
            if replica.currentEpoch != nil { try replica.log.storeStart() }
        }
        return []
    }
}
