import PartitionCells

/// Coalesces the small batches of produce requests received in one wakeup into one write per
/// partition (ADR 23).
struct JoinedWrites {
    /// Whether another frame may follow the most recent produce request.
    var isFollowed = false
    /// The partitions with deferred writes, and the connections that produced the batches.
    private var waiting: [(cell: PartitionCell, connection: ConnectionID)] = []

    /// Whether the next batch may be buffered to share a write with others: another request may
    /// follow, or earlier batches are already buffered.
    var isOpen: Bool { isFollowed || !waiting.isEmpty }

    /// Records that `cell` holds a deferred write of a batch from `connection`.
    mutating func add(_ cell: PartitionCell, of connection: ConnectionID) {
        if let last = waiting.last, last.cell === cell, last.connection == connection { return }
        waiting.append((cell, connection))
    }

    /// Removes and returns a partition with a deferred write.
    mutating func pop() -> (cell: PartitionCell, connection: ConnectionID)? { waiting.popLast() }
}
