public import KafkaRecords
public import KafkaWire

/// Replays the log of a coordinator's partition into a machine.
public struct CoordinatorReplay {
    /// The maximum decompressed size of a batch, in bytes.
    static let decompressedLimit = 256 << 20

    /// The number of records that were skipped because they have no key or are of an unknown type.
    public private(set) var skipped = 0
    /// The offset of the first skipped record, and the reason.
    public private(set) var firstSkipReason: String?
    /// The offset and error of each record that has a known type but cannot be decoded, by key. A
    /// later record with the same key clears the entry.
    private var undecodable: [[UInt8]: (offset: Offset, error: WireError)] = [:]

    /// Describes the first current record that cannot be decoded, such as one of a newer version.
    ///
    /// The machine then holds outdated state for that key, and must not serve or overwrite it.
    public var undecodableRecord: String? {
        undecodable.values.min { $0.offset < $1.offset }.map {
            "the record at offset \($0.offset) is corrupt or was written by a newer version of "
                + "Kafka (\($0.error)); move the partition's leadership to a broker of that version"
        }
    }

    public init() {}

    /// Replays the batches in `bytes` from offset `start` and returns the next offset to read. The
    /// batches must be complete.
    ///
    /// - Throws: `BatchError` for a malformed batch or a wrong CRC. The partition cannot be served.
    public mutating func replay<Machine: CoordinatorMachine>(
        _ bytes: RawSpan, from start: Offset, into machine: Machine
    ) throws(BatchError) -> Offset {
        var next = start
        var batches = BatchIterator(bytes)
        while let batch = try batches.next() {
            let header = batch.header
            next = header.nextOffset
            guard next > start else { continue }
            try RecordBatchHeader.verifyCRC(bytes, at: batch.range.lowerBound, header: header)
            let records = try BatchReader.records(
                bytes, at: batch.range.lowerBound, limit: Self.decompressedLimit)
            for record in records where record.offset >= start {
                if header.isControl {
                    try replayControl(record, header, into: machine)
                } else {
                    replay(record, header, into: machine)
                }
            }
        }
        return next
    }

    private func replayControl<Machine: CoordinatorMachine>(
        _ record: Record, _ header: RecordBatchHeader, into machine: Machine
    ) throws(BatchError) {
        guard let marker = try TransactionMarker(record) else { return }
        machine.replay(
            CoordinatorMarker(
                producerID: header.producerID, producerEpoch: header.producerEpoch,
                marker: marker))
    }

    private mutating func replay<Machine: CoordinatorMachine>(
        _ record: Record, _ header: RecordBatchHeader, into machine: Machine
    ) {
        guard let key = record.key else { return recordSkip("the record has no key", record) }
        let writer: RecordWriter =
            header.isTransactional
            ? .producer(header.producerID, epoch: header.producerEpoch) : .coordinator
        do throws(WireError) {
            // Safe because `UInt8` has no padding.
            let keySpan = unsafe key.span.bytes
            let decoded: Machine.Record?
            if let value = record.value {
                // Safe because `UInt8` has no padding.
                decoded = try Machine.Record.decode(key: keySpan, value: unsafe value.span.bytes)
            } else {
                decoded = try Machine.Record.decode(key: keySpan, value: nil)
            }
            guard let decoded else { return recordSkip("the record has an unknown type", record) }
            machine.replay(decoded, at: record.offset, by: writer)
            if !undecodable.isEmpty { undecodable[Array(key)] = nil }
        } catch {
            undecodable[Array(key)] = (record.offset, error)
        }
    }

    private mutating func recordSkip(_ problem: String, _ record: Record) {
        skipped += 1
        firstSkipReason = firstSkipReason ?? "offset \(record.offset): \(problem)"
    }
}
