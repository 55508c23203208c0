import KafkaWire

/// A listing of one partition's claims, catalogs and pages.
package struct CatalogListing: Sendable {
    /// The objects whose names belong to the layout, in key order.
    package let entries: [(key: String, entry: BucketLayout.Entry)]

    /// Parses a listing of `BucketLayout.catalogsPrefix`.
    package init(_ objects: [ListedObject], _ layout: BucketLayout) {
        let length = layout.catalogsPrefix.utf8.count
        entries = objects.compactMap { object in
            BucketLayout.entry(named: object.key[...].utf8.dropFirst(length)).map {
                (object.key, $0)
            }
        }
    }

    /// The greatest writer of any object.
    package var greatestWriter: WriterID? { entries.map(\.entry.writer).max() }

    /// The version of the current catalog.
    package var newest: CatalogVersion? {
        entries.compactMap { listed -> CatalogVersion? in
            if case .catalog(let version) = listed.entry { version } else { nil }
        }.max()
    }

    /// Returns whether an object is listed.
    package func contains(_ entry: BucketLayout.Entry) -> Bool {
        entries.contains { $0.entry == entry }
    }

    /// Returns whether the listing has this catalog, or a later one of the same writer.
    package func reaches(_ version: CatalogVersion) -> Bool {
        entries.contains { listed in
            guard case .catalog(let found) = listed.entry else { return false }
            return found.writer == version.writer && found >= version
        }
    }

    /// Returns whether the listing reaches the catalog, and its writer's claim is the greatest. If
    /// either is missing, the catalog is in another store, such as an empty mount point.
    package func confirms(_ version: CatalogVersion) -> Bool {
        let isListed = contains(.claim(version.writer)) && reaches(version)
        return !fences(version.writer) && (isListed || PlantedBug.tierTrustedAbsence.isPlanted)
    }

    /// Returns whether a later writer has claimed the partition.
    package func fences(_ writer: WriterID) -> Bool {
        entries.contains { $0.entry.writer > writer }
    }
}

/// Reads a partition's current catalog. It does not retry failed requests.
package struct CatalogLoader {
    /// The state of a partition in the store.
    package struct Found: Sendable {
        /// The newest catalog; `nil` if the partition has none.
        package var catalog: Catalog?
        /// Whether every later catalog is derived from `catalog` (ADR 44).
        package var isConfirmed: Bool
        /// The last listing.
        package var listing: CatalogListing
    }

    /// How often a load starts again because the leader deleted the catalog that it had listed.
    private static let maxAttempts = 5
    private static let parallelPages = 8

    package let store: StoreClient
    package let layout: BucketLayout

    package init(_ store: StoreClient, topicID: KafkaUUID, partition: Int32) {
        self.store = store
        layout = BucketLayout(topicID: topicID, partition: partition)
    }

    /// Loads the newest catalog, or `nil` if there is none. Its records are valid in the history
    /// of its epochs, but a later leader may omit its last segments.
    ///
    /// - Parameter known: An earlier result, whose objects are not read again.
    package func newest(known: Catalog? = nil, then: @escaping StoreClient.Then<Catalog?>) {
        load(known: known) { result in then(result.map(\.catalog)) }
    }

    /// Loads the newest catalog and checks whether it is confirmed.
    package func inspect(after earlier: Found? = nil, then: @escaping StoreClient.Then<Found>) {
        load(known: earlier?.catalog) { result in
            guard case .success(var found) = result, let catalog = found.catalog,
                catalog === earlier?.catalog
            else { return confirm(result, then: then) }
            // This listing began after the catalog was first seen.
            found.isConfirmed =
                earlier?.isConfirmed == true || found.listing.confirms(catalog.version)
            then(.success(found))
        }
    }

    /// Lists the partition's claims, catalogs and pages.
    package func list(then: @escaping StoreClient.Then<CatalogListing>) {
        store.list(layout.catalogsPrefix) { result in
            then(result.map { CatalogListing($0, layout) })
        }
    }

    /// Lists the partition and reads its newest catalog, without confirming it.
    func load(known: Catalog?, attempt: Int = 1, then: @escaping StoreClient.Then<Found>) {
        list { result in
            result.continuing(then) { listing in
                func finish(_ catalog: Catalog?) {
                    then(.success(Found(catalog: catalog, isConfirmed: false, listing: listing)))
                }
                guard let version = listing.newest else { return finish(nil) }
                if let known, known.version == version { return finish(known) }
                read(version, known: known) { result in
                    switch result {
                    case .success(let catalog): finish(catalog)
                    case .failure(let error):
                        guard error.kind == .notFound, attempt < Self.maxAttempts else {
                            return then(.failure(error))
                        }
                        load(known: known, attempt: attempt + 1, then: then)
                    }
                }
            }
        }
    }

    /// Reads one catalog with its pages.
    package func read(
        _ version: CatalogVersion, known: Catalog? = nil, then: @escaping StoreClient.Then<Catalog>
    ) {
        let key = layout.catalogKey(version)
        store.get(key) { result in
            let decoded = result.tryMap { bytes throws(StoreError) in
                try CatalogDecoding(bytes, key: key)
            }
            decoded.continuing(then) { root in
                var pages = Dictionary((known?.pages ?? []).map { ($0.key, $0) }) { $1 }
                let missing = root.pageKeys.filter { pages[$0] == nil }
                inParallel(missing, limit: Self.parallelPages) { key, done in
                    store.get(key) { result in
                        done(
                            result.tryMap { bytes throws(StoreError) in
                                pages[key] = try CatalogDecoding.page(bytes, key: key)
                            })
                    }
                } then: { result in
                    then(result.tryMap { _ throws(StoreError) in try root.catalog(pages: pages) })
                }
            }
        }
    }

    private func confirm(
        _ loaded: Result<Found, StoreError>, then: @escaping StoreClient.Then<Found>
    ) {
        guard case .success(let found) = loaded, let catalog = found.catalog,
            !found.listing.fences(catalog.version.writer)
        else { return then(loaded) }
        list { result in
            then(
                result.map {
                    Found(catalog: catalog, isConfirmed: $0.confirms(catalog.version), listing: $0)
                })
        }
    }
}
