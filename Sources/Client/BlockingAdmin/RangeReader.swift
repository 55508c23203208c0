import MartletClient

/// Reads offset ranges from many partitions concurrently.
package struct RangeReader {
    private let consumer: Consumer

    /// Creates a reader that replaces the consumer's assignment with each read.
    package init(consumer: Consumer) { self.consumer = consumer }

    /// Reads the records whose offsets are in the ranges.
    ///
    /// - Parameter take: receives each record, in offset order per partition. Returning `false`
    ///   stops reading that partition.
    /// - Throws: `timedOut` if reading is not finished by `deadline`; `cancelled`; any other
    ///   consumer error.
    package func read(
        _ ranges: [TopicPartition: Range<Int64>], until deadline: ContinuousClock.Instant,
        _ take: (ConsumerRecord) -> Bool
    ) async throws(ClientError) {
        var open = ranges.filter { !$0.value.isEmpty }
        try consumer.assign(Array(open.keys))
        for (id, range) in open { try consumer.seek(id, to: Offset(range.lowerBound)) }
        while !open.isEmpty {
            if Task.isCancelled { throw .cancelled }
            guard ContinuousClock.now < deadline else {
                throw .timedOut("reading records from \(open.count) partitions")
            }
            let before = open.count
            if let batch = try await consumer.poll(timeout: .milliseconds(100)),
                let range = open[batch.partition]
            {
                var isWanted = batch.nextOffset.rawValue < range.upperBound
                for record in batch.records where range.contains(record.offset.rawValue) {
                    guard take(record) else {
                        isWanted = false
                        break
                    }
                }
                if !isWanted { open[batch.partition] = nil }
            } else {
                // Check the consumer's positions too: a range may end with a transaction marker,
                // which appears in no batch.
                for (id, range) in open {
                    let position = try consumer.position(of: id)?.rawValue ?? range.lowerBound
                    if position >= range.upperBound { open[id] = nil }
                }
            }
            // Drop the fetched data of finished partitions to free the buffer for the others.
            if open.count < before { try consumer.assign(Array(open.keys)) }
        }
    }
}
