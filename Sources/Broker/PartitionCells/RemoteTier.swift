import RemoteLog

/// A replica's remote segments, as far as its node has verified them.
package struct RemoteTier: Sendable {
    /// The catalog, cut to the confirmed offsets that agree with the replica's leader epochs.
    package let catalog: Catalog
    /// The store that holds the segments.
    package let store: StoreRole

    package init(catalog: Catalog, store: StoreRole) {
        self.catalog = catalog
        self.store = store
    }
}
