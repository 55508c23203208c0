import RemoteLog

/// A replica's remote segments, as far as its node has verified them.
struct RemoteTier: Sendable {
    /// The catalog, cut to the confirmed offsets that agree with the replica's leader epochs.
    let catalog: Catalog
    /// The store that holds the segments.
    let store: StoreRole
}
