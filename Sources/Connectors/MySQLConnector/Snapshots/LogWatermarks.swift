import ChangeCapture
import MySQLCore
import Synchronization

/// The watermarks of read-only incremental snapshots: positions of the binlog, which the chunk
/// reader hands to the binlog reader instead of writing rows to the signal table.
final class LogWatermarks: Sendable {
    /// A watermark that is due once the binlog has been read up to its position.
    struct Mark: Sendable {
        let id: String
        let type: String
        let position: BinlogOffset
        /// Receives the last transaction that was streamed before the watermark.
        let passed: AsyncStream<PreparedTransactions.Start?>.Continuation
    }

    private let wake: @Sendable () -> Void
    private let pending = Mutex<Mark?>(nil)

    /// - Parameter wake: interrupts the binlog reader's wait for events.
    init(wake: @escaping @Sendable () -> Void) { self.wake = wake }

    /// The position of the watermark that is pending, if any.
    var position: BinlogOffset? { pending.withLock { $0?.position } }

    /// Removes the pending watermark. The caller must yield to its `passed`.
    func take() -> Mark? { pending.withLock { $0.take() } }

    /// Sets a watermark, waits until the reader has passed it, and returns the last transaction
    /// before it. A cancelled task sets none, because it would replace that of the next chunk.
    func pass(id: String, type: String, at position: BinlogOffset) async throws
        -> PreparedTransactions.Start?
    {
        let (passed, continuation) = AsyncStream<PreparedTransactions.Start?>.makeStream()
        try pending.withLock {
            try Task.checkCancellation()
            $0 = Mark(id: id, type: type, position: position, passed: continuation)
        }
        wake()
        var results = passed.makeAsyncIterator()
        guard let result = await results.next() else { throw CancellationError() }
        return result
    }

    /// Sets a watermark at the end of the binlog, and waits until the reader has passed it. After
    /// an opening one, all changes that were streamed before it are visible to `connection`.
    func set(id: String, type: String, _ server: ServerStatus, _ connection: MySQLConnection)
        async throws
    {
        let end = try await server.position(connection).offset
        let last = try await pass(id: id, type: type, at: end)
        guard type == WatermarkType.open, let last else { return }
        // A commit is in the binlog before it is visible, and long before with semisynchronous
        // replication.
        while true {
            let visible =
                server.isMariaDB
                ? try await server.snapshotPosition(connection)
                : try await server.position(connection).offset
            if last.precedes(visible) { return }
            try await Task.sleep(for: .milliseconds(10))
        }
    }
}
