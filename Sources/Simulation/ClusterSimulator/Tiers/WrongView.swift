import RemoteLog

/// The store as one node sees it while its mount or its endpoint is wrong.
struct WrongView {
    enum Kind: CaseIterable {
        /// Another store, which accepts writes: empty, or with the owner object alone.
        case empty, ownerOnly
        /// Writes reach the store, but reads show it as it was when the fault started.
        case frozen
        /// Writes reach the store, but reads miss the earlier catalogs, or half of the objects of
        /// the earlier segments.
        case withoutCatalogs, withoutSegments
    }

    private let kind: Kind
    private let other = MemoryStore()
    private var hidden: Set<String> = []

    init(_ kind: Kind, of store: MemoryStore, _ draws: Draws) {
        self.kind = kind
        let keys = store.objects.keys.sorted()
        switch kind {
        case .empty: break
        case .ownerOnly:
            other.objects = store.objects.filter { $0.key.hasPrefix(ClusterObjects.ownerPrefix) }
        case .frozen: other.objects = store.objects
        case .withoutCatalogs: hidden = Set(keys.filter { BucketLayout.parse($0) != nil })
        case .withoutSegments:
            hidden = Set(
                keys.filter { BucketLayout.segmentKey(ofObject: $0) != nil && draws.chance(50) })
        }
    }

    /// Returns the outcome of a request, or `nil` if the real store performs it.
    func perform(_ request: StoreRequest, beside store: MemoryStore) -> StoreOutcome? {
        if kind == .empty || kind == .ownerOnly { return other.perform(request) }
        guard !request.isChange else { return nil }
        if kind != .frozen { other.objects = store.objects.filter { !hidden.contains($0.key) } }
        return other.perform(request)
    }
}
