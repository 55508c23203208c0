import KafkaProtocol
import KafkaRecords
import KafkaWire

/// One batch of the metadata log, decoded.
public struct MetadataBatch: Sendable {
    public var baseOffset: Offset
    public var lastOffset: Offset
    public var epoch: LeaderEpoch
    /// Milliseconds since 1970.
    public var timestamp: Int64
    /// The size of the batch in the log, in bytes.
    public var byteCount: Int
    public var records: [MetadataRecord] = []
    public var controls: [QuorumControlRecord] = []

    /// The maximum decompressed size of a batch, in bytes.
    static let decompressedLimit = 64 << 20

    static func control(
        _ controls: [QuorumControlRecord], at offset: Offset, epoch: LeaderEpoch, now: Int64
    ) throws(QuorumError) -> [UInt8] {
        var builder = RecordBatchBuilder(
            .init(baseOffset: offset, partitionLeaderEpoch: epoch, isControl: true))
        for control in controls {
            let value: [UInt8]
            do { value = try control.value() } catch { throw .encode(error) }
            builder.append(timestamp: now, key: control.key, value: value)
        }
        do { return try builder.finish() } catch { throw .batch(error) }
    }

    static func data(
        _ records: [MetadataRecord], at offset: Offset, epoch: LeaderEpoch, now: Int64,
        version: (MetadataRecord) -> Int16
    ) throws(QuorumError) -> [UInt8] {
        var builder = RecordBatchBuilder(.init(baseOffset: offset, partitionLeaderEpoch: epoch))
        for record in records {
            let value: [UInt8]
            do { value = try record.encoded(version: version(record)) } catch {
                throw .encode(error)
            }
            builder.append(timestamp: now, key: nil, value: value)
        }
        do { return try builder.finish() } catch { throw .batch(error) }
    }

    /// Decodes the batches in `bytes` in order, verifying every checksum.
    static func all(in bytes: [UInt8], path: String) throws(QuorumError) -> [MetadataBatch] {
        let (batches, size) = try whole(in: bytes, path: path)
        guard size == bytes.count else {
            throw .corrupt(path, "\(bytes.count - size) unexpected bytes follow the last batch")
        }
        return batches
    }

    /// Decodes the complete batches in `bytes` and returns them with their total size.
    static func whole(
        in bytes: [UInt8], path: String
    ) throws(QuorumError) -> (batches: [MetadataBatch], size: Int) {
        var decoded: [MetadataBatch] = []
        // Safe because `UInt8` has no padding.
        let span = unsafe bytes.span.bytes
        var batches = BatchIterator(span)
        while true {
            do {
                guard let next = try batches.next() else { break }
                decoded.append(try MetadataBatch(span.extracting(next.range), next.header))
            } catch {
                throw .corrupt(path, "invalid batch at byte \(batches.position): \(error)")
            }
        }
        return (decoded, batches.position)
    }

    /// Returns the headers of the complete batches in `bytes`, verifying every checksum.
    static func headers(in bytes: [UInt8], path: String) throws(QuorumError) -> [RecordBatchHeader]
    {
        var headers: [RecordBatchHeader] = []
        // Safe because `UInt8` has no padding.
        let span = unsafe bytes.span.bytes
        var batches = BatchIterator(span)
        do throws(BatchError) {
            while let batch = try batches.next() {
                try RecordBatchHeader.verifyCRC(span.extracting(batch.range), header: batch.header)
                headers.append(batch.header)
            }
        } catch {
            throw .corrupt(path, "invalid batch: \(error)")
        }
        return headers
    }

    init(
        baseOffset: Offset, lastOffset: Offset, epoch: LeaderEpoch, timestamp: Int64,
        byteCount: Int, records: [MetadataRecord] = [], controls: [QuorumControlRecord] = []
    ) {
        self.baseOffset = baseOffset
        self.lastOffset = lastOffset
        self.epoch = epoch
        self.timestamp = timestamp
        self.byteCount = byteCount
        self.records = records
        self.controls = controls
    }

    private init(_ bytes: RawSpan, _ header: RecordBatchHeader) throws {
        try RecordBatchHeader.verifyCRC(bytes, header: header)
        baseOffset = header.baseOffset
        lastOffset = header.lastOffset
        epoch = header.partitionLeaderEpoch
        timestamp = header.maxTimestamp
        byteCount = bytes.byteCount
        guard header.isControl else {
            records = try Self.records(in: bytes, header).get()
            return
        }
        for record in try BatchReader.records(bytes, limit: Self.decompressedLimit) {
            if let control = try QuorumControlRecord(record) { controls.append(control) }
        }
    }

    /// Decodes the values of a data batch in place, since every broker decodes every record.
    private static func records(
        in bytes: RawSpan, _ header: RecordBatchHeader
    ) throws(BatchError) -> Result<[MetadataRecord], WireError> {
        try BatchReader.withPayload(bytes, header: header, limit: decompressedLimit) {
            (payload) throws(BatchError) -> Result<[MetadataRecord], WireError> in
            var cursor = try RecordCursor(payload, header: header)
            var records: [MetadataRecord] = []
            records.reserveCapacity(cursor.remainingCount)
            while let fields = try cursor.next() {
                guard let value = fields.value else { continue }
                do throws(WireError) {
                    records.append(try MetadataRecord(decoding: payload.extracting(value)))
                } catch {
                    return .failure(error)
                }
            }
            return .success(records)
        }
    }
}
