import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// The disk work of a `ReplicaResume`. Each method blocks, and does nothing once the replica has
/// left `epoch`.
struct ResumingLog: Sendable {
    let cell: PartitionCell
    let epoch: LeaderEpoch
    let host: any TierHost
    /// Milliseconds since 1970.
    let nowMs: Int64

    /// Marks the elected, empty log as partial, and restarts it in `state`.
    func begin(_ state: LogRestart) throws(LogError) {
        try cell.betweenFlushes { () throws(LogError) in
            // From here on, a change of the leader no longer puts the replica in service.
            let isElected = try withReplica { replica throws(LogError) -> Bool in
                if replica.resumeMarker == .elected { replica.resumeMarker = .partial(epoch) }
                return replica.resumeMarker == .partial(epoch)
            }
            guard isElected == true else { return }
            try store(.partial(epoch))
            try withReplica { replica throws(LogError) in try replica.restart(state, now: nowMs) }
        }
    }

    /// Ends the copy of a catalog, aborts the open transactions, and makes the log durable.
    /// Returns the number of those transactions, or `nil` if the epoch has changed.
    func complete(_ catalog: Catalog) throws(LogError) -> Int? {
        let aborted = try cell.betweenFlushes { () throws(LogError) -> Int? in
            try withReplica { replica throws(LogError) -> Int in
                try replica.log.endCopy(at: catalog.endOffset, epochs: catalog.epochs)
                try replica.log.deleteRecords(before: catalog.logStartOffset)
                // No request waits for a withheld replica.
                _ = replica.logStartOffsetMoved()
                return try abortTransactions(replica.log)
            }
        }
        guard let aborted else { return nil }
        do throws(FileError) {
            // No request waits for a withheld replica.
            _ = try cell.flush(host.durability) { $0.follows(.none, in: epoch) }
        } catch {
            throw .io(error)
        }
        return try setMarker(nil) ? aborted : nil
    }

    /// Empties a partial log. Its records are set aside like those of a diverged follower.
    /// Returns the requests to wake.
    func reset() throws(LogError) -> [WaitTicket] {
        let wakes: [WaitTicket]
        do throws(FileError) { wakes = try host.emptyLog(of: cell, in: epoch) } catch {
            throw .io(error)
        }
        guard cell.locked({ $0.currentEpoch }) == epoch else { return wakes }
        guard cell.locked({ $0.log.logEndOffset }) == .zero else {
            throw .corrupt("the log of an earlier attempt cannot be emptied")
        }
        try setMarker(.empty)
        return wakes
    }

    /// Changes or removes the marker, first on disk. Returns whether it did.
    @discardableResult
    func setMarker(_ marker: ResumeMarker?) throws(LogError) -> Bool {
        try cell.betweenFlushes { () throws(LogError) -> Bool in
            guard cell.locked({ $0.currentEpoch }) == epoch else { return false }
            try store(marker ?? .obsolete)
            cell.locked { $0.resumeMarker = marker }
            return true
        }
    }

    private func store(_ marker: ResumeMarker) throws(LogError) {
        let directory = cell.locked { $0.log.directory }
        do throws(FileError) { try marker.write(in: directory, host.fileSystem) } catch {
            throw .io(error)
        }
    }

    private func abortTransactions(_ log: PartitionLog) throws(LogError) -> Int {
        // The link copies the markers.
        guard !log.config.access.isCopy else { return 0 }
        do {
            return try log.abortOpenTransactions(in: epoch, now: nowMs).count
        } catch AppendError.io(let cause) {
            throw .io(cause)
        } catch {
            throw .corrupt("an abort marker cannot be appended: \(error)")
        }
    }

    private func withReplica<Value>(
        _ body: (PartitionReplica) throws(LogError) -> Value
    ) throws(LogError) -> Value? {
        let replica = cell.enter()
        defer { cell.leave() }
        return replica.follows(.none, in: epoch) ? try body(replica) : nil
    }
}
