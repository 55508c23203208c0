import KafkaRecords
import KafkaWire
import LogStorage

/// Compares entries of transaction indexes with consecutive batches of a log.
///
/// Only a batch that exists can contradict an entry, because compaction removes records and
/// markers, and a transaction may extend beyond the batches.
struct AbortCheck {
    private let start: Offset
    /// The entries whose first offset, and whose marker, the batches have not reached yet.
    private var starting: ArraySlice<AbortedTransaction>
    private var ending: ArraySlice<AbortedTransaction>
    /// The first offset seen of each open transaction, and each producer's latest marker.
    private var open: [ProducerID: Offset] = [:]
    private var markers: [ProducerID: Offset] = [:]

    /// - Parameters:
    ///   - aborted: ordered by the offsets of the markers.
    ///   - start: the offset below which batches are ignored.
    init(_ aborted: [AbortedTransaction], from start: Offset) {
        self.start = start
        starting = aborted.sorted { $0.firstOffset < $1.firstOffset }[...]
        ending = aborted[...]
    }

    /// Returns whether the next batch agrees with the entries.
    ///
    /// - Parameter control: the bytes of the batch, if it is a control batch.
    mutating func accepts(_ header: RecordBatchHeader, control: [UInt8]?) -> Bool {
        let producer = header.producerID
        let offset = header.baseOffset
        guard offset >= start else { return true }
        while let entry = starting.first, entry.firstOffset <= header.lastOffset {
            starting.removeFirst()
            guard entry.firstOffset >= offset else { continue }
            guard entry.firstOffset == offset, entry.producerID == producer, control == nil,
                header.isTransactional, open[producer] == nil
            else { return false }
        }
        while let entry = ending.first, entry.lastOffset < offset { ending.removeFirst() }
        let entry = ending.first.flatMap { $0.lastOffset <= header.lastOffset ? $0 : nil }
        if let control { return acceptsMarker(header, Self.type(of: control), entry) }
        if header.isTransactional, header.recordCount > 0, open[producer] == nil {
            open[producer] = offset
        }
        return entry == nil
    }

    private mutating func acceptsMarker(
        _ header: RecordBatchHeader, _ type: ControlRecordType?, _ entry: AbortedTransaction?
    ) -> Bool {
        let first = open.removeValue(forKey: header.producerID)
        let previous = markers.updateValue(header.baseOffset, forKey: header.producerID)
        guard let entry else { return type != .abort || first == nil }
        if let first, entry.firstOffset > first { return false }
        if let previous, entry.firstOffset <= previous { return false }
        return type != .commit && entry.producerID == header.producerID
            && open.values.allSatisfy { entry.lastStableOffset <= $0 }
    }

    /// Returns `nil` for a batch without a readable marker, which cannot contradict an index.
    private static func type(of batch: [UInt8]) -> ControlRecordType? {
        // Bytes have no padding.
        let records = try? BatchReader.records(unsafe batch.span.bytes, limit: batch.count)
        return records?.first.flatMap { try? ControlRecordType.parse($0) }
    }
}

extension CachedBlock {
    /// Returns `corrupt` if a batch from `start` on contradicts the aborted transactions, or the
    /// error of reading the block. Blocks.
    func conflict(
        with aborted: [AbortedTransaction], from start: Offset, in segment: RemoteSegment
    ) -> StoreError? {
        var check = AbortCheck(aborted, from: start)
        var batches = BatchBuffer(file, size: size)
        var position = 0
        do throws(StoreError) {
            while position < size {
                let header = try batches.header(at: position)
                let control = header.isControl ? try batches.batch(header, at: position) : nil
                guard check.accepts(header, control: control) else {
                    return StoreError(
                        .corrupt,
                        "the transaction index in the object \(segment.indexesKey), or that of a "
                            + "later segment, contradicts the batch at offset "
                            + "\(header.baseOffset); run martlet remote-storage verify --deep")
                }
                position += header.sizeInBytes
            }
            return nil
        } catch {
            return error
        }
    }
}
