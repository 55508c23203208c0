import KafkaProtocol
import KafkaWire

/// Matches the acquired offsets in a ShareFetch response with the records of its batches. The
/// batches may contain records that were not acquired, and lack offsets that were.
struct Acquisition {
    private(set) var records: [AcquiredRecord] = []
    /// The acquired offsets without a record: transaction markers and compacted records.
    private(set) var gaps: [ClosedRange<Int64>] = []
    /// The acquired offsets from the first corrupt batch on. They may have records, so they must
    /// not be acknowledged as gaps.
    private(set) var unreadable: [ClosedRange<Int64>] = []
    private(set) var error: ClientError?
    /// The size of the batches.
    private(set) var byteCount = 0
    /// The acquired offsets that have not been matched yet, in ascending order.
    private var remaining: ArraySlice<ShareFetchResponse.AcquiredRecords>

    /// - Parameter number: identifies this acquisition among those of the consumer.
    init(
        _ data: ShareFetchResponse.PartitionData, of partition: SharedPartition, _ frame: [UInt8],
        number: UInt64, _ settings: ShareConsumerSettings
    ) {
        remaining = data.acquiredRecords.sorted { $0.firstOffset < $1.firstOffset }[...]
        var covered: Int64 = -1
        for range in remaining {
            guard range.firstOffset > covered, range.firstOffset <= range.lastOffset,
                range.lastOffset < .max
            else {
                error = .malformedResponse(
                    "the acquired offsets of \(partition.name) overlap or are out of range")
                return
            }
            covered = range.lastOffset
        }
        if case .inFrame(let range) = data.records, let first = remaining.first {
            byteCount = range.count
            let chunk = FetchedChunk(
                partition: partition.name, generation: 0, frame: frame, range: range,
                fetchOffset: Offset(first.firstOffset), aborted: [])
            read(chunk, of: partition, number: number, settings)
        }
        let rest = remaining.map { $0.firstOffset...$0.lastOffset }
        if error == nil { gaps += rest } else { unreadable = rest }
    }

    private mutating func read(
        _ chunk: FetchedChunk, of partition: SharedPartition, number: UInt64,
        _ settings: ShareConsumerSettings
    ) {
        var decoding = ConsumerSettings(network: settings.network)
        decoding.checksCRCs = settings.checksCRCs
        decoding.maxBatchBytes = settings.maxBatchBytes
        var reader = ChunkReader(chunk, decoding)
        do throws(ClientError) {
            while !remaining.isEmpty, let batch = try reader.next() {
                for record in batch.records {
                    guard let count = match(record.offset.rawValue) else { continue }
                    records.append(
                        AcquiredRecord(
                            record: record, deliveryCount: count, partition: partition,
                            acquisition: number))
                }
            }
        } catch { self.error = error }
    }

    /// Records the acquired offsets below `offset` as gaps. Returns the delivery count if `offset`
    /// was acquired.
    private mutating func match(_ offset: Int64) -> Int? {
        while let range = remaining.first, range.firstOffset <= offset {
            if range.firstOffset < offset {
                gaps.append(range.firstOffset...min(range.lastOffset, offset - 1))
            }
            if range.lastOffset <= offset {
                remaining.removeFirst()
            } else {
                remaining[remaining.startIndex].firstOffset = offset + 1
            }
            if offset <= range.lastOffset { return Int(range.deliveryCount) }
        }
        return nil
    }
}
