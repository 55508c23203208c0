import KafkaWire
import LogStorage
import RemoteLog

/// Fuzz targets for the segment manifests of Aiven's plug-in.
let manifestTargets = [FuzzTarget("segment-manifest", fuzzManifest)]

/// Checks that a manifest is consistent and survives a round trip.
private func fuzzManifest(_ bytes: RawSpan) {
    guard let manifest = try? SegmentManifest(parsing: bytes.toArray(), segmentKey: "k") else {
        return
    }
    let segment = manifest.segment
    require(!segment.offsets.isEmpty, "a segment has no offsets")
    require(manifest.logBytes >= 0 && manifest.indexesBytes >= 0, "an object has a negative size")
    require(
        manifest.epochs.allSatisfy { segment.offsets.contains($0.startOffset) },
        "an epoch starts outside its segment")
    guard !segment.isCompressed else { return }
    let again = try? SegmentManifest(parsing: manifest.bytes, segmentKey: "k")
    require(again?.epochs == manifest.epochs, "the epochs changed in a round trip")
    require(again?.segment.offsets == segment.offsets, "the offsets changed in a round trip")
    require(again?.segment.size == segment.size, "the size changed in a round trip")
}
