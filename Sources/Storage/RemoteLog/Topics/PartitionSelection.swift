import KafkaRecords
import KafkaWire
import LogStorage

/// The records of one partition that a restored topic starts with.
package struct PartitionSelection {
    package let partition: Int32
    package let startOffset: Offset
    package internal(set) var segments: [RemoteSegment]
    /// The first offset of each transaction that is open at the end, which the leader aborts.
    package private(set) var openTransactions: [ProducerID: Offset] = [:]
    /// The catalog that has the records; `nil` if the partition has none.
    package let source: Catalog?
    let epochs: [EpochStart]

    /// Selects a catalog's records or, if `isAbandoned`, the branch that it abandoned last.
    init(partition: Int32, of catalog: Catalog?, isAbandoned: Bool) {
        self.partition = partition
        source = catalog
        let branch = catalog?.abandoned.last
        segments = (isAbandoned ? branch?.segments : catalog?.segments) ?? []
        epochs = (isAbandoned ? branch?.epochs : catalog?.epochs) ?? []
        let first = isAbandoned ? segments.first?.used.lowerBound : nil
        startOffset = max(catalog?.logStartOffset ?? .zero, first ?? .zero)
    }

    /// The offset after the last record.
    package var endOffset: Offset { segments.last?.used.upperBound ?? startOffset }

    /// Returns the selection up to the first batch that has a timestamp after `timeMs`. It
    /// downloads only the segment that has this batch.
    func cut(
        after timeMs: Int64, from index: Int = 0, _ client: StoreClient,
        then: @escaping StoreClient.Then<Self>
    ) {
        guard let index = segments[index...].firstIndex(where: { $0.maxTimestamp > timeMs }) else {
            return then(.success(self))
        }
        var end: Offset?
        scan(segments[index], client) { header in
            guard end == nil, header.maxTimestamp > timeMs, header.nextOffset > startOffset else {
                return
            }
            end = header.baseOffset
        } then: { result in
            result.continuing(then) {
                guard let end else {
                    return cut(after: timeMs, from: index + 1, client, then: then)
                }
                var kept = self
                kept.segments = segments.filter { max($0.used.lowerBound, startOffset) < end }
                if kept.segments.count > index {
                    kept.segments[index].used = segments[index].used.lowerBound..<end
                    kept.segments[index].fingerprint = nil
                }
                then(.success(kept))
            }
        }
    }

    /// Returns the selection with `openTransactions` set.
    func findingOpenTransactions(_ client: StoreClient, then: @escaping StoreClient.Then<Self>) {
        var found = self
        let first = segments.lastIndex { $0.used.upperBound == $0.offsets.upperBound } ?? 0
        inParallel(Array(segments[first...]), limit: 1) { segment, done in
            guard segment.used.upperBound < segment.offsets.upperBound else {
                return client.producerSnapshot(of: segment) { result in
                    done(result.map { found.openTransactions = $0?.openTransactions ?? [:] })
                }
            }
            scan(segment, client, visit: { found.track($0) }, then: done)
        } then: { result in
            then(result.map { found })
        }
    }

    private mutating func track(_ header: RecordBatchHeader) {
        guard header.isTransactional else { return }
        let first = openTransactions[header.producerID] ?? header.baseOffset
        openTransactions[header.producerID] = header.isControl ? nil : first
    }

    private func scan(
        _ segment: RemoteSegment, _ client: StoreClient,
        visit: @escaping (RecordBatchHeader) -> Void, then: @escaping StoreClient.Then<Void>
    ) {
        let visitUsed = { (chunk: SegmentBatches.Chunk) throws(StoreError) -> Void in
            for batch in chunk.batches where segment.used.contains(batch.header.lastOffset) {
                visit(batch.header)
            }
        }
        SegmentBatches(segment, from: client).read(visit: visitUsed, then: then)
    }
}
