import KafkaWire
import LogStorage

/// The producer state at the end of a remote segment.
package struct RemoteSnapshot: Sendable {
    /// The contents of the snapshot file.
    package let bytes: [UInt8]
    /// The first offset of each open transaction.
    package private(set) var openTransactions: [ProducerID: Offset] = [:]
    /// The producers that have an open transaction or a marker.
    package private(set) var transactionalProducers: [ProducerID] = []

    /// The first offset of the earliest open transaction; `nil` if none is open.
    package var firstOpenOffset: Offset? { openTransactions.values.min() }

    fileprivate init(_ bytes: [UInt8], key: String) throws(StoreError) {
        self.bytes = bytes
        do throws(WireError) {
            for producer in try ProducerSnapshot.decode(bytes) {
                openTransactions[producer.producerID] = producer.currentTxnFirstOffset
                if producer.currentTxnFirstOffset != nil || producer.coordinatorEpoch >= 0 {
                    transactionalProducers.append(producer.producerID)
                }
            }
        } catch {
            throw StoreError(.corrupt, "the producer snapshot in \(key) is invalid: \(error)")
        }
    }
}

extension StoreClient {
    /// Downloads and validates a segment's producer snapshot; `nil` if the segment has none.
    package func producerSnapshot(of segment: RemoteSegment, then: @escaping Then<RemoteSnapshot?>)
    {
        let key = segment.indexesKey
        let range = segment.indexes.producerSnapshot
        guard !range.isEmpty else { return then(.success(nil)) }
        get(key, range: range) { result in
            let decode: @Sendable () -> Result<RemoteSnapshot?, StoreError> = {
                result.tryMap { bytes throws(StoreError) -> RemoteSnapshot? in
                    let snapshot = try RemoteSnapshot(bytes, key: key)
                    try segment.verifyIndexPart(bytes, at: range)
                    return snapshot
                }
            }
            scheduler.inBackground(decode, then: then)
        }
    }
}
