import LogStorage
import Replication

/// Coalesces the small batches of produce requests received in one wakeup into one write per
/// partition (ADR 23).
struct JoinedWrites {
    /// Whether another frame may follow the most recent produce request.
    var isFollowed = false
    /// The partitions with deferred writes, and the connections that produced the batches.
    fileprivate var waiting: [(cell: PartitionCell, connection: ConnectionID)] = []

    /// Whether the next append is one of several.
    var isOpen: Bool { isFollowed || !waiting.isEmpty }

    mutating func add(_ cell: PartitionCell, of connection: ConnectionID) {
        if let last = waiting.last, last.cell === cell, last.connection == connection { return }
        waiting.append((cell, connection))
    }
}

extension BrokerLoop {
    /// Whether the shell should take effects after the next frame instead of now, which may save a
    /// write.
    public var awaitsNextFrame: Bool { joinedWrites.isFollowed }

    /// Performs the deferred writes. No response has been sent since their batches were appended.
    /// If a write fails, the queued responses are wrong, so they are dropped and the client
    /// retries.
    func writeJoined() {
        joinedWrites.isFollowed = false
        while let (cell, connection) = joinedWrites.waiting.popLast() {
            do {
                let replica = cell.enter()
                defer { cell.leave() }
                try replica.log.writeDeferred()
            } catch {
                emit(.directoryFailed(path: cell.logDirectory, error))
                withdrawAnswers(to: connection)
                guard connections[connection] != nil else { continue }
                close(connection, "the log directory failed: \(error.message)")
            }
        }
    }
}
