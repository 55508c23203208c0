import KafkaWire

/// Writes a partition's catalogs under one claim, and determines which objects may be deleted.
///
/// Its owner runs one operation at a time, and may retry after a failure unless `isFenced`. ADR 44
/// explains why no record is lost.
package final class CatalogWriter {
    /// A confirmed catalog, and the objects that no later catalog can name.
    package struct Commit {
        package var found: CatalogLoader.Found
        /// The segments that earlier catalogs named.
        package var dropped: [RemoteSegment]
        /// The keys of earlier claims, catalogs and pages.
        package var superseded: [String]
    }

    package let id: WriterID
    /// The catalog from which the next one must be derived; `nil` until `start(from:)`. A write
    /// that failed counts, because it may still take effect.
    package private(set) var latest: Catalog?
    /// Whether `latest` was written by this writer and confirmed.
    package private(set) var isConfirmed = false
    /// Whether the claim is no longer the greatest, so that the writer must be discarded.
    package private(set) var isFenced = false
    /// The last catalog that this writer has found or confirmed.
    package private(set) var anchor: CatalogVersion?

    private let loader: CatalogLoader
    private let claim: Claim
    private let pageSize: Int
    private var sequence: Int64 = 0
    private var storedPages: [CatalogPage] = []
    private var dropped: [RemoteSegment] = []

    private static let parallelPages = 8

    package init(
        _ loader: CatalogLoader, id: WriterID, claim: Claim,
        pageSize: Int = CatalogEncoding.pageSize
    ) {
        self.loader = loader
        self.id = id
        self.claim = claim
        self.pageSize = pageSize
    }

    /// Writes the claim, and then loads the newest catalog, or `nil` if there is none.
    package func open(known: Catalog?, then: @escaping StoreClient.Then<Catalog?>) {
        loader.store.put(loader.layout.claimKey(id), [.bytes(claim.bytes)]) { [self] result in
            result.continuing(then) { _ in
                loader.load(known: known) { [self] result in
                    then(
                        result.tryMap { found throws(StoreError) -> Catalog? in
                            try check(found.listing)
                            anchor = found.catalog?.version
                            storedPages = found.catalog?.pages ?? []
                            return found.catalog
                        })
                }
            }
        }
    }

    /// Sets the first value of `latest`: the result of `open`, with any adopted segments.
    package func start(from catalog: Catalog) { latest = catalog }

    /// Writes and confirms a draft that was derived from `latest`.
    package func commit(
        _ draft: CatalogDraft, isBackup: Bool, then: @escaping StoreClient.Then<Commit>
    ) {
        if let flaw = draft.flaw { return then(.failure(flaw)) }
        sequence += 1
        let store = loader.store
        let next = draft.catalog(
            version: CatalogVersion(writer: id, sequence: sequence),
            writtenMs: store.scheduler.wallMs, isBackup: isBackup)
        let encoding = CatalogEncoding(next, reusing: storedPages, pageSize: pageSize)
        do throws(StoreError) { try checkReadable(encoding) } catch { return then(.failure(error)) }
        dropped += latest?.segments(missingFrom: next) ?? []
        latest = encoding.catalog
        isConfirmed = false
        inParallel(encoding.newPages, limit: Self.parallelPages) { page, done in
            store.put(page.key, [.bytes(page.bytes)], then: done)
        } then: { [self] result in
            result.continuing(then) { _ in
                storedPages = encoding.catalog.pages
                store.put(encoding.key, [.bytes(encoding.bytes)]) { [self] result in
                    result.continuing(then) { _ in confirm(encoding.catalog, then: then) }
                }
            }
        }
    }

    /// Compares the partition's objects with the confirmed `latest`. The caller may delete all
    /// orphans except those of its own uploads.
    package func sweep(then: @escaping StoreClient.Then<Sweep>) {
        guard let catalog = latest, isConfirmed else {
            preconditionFailure("a sweep requires a confirmed catalog")
        }
        // The objects are listed first: a later leader uploads only after its claim, which the
        // second listing would then show.
        loader.sweep(catalog) { [self] result in
            result.continuing(then) { found in
                confirm(catalog) { result in
                    then(
                        result.map {
                            Sweep(orphans: $0.superseded + found.orphans, missing: found.missing)
                        })
                }
            }
        }
    }

    /// Fails unless the store still shows this writer's claim and catalog. It may run beside
    /// another operation.
    package func checkStore(then: @escaping StoreClient.Then<Void>) {
        loader.list { [self, anchor] result in
            then(
                result.tryMap { listing throws(StoreError) in
                    try check(listing)
                    guard let anchor else { return }
                    try require(anchor, isListed: listing.newest.map { $0 >= anchor } == true)
                })
        }
    }

    /// Fails if the claim is missing. A read costs less than the listing of `checkStore`.
    package func checkClaim(then: @escaping StoreClient.Then<Void>) {
        loader.store.loadClaim(loader.layout.claimKey(id)) { [self] result in
            if case .success(_?) = result { then(.success(())) } else { checkStore(then: then) }
        }
    }

    private func require(_ version: CatalogVersion, isListed: Bool) throws(StoreError) {
        if PlantedBug.tierUnconfirmedCatalog.isPlanted { return }
        guard !isListed, !PlantedBug.tierTrustedAbsence.isPlanted else { return }
        isFenced = true
        throw .vanished(loader.layout.catalogKey(version))
    }

    /// A catalog that no node can read would strand all segments. The first one may contain adopted
    /// entries, so it is parsed; later ones can only outgrow the limits.
    private func checkReadable(_ encoding: CatalogEncoding) throws(StoreError) {
        let catalog = encoding.catalog
        let count = catalog.abandoned.reduce(catalog.segments.count) { $0 + $1.segments.count }
        let isLarge =
            count > CatalogDecoding.maxSegments || encoding.bytes.count > StoredJSON.maxBytes
        guard isLarge || latest?.version.writer != id else { return }
        let pages = Dictionary(catalog.pages.map { ($0.key, $0) }) { $1 }
        _ = try CatalogDecoding(encoding.bytes, key: encoding.key).catalog(pages: pages)
    }

    private func confirm(_ catalog: Catalog, then: @escaping StoreClient.Then<Commit>) {
        loader.list { [self] result in
            then(
                result.tryMap { listing throws(StoreError) -> Commit in
                    try check(listing)
                    for case let version? in [anchor, catalog.version] {
                        try require(version, isListed: listing.contains(.catalog(version)))
                    }
                    isConfirmed = true
                    anchor = catalog.version
                    defer { dropped = [] }
                    return Commit(
                        found: .init(catalog: catalog, isConfirmed: true, listing: listing),
                        dropped: dropped, superseded: listing.keys(supersededBy: catalog))
                })
        }
    }

    private func check(_ listing: CatalogListing) throws(StoreError) {
        if PlantedBug.tierUnconfirmedCatalog.isPlanted { return }
        guard listing.fences(id) || !listing.contains(.claim(id)) else { return }
        isFenced = true
        throw listing.fencing(id) ?? .vanished(loader.layout.claimKey(id))
    }
}

extension CatalogListing {
    /// Returns the error for a writer that a later one has fenced, or `nil` if none has.
    package func fencing(_ writer: WriterID) -> StoreError? {
        guard !PlantedBug.tierUnconfirmedCatalog.isPlanted,
            let later = entries.first(where: { $0.entry.writer > writer })
        else { return nil }
        return StoreError(
            .unavailable,
            "a later leader has written \(later.key), so this node's metadata is out of date")
    }

    /// Returns the keys of the earlier claims, catalogs and pages that `catalog` does not need.
    package func keys(supersededBy catalog: Catalog) -> [String] {
        let pages = Set(catalog.pages.map(\.key))
        return entries.filter { listed in
            switch listed.entry {
            case .claim(let writer): writer < catalog.version.writer
            case .catalog(let version): version < catalog.version
            case .page(let version): version <= catalog.version && !pages.contains(listed.key)
            }
        }.map(\.key)
    }
}

extension CatalogLoader {
    /// Lists the partition's segment objects, and compares them with `catalog`.
    package func sweep(_ catalog: Catalog, then: @escaping StoreClient.Then<Sweep>) {
        let prefix = layout.segmentsPrefix(topic: catalog.topic)
        store.list(prefix) { result in
            result.continuing(then) { objects in
                store.scheduler.inBackground {
                    let keys = objects.map(\.key)
                    let sizes = Dictionary(objects.map { ($0.key, $0.size) }) { $1 }
                    // A restored topic also uses segments under another topic's prefix.
                    let needed = catalog.segments.filter { $0.key.hasPrefix(prefix) }
                    return Sweep(
                        orphans: catalog.unreferencedKeys(among: keys).filter {
                            BucketLayout.segmentKey(ofObject: $0) != nil
                        },
                        missing: needed.filter { !$0.isWhole(among: sizes) })
                } then: { (found: Sweep) in
                    var found = found
                    if PlantedBug.tierUnsweptUpload.isPlanted { found.orphans = [] }
                    then(.success(found))
                }
            }
        }
    }
}

/// The differences between a catalog and a listing of its partition's objects.
package struct Sweep: Sendable {
    /// The keys that the catalog does not name.
    package var orphans: [String]
    /// The segments that the catalog serves, and whose objects are missing or truncated.
    package let missing: [RemoteSegment]
}

extension Catalog {
    /// Returns one entry for each segment that this catalog names and `next` does not.
    fileprivate func segments(missingFrom next: Catalog) -> [RemoteSegment] {
        if abandoned == next.abandoned, next.segments.starts(with: segments) { return [] }
        let abandonedNext = PlantedBug.tierDeletedAbandoned.isPlanted ? [] : next.abandoned
        var seen = Set((next.segments + abandonedNext.flatMap(\.segments)).map(\.key))
        return (segments + abandoned.flatMap(\.segments)).filter { seen.insert($0.key).inserted }
    }
}
