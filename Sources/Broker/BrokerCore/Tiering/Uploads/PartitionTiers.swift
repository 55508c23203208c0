import RemoteLog

/// Uploads and expires the segments of this node's tiered partitions.
final class PartitionTiers {
    private let context: TieringContext

    init(_ context: TieringContext, ownership: StoreOwnership) {
        self.context = context
    }

    /// Handles a new view.
    func viewChanged() {}

    /// Calls `then` once `cell.remote` reflects a listing of the store that began after this call.
    func refresh(_ cell: PartitionCell, then: @escaping (StoreError?) -> Void) {}
}
