import RemoteLog

/// Follows the catalogs of read-only topics in another cluster's store.
final class SourceTopics {
    private let context: TieringContext

    init(_ context: TieringContext) {
        self.context = context
    }

    /// Handles a new view.
    func viewChanged() {}

    /// Calls `then` once `cell.remote` reflects a listing of the store that began after this call.
    func refresh(_ cell: PartitionCell, then: @escaping (StoreError?) -> Void) {}
}
