import KafkaText
import StreamsCore

/// Fuzz targets for the bytes that MartletStreams reads from changelogs and committed offsets.
let streamsTargets = [
    FuzzTarget("streams-record-context", fuzzRecordContext),
    FuzzTarget("streams-suppress-buffer", fuzzSuppressBuffer),
    FuzzTarget("streams-join-buffer", fuzzJoinBuffer),
    FuzzTarget("streams-offset-metadata", fuzzOffsetMetadata),
]

/// Checks that valid input, once serialized again, survives a round trip.
private func requireRoundTrip(
    _ bytes: [UInt8], _ name: String, _ rewrite: ([UInt8]) throws -> [UInt8]
) {
    guard let written = try? rewrite(bytes) else { return }
    require((try? rewrite(written)) == written, "\(name) changed in a round trip")
}

private func fuzzRecordContext(_ bytes: RawSpan) {
    requireRoundTrip(bytes.toArray(), "a record context", StoredBytes.recordContext)
}

/// Reads the input in the formats of both libraries. A converted value must be readable.
private func fuzzSuppressBuffer(_ bytes: RawSpan) {
    let bytes = bytes.toArray()
    requireRoundTrip(bytes, "a suppressed update", StoredBytes.heldChange)
    guard let converted = try? StoredBytes.convertSuppressed(bytes) else { return }
    require(
        (try? StoredBytes.heldChange(converted)) == converted,
        "a converted update changed in a round trip")
}

/// Reads the input as a key and a value of a grace period's buffer, and as unmatched records.
private func fuzzJoinBuffer(_ bytes: RawSpan) {
    let bytes = bytes.toArray()
    if let key = try? StoredBytes.bufferKey(bytes) {
        require(key == bytes, "a buffer's key changed in a round trip")
    }
    requireRoundTrip(bytes, "a buffered value", StoredBytes.bufferedValue)
    guard let values = try? StoredBytes.unmatchedValues(bytes) else { return }
    let size = values.reduce(0) { $0 + 4 + $1.count }
    require(size <= bytes.count, "the unmatched records are larger than their list")
}

/// Reads the input both as the metadata and as the bytes that the metadata encodes in Base64.
private func fuzzOffsetMetadata(_ bytes: RawSpan) {
    let bytes = bytes.toArray()
    for metadata in [String(decoding: bytes, as: UTF8.self), Base64.encode(bytes)] {
        guard let written = StoredBytes.offsetMetadata(metadata) else { continue }
        require(
            StoredBytes.offsetMetadata(written) == written,
            "offset metadata changed in a round trip")
    }
}
