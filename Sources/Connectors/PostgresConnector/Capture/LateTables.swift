import Synchronization

/// Tables that already had rows when the starting task added them to the publication.
final class LateTables: Sendable {
    private let tables = Mutex<[TableName]>([])

    /// Remembers tables that were added to the publication at task start, until the first
    /// replication session checks whether their earlier rows were missed.
    func add(_ added: [TableName]) { tables.withLock { $0 += added } }

    /// Returns and clears the remembered tables, so that they are not reported again after a
    /// reconnection.
    func take() -> [TableName] { tables.withLock { exchange(&$0, with: []) } }
}
