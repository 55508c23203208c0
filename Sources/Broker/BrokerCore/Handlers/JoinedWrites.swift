import LogStorage
import Replication

/// Small batches of produce requests that came in one wake get one write a partition (ADR 23).
struct JoinedWrites {
    /// Another frame may follow the produce request that came last.
    var isFollowed = false
    /// Where batches wait for their write, and whose they are.
    fileprivate var waiting: [(cell: PartitionCell, connection: ConnectionID)] = []

    /// Whether the next append is one of several.
    var isOpen: Bool { isFollowed || !waiting.isEmpty }

    mutating func add(_ cell: PartitionCell, of connection: ConnectionID) {
        if let last = waiting.last, last.cell === cell, last.connection == connection { return }
        waiting.append((cell, connection))
    }
}

extension BrokerLoop {
    /// Whether to take effects after the next frame rather than now, which may save a write.
    public var awaitsNextFrame: Bool { joinedWrites.isFollowed }

    /// Writes what waits; no answer has left since it was appended. Where that fails, the answers
    /// are wrong: the client gets none, and asks again.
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
