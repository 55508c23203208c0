import KafkaRecords
public import KafkaWire

/// The undecoded data of one partition in a Fetch response.
public struct FetchedChunk: Sendable {
    public var partition: TopicPartition
    /// The partition's seek counter when the data was fetched. The data is stale if the counter has
    /// changed since.
    public var generation: UInt64
    var frame: [UInt8]
    var range: Range<Int>
    /// The requested offset. Earlier records are skipped.
    var fetchOffset: Offset
    /// The aborted transactions, sorted by first offset.
    var aborted: [(producerID: ProducerID, firstOffset: Offset)]
    /// Where decoding continues, if a reader has returned the chunk before its end.
    var cursor: Cursor?
    /// The size of the fetched data in bytes, which counts against the consumer's buffer limit.
    var size: Int { range.count }

    /// A position between two batches.
    struct Cursor: Sendable {
        var position: Int
        /// The index of the next aborted transaction, and the producers of those that are open.
        var nextAborted = 0
        var abortedProducers: Set<ProducerID> = []
    }
}

/// Decodes a chunk one batch at a time. It skips control batches, records before the fetch offset
/// and, with `read_committed`, the records of aborted transactions.
public struct ChunkReader: Sendable {
    private let chunk: FetchedChunk
    private let settings: ConsumerSettings
    private var cursor: FetchedChunk.Cursor
    private var nextOffset: Offset

    public init(_ chunk: FetchedChunk, _ settings: ConsumerSettings) {
        self.chunk = chunk
        self.settings = settings
        cursor = chunk.cursor ?? .init(position: chunk.range.lowerBound)
        nextOffset = chunk.fetchOffset
    }

    public var partition: TopicPartition { chunk.partition }
    public var generation: UInt64 { chunk.generation }

    /// Returns the chunk without the batches that were read, and without the records before
    /// `offset`.
    package func remainder(from offset: Offset? = nil) -> FetchedChunk {
        var rest = chunk
        rest.cursor = cursor
        rest.fetchOffset = offset ?? nextOffset
        return rest
    }

    /// Returns the next batch, or `nil` at the end. A batch may be empty and only advance the
    /// position.
    ///
    /// - Throws: `corruptRecords`, and again on every later call.
    public mutating func next() throws(ClientError) -> ConsumerBatch? {
        let chunk = chunk
        do throws(BatchError) {
            // Safe because `UInt8` has no padding.
            let bytes = unsafe chunk.frame.span.bytes.extracting(
                cursor.position..<chunk.range.upperBound)
            var batches = BatchIterator(bytes)
            guard let element = try batches.next() else { return nil }
            let header = element.header
            if settings.checksCRCs {
                try RecordBatchHeader.verifyCRC(bytes, at: 0, header: header)
            }
            let isWanted = isVisible(header, bytes)
            let batch = ConsumerBatch(
                partition: chunk.partition,
                records: isWanted ? try records(bytes, header) : none(header),
                nextOffset: max(nextOffset, header.nextOffset),
                leaderEpoch: header.magic == 2 ? header.partitionLeaderEpoch : .none,
                generation: chunk.generation)
            cursor.position += element.range.count
            nextOffset = batch.nextOffset
            return batch
        } catch {
            throw .corruptRecords("\(chunk.partition) at offset \(nextOffset): \(error)")
        }
    }

    /// Returns whether the batch's records are visible to the reader, and tracks aborted
    /// transactions.
    private mutating func isVisible(_ header: RecordBatchHeader, _ bytes: RawSpan) -> Bool {
        if settings.isolation == .readCommitted, header.hasProducerID {
            while cursor.nextAborted < chunk.aborted.count,
                chunk.aborted[cursor.nextAborted].firstOffset <= header.lastOffset
            {
                cursor.abortedProducers.insert(chunk.aborted[cursor.nextAborted].producerID)
                cursor.nextAborted += 1
            }
            if header.isControl {
                // The marker ends the producer's aborted transaction.
                cursor.abortedProducers.remove(header.producerID)
            } else if header.isTransactional, cursor.abortedProducers.contains(header.producerID) {
                return false
            }
        }
        return !header.isControl && header.nextOffset > chunk.fetchOffset
    }

    /// Decodes the records of the batch at the start of `bytes`.
    private func records(
        _ bytes: RawSpan, _ header: RecordBatchHeader
    ) throws(BatchError) -> ConsumerBatch.Records {
        // Cap the decoded size of a batch at `Int32.max`, because positions within it are stored as
        // 32-bit integers.
        let limit = min(settings.maxBatchBytes, Int(Int32.max))
        guard header.magic == 2 else { return try legacyRecords(bytes, header, limit) }
        // Uncompressed records are read in place.
        let isPlain = header.compression == .none
        let base = isPlain ? cursor.position + RecordBatchHeader.byteCount : 0
        let first = chunk.fetchOffset
        var layouts: [RecordLayout] = []
        var inflated: [UInt8] = []
        try BatchReader.withPayload(bytes, header: header, limit: limit) {
            payload throws(BatchError) in
            var cursor = try RecordCursor(payload, header: header)
            // Count the per-record index (`RecordLayout`) against the batch size limit, because an
            // entry is larger than the smallest record.
            let room = limit - (isPlain ? 0 : payload.byteCount)
            guard cursor.remainingCount <= room / MemoryLayout<RecordLayout>.stride else {
                throw .invalid(
                    "decoding the batch's \(cursor.remainingCount) records would need more than "
                        + "\(limit) bytes")
            }
            layouts.reserveCapacity(cursor.remainingCount)
            while let fields = try cursor.next() {
                guard fields.offset(in: header) >= first else { continue }
                layouts.append(RecordLayout(fields, header, at: base))
            }
            if !isPlain { inflated = unsafe payload.withUnsafeBytes { unsafe [UInt8]($0) } }
        }
        return ConsumerBatch.Records(
            source: source(header, isPlain ? chunk.frame : inflated), layouts: layouts)
    }

    /// Decodes records of message formats 0 and 1 into one contiguous buffer.
    private func legacyRecords(
        _ bytes: RawSpan, _ header: RecordBatchHeader, _ limit: Int
    ) throws(BatchError) -> ConsumerBatch.Records {
        var layouts: [RecordLayout] = []
        var all: [UInt8] = []
        for record in try BatchReader.records(bytes, limit: limit)
        where record.offset >= chunk.fetchOffset {
            var layout = RecordLayout(offset: record.offset, timestamp: record.timestamp)
            if let key = record.key {
                layout.keyStart = Int32(all.count)
                layout.keySize = Int32(key.count)
                all += key
            }
            if let value = record.value {
                layout.valueStart = Int32(all.count)
                layout.valueSize = Int32(value.count)
                all += value
            }
            layouts.append(layout)
        }
        return ConsumerBatch.Records(source: source(header, all), layouts: layouts)
    }

    private func none(_ header: RecordBatchHeader) -> ConsumerBatch.Records {
        ConsumerBatch.Records(source: source(header, []), layouts: [])
    }

    private func source(_ header: RecordBatchHeader, _ bytes: [UInt8]) -> RecordSource {
        RecordSource(
            chunk.partition,
            leaderEpoch: header.magic == 2 ? header.partitionLeaderEpoch.rawValue : nil,
            timestampType: header.timestampType, bytes: bytes, generation: chunk.generation)
    }
}
