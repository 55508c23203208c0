import KafkaText
import KafkaWire
import LogStorage
import RemoteLog

/// Fuzz targets for the claims, catalogs and pages of a remote store, and for their keys.
let catalogTargets = [FuzzTarget("remote-catalog", fuzzCatalog)]

/// Checks that a catalog survives a round trip and can be aligned with any log.
private func fuzzCatalog(_ input: RawSpan) {
    let text = String(decoding: input.toArray(), as: UTF8.self)
    _ = BucketLayout.parse(BucketLayout.partitionsPrefix + text)
    _ = BucketLayout.segmentKey(ofObject: text)
    // The input gets a valid checksum, or no mutation would pass that check.
    let members = (try? JSONValue(parsing: input.toArray()))?.object?.members
    let bytes = members.map { StoredJSON.encode($0.map { ($0.name, $0.value) }) }
    let layout = BucketLayout(topicID: KafkaUUID(high: 7, low: 9), partition: 3)
    let key = layout.catalogKey(CatalogVersion(generation: 0, epoch: LeaderEpoch(0), sequence: 1))
    let stored = bytes ?? input.toArray()
    _ = try? Claim(decoding: stored, key: key)
    _ = try? CatalogDecoding.page(stored, key: key)
    guard let catalog = try? CatalogDecoding(stored, key: key).catalog(pages: [:]) else { return }
    let encoded = CatalogEncoding(catalog, pageSize: .max).bytes
    let again = try? CatalogDecoding(encoded, key: key).catalog(pages: [:])
    require(again?.segments == catalog.segments, "the segments changed in a round trip")
    require(again?.abandoned == catalog.abandoned, "the branches changed in a round trip")
    for epochs in [catalog.epochs] + catalog.abandoned.map(\.epochs).prefix(3) {
        let log = Lineage(
            logStartOffset: Offset(5), localStartOffset: Offset(15), endOffset: Offset(25),
            epochs: epochs)
        let segments = CatalogDraft(catalog, for: log, nowMs: 0).aligned.segments
        require(
            zip(segments, segments.dropFirst()).allSatisfy {
                $0.used.upperBound == $1.used.lowerBound
            }, "an aligned catalog is not contiguous")
    }
}
