import RemoteLog

/// Downloads the remote records that fetches and lookups wait for.
final class Downloads {
    private let context: TieringContext

    init(_ context: TieringContext) {
        self.context = context
    }

    /// Handles a new view.
    func viewChanged() {}
}
