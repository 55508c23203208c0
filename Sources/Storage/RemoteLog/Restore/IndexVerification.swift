import KafkaRecords
import KafkaWire
import LogStorage

/// Compares a segment's `.indexes` object with its checksums and with the segment's batches.
struct IndexVerification {
    private let segment: RemoteSegment
    /// The entries that the batches have not reached yet.
    private var offsets: ArraySlice<(offset: Offset, position: Int)>
    private var times: ArraySlice<(timestamp: Int64, offset: Offset)>
    private var aborts: AbortCheck
    private var maxTimestamp = RecordBatchHeader.noTimestamp
    /// Whether a header lacked its largest timestamp, which the index then has from the records.
    private var hasUnknownTimestamps = false

    /// Parses the object.
    ///
    /// - Throws: `corrupt` for a wrong checksum or a malformed transaction index.
    init(_ bytes: [UInt8], of segment: RemoteSegment, logStartOffset: Offset) throws(StoreError) {
        func content(_ range: Range<Int>) -> ArraySlice<UInt8> {
            bytes[range.clamped(to: bytes.indices)]
        }
        let all = segment.indexes
        let base = segment.offsets.lowerBound
        for part in all.parts { try segment.verifyIndexPart(Array(content(part)), at: part) }
        var transactions = RemoteIndex()
        try transactions.append(Array(content(all.transaction)), .transaction, of: segment)
        self.segment = segment
        aborts = AbortCheck(transactions.aborted, from: logStartOffset)
        // Apache Kafka pads an index with zeros.
        offsets = ArraySlice(
            IndexContents.offsets(content(all.offset), baseOffset: base)
                .filter { $0.position != 0 || $0.offset != base })
        times = ArraySlice(
            IndexContents.timestamps(content(all.timestamp), baseOffset: base)
                .filter { $0.timestamp != 0 || $0.offset != base })
    }

    /// Compares the next batches.
    ///
    /// - Throws: `corrupt` if one contradicts an index.
    mutating func compare(_ chunk: SegmentBatches.Chunk) throws(StoreError) {
        for batch in chunk.batches {
            let header = batch.header
            func require(_ agrees: Bool, _ index: String, _ segment: RemoteSegment)
                throws(StoreError)
            {
                guard !agrees else { return }
                throw segment.damagedIndexes(
                    "its \(index) index contradicts the batch at offset \(header.baseOffset)")
            }
            let position = chunk.position + batch.range.lowerBound
            let control = header.isControl ? Array(chunk.bytes[batch.range]) : nil
            try require(acceptsOffsets(header, at: position), "offset", segment)
            try require(acceptsTimes(header), "time", segment)
            try require(aborts.accepts(header, control: control), "transaction", segment)
        }
    }

    /// Ends the comparison.
    ///
    /// - Throws: `corrupt` if an entry points beyond the last batch.
    func finish() throws(StoreError) {
        guard let offset = offsets.first?.offset ?? times.first?.offset else { return }
        throw segment.damagedIndexes("its entry for offset \(offset) matches no batch")
    }

    private mutating func acceptsOffsets(_ header: RecordBatchHeader, at position: Int) -> Bool {
        guard let entry = offsets.first, entry.position <= position else { return true }
        offsets.removeFirst()
        // Apache Kafka may index several batches with the first position and the last offset.
        return entry.position == position && entry.offset >= header.baseOffset
            && entry.offset < offsets.first?.offset ?? segment.offsets.upperBound
    }

    private mutating func acceptsTimes(_ header: RecordBatchHeader) -> Bool {
        maxTimestamp = max(maxTimestamp, header.maxTimestamp)
        hasUnknownTimestamps = hasUnknownTimestamps || header.hasInvalidMaxTimestamp
        while let entry = times.first, entry.offset <= header.lastOffset {
            times.removeFirst()
            guard entry.timestamp >= maxTimestamp,
                entry.timestamp == maxTimestamp || hasUnknownTimestamps
            else { return false }
        }
        return true
    }
}
