import KafkaRecords
import KafkaWire

/// Computes the digests of a query from batches, in one or more passes.
///
/// In each pass, the caller adds batches in offset order until `nextOffset` returns `nil`, and then
/// calls `finishPass`.
package struct DigestBuilder {
    /// The number of keys that one pass tracks by default, in about 50 MB.
    package static let defaultMaxKeys = 1_500_000

    /// One digest for each range of the query. Complete once `finishPass` has returned `false`.
    package private(set) var digests: [RangeDigest]
    /// Whether a record had no key, which suggests that the log was never compacted.
    package private(set) var hasKeylessRecords = false
    private let query: DigestQuery
    private var values: FinalValues

    /// Starts the first pass.
    package init(_ query: DigestQuery, maxKeys: Int = defaultMaxKeys) {
        self.query = query
        digests = Array(repeating: RangeDigest(), count: query.ranges.count)
        values = FinalValues(maxKeys: maxKeys)
    }

    /// Returns the first offset from `offset` that the pass needs, or `nil` if there is none.
    package func nextOffset(from offset: Offset) -> Offset? {
        let index = query.form == .records ? query.firstRange(endingAfter: offset) : 0
        guard index < query.ranges.count, offset < query.end else { return nil }
        return max(offset, query.ranges[index].lowerBound)
    }

    /// Adds the next batch, whose CRC the caller has checked. A malformed one counts by its bytes.
    ///
    /// - Throws: an error if its records take more than `limit` bytes when decompressed.
    package mutating func add(_ batch: [UInt8], _ header: RecordBatchHeader, limit: Int)
        throws(BatchError)
    {
        do throws(BatchError) {
            // Bytes have no padding.
            let records = try unsafe BatchReader.records(batch.span.bytes, limit: limit)
            for record in records where record.offset < query.end {
                if record.key == nil { hasKeylessRecords = true }
                switch query.form {
                case .records: addRecord(record, header)
                case .finalValues: try addValue(record, header)
                }
            }
        } catch {
            if case .compression(.tooLarge) = error { throw error }
            if values.isFirstPass { addMalformed(batch, header) }
        }
    }

    /// Ends a pass. Returns whether another one is needed.
    package mutating func finishPass() -> Bool {
        guard query.form == .finalValues else { return false }
        let query = query
        var sums = digests
        defer { digests = sums }
        return values.finishPass { entry in
            if let index = query.range(of: entry.offset) { sums[index].add(entry.hash) }
        }
    }

    private mutating func addRecord(_ record: Record, _ header: RecordBatchHeader) {
        guard let index = query.range(of: record.offset) else { return }
        var hash = contentHash(of: record, header)
        hash.absorb(number: header.producerID.rawValue)
        hash.absorb(number: Int64(header.producerEpoch))
        hash.absorb(number: (header.isTransactional ? 1 : 0) + (header.isControl ? 2 : 0))
        digests[index].add(hash.finish().low)
    }

    private mutating func addValue(_ record: Record, _ header: RecordBatchHeader) throws(BatchError)
    {
        if header.isControl {
            let type = try ControlRecordType.parse(record)
            guard type == .commit || type == .abort else { return }
            return values.end(header.producerID, isCommit: type == .commit)
        }
        // The cleaner drops a record without a key.
        guard let bytes = record.key else { return }
        var keyHash = newHash
        keyHash.absorb(bytes)
        let key = keyHash.finish().low
        guard values.tracks(key) else { return }
        var hash = contentHash(of: record, header)
        let value = record.value == nil ? FinalValues.Entry.deleted : hash.finish().low | 1
        values.add(
            .init(offset: record.offset, hash: value), key: key,
            transaction: header.isTransactional ? header.producerID : nil)
    }

    private mutating func addMalformed(_ batch: [UInt8], _ header: RecordBatchHeader) {
        var hash = newHash
        // The CRC covers neither the leader epoch nor the fields before it.
        hash.absorb(Array(batch.dropFirst(16)))
        let sum = hash.finish().low
        for (index, range) in query.ranges.enumerated() {
            let first = header.baseOffset
            let end = header.nextOffset
            let shared = min(end, range.upperBound) - max(first, range.lowerBound)
            if shared > 0 { digests[index].add(sum, records: shared) }
        }
    }

    private var newHash: SipHash { SipHash(k0: query.secret, k1: ~query.secret) }

    private func contentHash(of record: Record, _ header: RecordBatchHeader) -> SipHash {
        var hash = newHash
        hash.absorb(number: record.offset.rawValue)
        hash.absorb(number: record.timestamp)
        hash.absorb(number: header.timestampType == .logAppendTime ? 1 : 0)
        hash.absorb(field: record.key)
        hash.absorb(field: record.value)
        hash.absorb(number: Int64(record.headers.count))
        for header in record.headers {
            hash.absorb(field: Array(header.key.utf8))
            hash.absorb(field: header.value)
        }
        return hash
    }
}

extension DigestQuery {
    /// Returns the index of the range that contains `offset`.
    fileprivate func range(of offset: Offset) -> Int? {
        let index = firstRange(endingAfter: offset)
        return index < ranges.count && ranges[index].contains(offset) ? index : nil
    }
}

extension SipHash {
    fileprivate mutating func absorb(number: Int64) { absorb(word: UInt64(bitPattern: number)) }

    /// Adds bytes after their length, so that the fields of a record cannot run into each other.
    fileprivate mutating func absorb(field: [UInt8]?) {
        absorb(number: Int64(field?.count ?? -1))
        if let field { absorb(field) }
    }
}
