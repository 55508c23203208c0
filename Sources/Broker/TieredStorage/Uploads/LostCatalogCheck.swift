import KafkaWire
import RemoteLog

extension CatalogLoader {
    /// Fails if a partition without a catalog has complete segments that Martlet uploaded. A new
    /// first catalog would make them orphans, although they may be the only copy of their records.
    func checkNoCatalogIsLost(topic: String, then: @escaping StoreClient.Then<Void>) {
        store.list(layout.segmentsPrefix(topic: topic)) { result in
            result.continuing(then) { objects in
                guard let key = objects.map(\.key).first(where: Self.isMartletsManifest) else {
                    return then(.success(()))
                }
                // A later leader may have written its first catalog and segments meanwhile.
                list { result in
                    result.continuing(then) { listing in then(.failure(failure(key, listing))) }
                }
            }
        }
    }

    private func failure(_ key: String, _ listing: CatalogListing) -> StoreError {
        guard listing.newest == nil else {
            return StoreError(.unavailable, "another leader has written the first catalog")
        }
        return StoreError(
            .corrupt,
            "\(key) exists, but \(layout.catalogsPrefix) has no catalog; restore the catalog, or "
                + "discard the segments that Martlet uploaded by moving them out of the store")
    }

    private static func isMartletsManifest(_ key: String) -> Bool {
        guard key.hasSuffix(".rsm-manifest"), let segment = BucketLayout.segmentKey(ofObject: key),
            let id = KafkaUUID(String(segment.suffix(22)))
        else { return false }
        return SegmentManifest.isMartlets(id)
    }
}
