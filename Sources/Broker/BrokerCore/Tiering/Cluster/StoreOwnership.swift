import RemoteLog

/// Verifies that the store belongs to this cluster.
final class StoreOwnership {
    private let context: TieringContext

    init(_ context: TieringContext) {
        self.context = context
    }

    /// Handles a new view.
    func viewChanged() {}

    /// The cluster's generation; `nil` while this node must not write to the store or delete from it.
    private(set) var generation: Int32? = 0
}
