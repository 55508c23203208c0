import KafkaRecords

/// Fuzz targets for each decompressor with an output limit, and for each codec's round trip.
let codecTargets =
    CompressionType.allCases.filter { $0 != .none }.map { type in
        FuzzTarget("decompress-\(type.name)") { fuzzDecompress($0, type) }
    } + [FuzzTarget("compress", fuzzCompress)]

/// Fuzzes a decompressor. The first two input bytes set the output limit; the rest is the
/// compressed data.
private func fuzzDecompress(_ bytes: RawSpan, _ type: CompressionType) {
    guard bytes.byteCount >= 2 else { return }
    let limit = (Int(bytes.byte(0)) << 8 | Int(bytes.byte(1))) * 4
    let stored = bytes.extracting(2..<bytes.byteCount)
    do throws(CompressionError) {
        let output = try Compression.decompress(stored, from: type, limit: limit)
        require(
            output.count <= limit,
            "decompression produced \(output.count) bytes, above the limit of \(limit)")
        output.withSpan { expectRoundTrip($0, type, level: nil) }
    } catch {
        if case .failed(let reason) = error { require(false, reason) }
    }
}

private func fuzzCompress(_ bytes: RawSpan) {
    guard bytes.byteCount >= 2 else { return }
    let types = CompressionType.allCases
    let type = types[Int(bytes.byte(0)) % types.count]
    // Limit the level, because high zstd levels take seconds just to set up their memory.
    let level = type.levels.map { max($0.lowerBound, -10) + Int(bytes.byte(1)) % 17 }
    expectRoundTrip(
        bytes.extracting(2..<bytes.byteCount), type,
        level: level.flatMap { type.accepts(level: $0) ? $0 : nil })
}

private func expectRoundTrip(_ bytes: RawSpan, _ type: CompressionType, level: Int?) {
    let count = bytes.byteCount
    guard let packed = try? Compression.compress(bytes, as: type, level: level) else {
        return require(false, "\(type.name) cannot compress \(count) bytes")
    }
    packed.withSpan { packed in
        let again = try? Compression.decompress(packed, from: type, limit: count)
        require(again != nil, "\(type.name) cannot decompress its own output")
    }
    let original = bytes.toArray()
    packed.withSpan { packed in
        let again = try? Compression.decompress(packed, from: type, limit: count)
        require(again == original, "\(type.name) changed the data in a round trip")
        guard count > 0 else { return }
        let cut = try? Compression.decompress(packed, from: type, limit: count - 1)
        require(
            cut == nil,
            "\(type.name) decompressed \(count) bytes although the limit was one byte less")
    }
}
