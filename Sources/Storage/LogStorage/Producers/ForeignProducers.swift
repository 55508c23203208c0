import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Ends the work of another cluster's producers, after a restore or the promotion of a link. The
/// markers reach every replica and every replay of the log.
extension PartitionLog {
    /// Aborts the open transactions, which no local coordinator knows. Returns their producers.
    ///
    /// - Parameter now: milliseconds since 1970.
    @discardableResult
    package func abortOpenTransactions(
        in epoch: LeaderEpoch, now: Int64
    ) throws(AppendError) -> [ProducerState] {
        let open = producersInTransaction()
        for producer in open {
            try appendAbort(
                producer.producerID, producer.producerEpoch,
                coordinatorEpoch: max(0, producer.coordinatorEpoch), in: epoch, now: now)
        }
        return open
    }

    /// Clears the epochs and sequences of the producers below `limit`, with a marker of epoch -1.
    /// A local producer with the same ID would be fenced, or lose records as duplicates.
    package func resetProducers(
        below limit: ProducerID, in epoch: LeaderEpoch, now: Int64
    ) throws(AppendError) {
        for producer in producerStates
        where producer.producerID < limit && producer.producerEpoch >= 0 {
            try appendAbort(producer.producerID, -1, coordinatorEpoch: -1, in: epoch, now: now)
        }
    }

    private func appendAbort(
        _ id: ProducerID, _ producerEpoch: Int16, coordinatorEpoch: Int32, in epoch: LeaderEpoch,
        now: Int64
    ) throws(AppendError) {
        let batch: [UInt8]
        do {
            batch = try TransactionMarker(isCommit: false, coordinatorEpoch: coordinatorEpoch)
                .batch(
                    producerID: id, producerEpoch: producerEpoch, timestamp: now,
                    baseOffset: logEndOffset, partitionLeaderEpoch: epoch)
        } catch {
            throw .kafka(.unknownServerError, "an abort marker cannot be built: \(error)")
        }
        // Bytes have no padding.
        _ = try unsafe appendReplicated(batch.span.bytes)
    }
}
