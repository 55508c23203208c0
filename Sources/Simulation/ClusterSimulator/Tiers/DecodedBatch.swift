import KafkaRecords
import KafkaWire

/// A record batch from a response, a replica or the store.
struct DecodedBatch {
    let header: RecordBatchHeader
    let records: [Record]

    /// Decodes consecutive batches, and verifies their checksums.
    static func all(in bytes: [UInt8]) throws(BatchError) -> [DecodedBatch] {
        // Safe because `UInt8` has no padding.
        let span = unsafe bytes.span.bytes
        var batches: [DecodedBatch] = []
        var iterator = BatchIterator(span)
        while let batch = try iterator.next() {
            let bytes = span.extracting(batch.range)
            try RecordBatchHeader.verifyCRC(bytes, header: batch.header)
            let records = try BatchReader.records(bytes, limit: 16 << 20)
            batches.append(DecodedBatch(header: batch.header, records: records))
        }
        return batches
    }

    /// Returns the last committed value of each key that is not deleted.
    static func lastValues(of batches: [DecodedBatch]) -> [[UInt8]: [UInt8]] {
        var committed: [Record] = []
        var open: [ProducerID: [Record]] = [:]
        for batch in batches {
            let producer = batch.header.producerID
            if batch.header.isControl {
                let marker = batch.records.first.flatMap { try? TransactionMarker($0) }
                guard let marker, let records = open.removeValue(forKey: producer) else { continue }
                if marker.isCommit { committed += records }
            } else if batch.header.isTransactional {
                open[producer, default: []] += batch.records
            } else {
                committed += batch.records
            }
        }
        var values: [[UInt8]: [UInt8]] = [:]
        for record in committed.sorted(by: { $0.offset < $1.offset }) {
            values[record.key ?? []] = record.value
        }
        return values
    }
}
