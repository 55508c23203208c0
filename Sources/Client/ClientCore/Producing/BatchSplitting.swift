import KafkaRecords
import KafkaWire

extension ProducerCore {
    /// Replaces a batch that exceeds its topic's size limit with two halves (KIP-126).
    ///
    /// The halves keep its sequence numbers, so that later batches stay in order. A batch that may
    /// already have been written is not split, because the broker could not deduplicate its halves.
    /// - Returns: whether the batch was split.
    mutating func split(
        _ batch: ProducerBatch, of queue: PartitionQueue, _ error: ClientError, _ now: ClientInstant
    ) -> Bool {
        switch error.kafkaError {
        case .messageTooLarge, .recordListTooLarge: break
        default: return false
        }
        guard batch.count > 1, !batch.mayBeWritten,
            let place = queue.unacknowledged.firstIndex(where: { $0 === batch }),
            let halves = try? batch.halves(settings)
        else { return false }
        if let sequence = batch.sequence {
            var next = sequence
            for half in halves {
                half.assign(
                    queue.producerID, epoch: queue.producerEpoch, sequence: next,
                    isTransactional: transaction != nil)
                next = RecordBatchHeader.sequence(next, plus: half.count)
            }
        }
        for half in halves {
            half.place = batch.place
            half.senders = batch.senders
            half.attempts = 1
            half.retryAt = now
        }
        queue.unacknowledged.replaceSubrange(place...place, with: halves)
        incomplete += 1
        waits.batchSplit(batch.number)
        return true
    }
}

extension ProducerBatch {
    /// Splits an encoded batch into two encoded halves, which together count as many bytes against
    /// `buffer.memory` as it did.
    fileprivate func halves(_ settings: ProducerSettings) throws -> [ProducerBatch] {
        let bytes = bytes
        // Safe because `UInt8` has no padding.
        let records = try unsafe BatchReader.records(bytes.span.bytes, limit: Int(Int32.max))
        let middle = records.count / 2
        let first = try part(records[..<middle], settings)
        let second = try part(records[middle...], settings)
        first.reserved = reserved / 2
        second.reserved = reserved - first.reserved
        return [first, second]
    }

    private func part(
        _ records: ArraySlice<Record>, _ settings: ProducerSettings
    ) throws -> ProducerBatch {
        let layouts = Int32(records.startIndex)..<Int32(records.endIndex)
        let part = ProducerBatch(
            number: number, created: created, settings,
            waiters: waiters.filter { layouts.contains($0.place) }.map {
                RecordWaiter(
                    handler: $0.handler, timestamp: $0.timestamp,
                    place: $0.place - layouts.lowerBound)
            })
        for record in records { part.append(record) }
        try part.seal()
        return part
    }
}
