import Synchronization

/// Tables that already had rows when the starting task added them to the publication.
final class LateTables: Sendable {
    private let tables = Mutex<[TableName]>([])

    /// Keeps tables until the task's first session can compare them with the stored offset.
    func add(_ added: [TableName]) { tables.withLock { $0 += added } }

    /// Returns the tables once, so that a session after a reconnection does not report them.
    func take() -> [TableName] { tables.withLock { exchange(&$0, with: []) } }
}
