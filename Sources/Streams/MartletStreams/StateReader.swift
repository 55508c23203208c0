import ClientCore
import KafkaWire
import Logging
import MartletClient

/// Reads changelog topics and the topics of global tables.
struct StateReader {
    private let consumer: Consumer
    /// Used only for offset requests, which would wait behind a fetch on the connections of
    /// `consumer`.
    private let offsetConsumer: Consumer

    init(_ settings: StreamsSettings, _ log: Logger) throws(ClientError) {
        var reading = ConsumerSettings(network: settings.network)
        reading.offsetReset = .earliest
        offsetConsumer = try Consumer(reading, logger: log)
        if settings.guarantee == .exactlyOnce { reading.isolation = .readCommitted }
        consumer = try Consumer(reading, logger: log)
    }

    /// Assigns these partitions. Newly added ones start at the given offset.
    func assign(_ positions: [TopicPartition: Offset]) throws {
        let known = Set(consumer.assignment)
        try consumer.assign(Array(positions.keys))
        for (partition, offset) in positions where !known.contains(partition) {
            try consumer.seek(partition, to: offset)
        }
    }

    /// Passes the next batch of records to `take`.
    ///
    /// - Returns: the number of records; 0 on a timeout.
    func readNext(
        _ timeout: Duration, _ take: (ConsumerRecord) throws -> Void
    ) async throws -> Int {
        guard let batch = try await consumer.poll(timeout: timeout) else { return 0 }
        for record in batch.records { try take(record) }
        return batch.records.count
    }

    /// Returns whether all partitions have been read up to these end offsets.
    func hasReached(_ ends: [TopicPartition: Offset]) throws -> Bool {
        for (partition, end) in ends where end > Offset(0) {
            // Compare the consumer's position, because the last offset may be a transaction marker,
            // which a poll never returns.
            guard let position = try consumer.position(of: partition), position >= end else {
                return false
            }
        }
        return true
    }

    /// Returns the end offsets including uncommitted records. The last stable offset could be too
    /// low: a killed instance's open transaction may precede records that its successor committed.
    func ends(of partitions: [TopicPartition]) async throws -> [TopicPartition: Offset] {
        partitions.isEmpty ? [:] : try await offsetConsumer.endOffsets(partitions)
    }

    /// Returns the same offsets, but not from a deposed leader, whose state would be incomplete.
    func ends(
        of partitions: [TopicPartition], confirmedBy admin: Admin
    ) async throws -> [TopicPartition: Offset] {
        try await admin.confirmedEndOffsets(partitions, for: consumer)
    }

    func partitions(of topics: [String]) async throws -> [TopicPartition] {
        var partitions: [TopicPartition] = []
        for topic in topics { partitions += try await consumer.partitions(of: topic) }
        return partitions
    }

    func close() async {
        await consumer.close()
        await offsetConsumer.close()
    }
}
