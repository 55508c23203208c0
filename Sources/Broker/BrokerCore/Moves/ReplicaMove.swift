import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// An in-progress move of one replica to another log directory.
final class ReplicaMove: @unchecked Sendable {
    // Sendable: `path`, `isEnded` and `isReplaced` are accessed only with the cell's lock held,
    // `state` with the lock of `ReplicaMoves`, and the rest only on the mover's thread.
    let cell: PartitionCell
    /// The source and target log directories.
    let source: String
    let target: String
    let log: LogMove
    /// The path of the future replica (the copy) in the target log directory.
    var path: String
    /// Whether the move was cancelled, failed or completed. The copy must not be touched after
    /// that.
    var isEnded = false
    /// Whether the copy has become the partition's log.
    var isReplaced = false
    /// The bytes copied since the copy was last flushed. Used only on the mover's thread.
    var unflushedBytes = 0
    var state: State

    /// A snapshot of the future replica's offsets and size, for checkpoints and DescribeLogDirs on
    /// other threads.
    struct State: Sendable {
        /// The values for the copy in the target's checkpoints.
        var recoveryPoint: Offset
        var logStartOffset: Offset
        var highWatermark = Offset.zero
        var cleanedOffset: Offset?
        /// The copy's size in bytes and its end offset.
        var size: Int
        var endOffset: Offset
    }

    init(_ cell: PartitionCell, from source: String, to target: String, log: LogMove) {
        self.cell = cell
        self.source = source
        self.target = target
        self.log = log
        path = log.copy.directory
        state = State(
            recoveryPoint: log.copy.flushedOffset, logStartOffset: log.copy.logStartOffset,
            size: log.copy.sizeInBytes, endOffset: log.copy.logEndOffset)
    }
}

/// The progress of a move, as reported by DescribeLogDirs.
public struct MoveProgress: Sendable {
    public let cell: PartitionCell
    /// The copy's size in bytes.
    public let size: Int
    /// The copy's log end offset.
    public let endOffset: Offset
}
