import KafkaRecords
import LogStorage

extension RemoteSegment.Indexes {
    /// The number of entries in a part of an index. Stored checksums depend on it.
    static let partEntries = 1 << 17

    /// Each file's range, and the size of its parts.
    private var files: [(range: Range<Int>, partBytes: Int)] {
        [
            (offset, RemoteIndex.Kind.offset.partBytes),
            (timestamp, RemoteIndex.Kind.timestamp.partBytes), (producerSnapshot, .max),
            (leaderEpoch, .max), (transaction, RemoteIndex.Kind.transaction.partBytes),
        ]
    }

    /// The ranges that readers download with one request, each of which has a checksum.
    var parts: [Range<Int>] { files.flatMap { split($0.range, every: $0.partBytes) } }

    /// The number of `parts`, computed without allocating them.
    var partCount: Int {
        files.reduce(0) { $1.range.isEmpty ? $0 : $0 + ($1.range.count - 1) / $1.partBytes + 1 }
    }
}

extension RemoteSegment {
    /// Verifies the download of one of `indexes.parts`, if the catalog has checksums.
    ///
    /// - Throws: `corrupt`, with the object and the range.
    func verifyIndexPart(_ bytes: [UInt8], at range: Range<Int>) throws(StoreError) {
        guard let indexChecksums else { return }
        let expected = zip(indexes.parts, indexChecksums).first { $0.0 == range }?.1
        guard checksum(bytes) != expected else { return }
        throw damagedIndexes(
            "bytes \(range.lowerBound) to \(range.upperBound - 1) do not match the catalog's "
                + "checksum")
    }

    /// Returns the error for a damaged `.indexes` object.
    func damagedIndexes(_ reason: String) -> StoreError {
        StoreError(
            .corrupt,
            "the object \(indexesKey) is corrupt: \(reason); replace it with an intact copy")
    }
}

extension SegmentExport {
    /// Returns the segment's `RemoteSegment.indexChecksums`. Blocks.
    ///
    /// - Parameter producers: the content of the producer snapshot.
    package func indexChecksums(producers: [UInt8]) throws(FileError) -> [UInt32] {
        var checksums: [UInt32] = []
        func add(_ slice: FileSlice, _ kind: RemoteIndex.Kind) throws(FileError) {
            let range = slice.position..<slice.position + slice.count
            for part in split(range, every: kind.partBytes) {
                let bytes = try slice.file.readBytes(at: part.lowerBound, count: part.count)
                checksums.append(checksum(bytes))
            }
        }
        try add(offsetIndex, .offset)
        try add(timeIndex, .timestamp)
        checksums += [producers, epochCheckpoint].filter { !$0.isEmpty }.map(checksum)
        if let transactionIndex { try add(transactionIndex, .transaction) }
        return checksums
    }
}

private func split(_ range: Range<Int>, every size: Int) -> [Range<Int>] {
    stride(from: range.lowerBound, to: range.upperBound, by: size).map {
        $0..<$0 + min(size, range.upperBound - $0)
    }
}

private func checksum(_ bytes: [UInt8]) -> UInt32 {
    // Bytes have no padding.
    unsafe CRC32C.checksum(bytes.span.bytes)
}
