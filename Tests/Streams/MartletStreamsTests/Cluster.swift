import MartletClient
import MartletStreams
import MartletTesting
import TestSupport
import Testing

/// The topics of a test's node.
extension Martlet {
    func create(_ topics: String..., partitions: Int32 = 1) async throws {
        let admin = try Admin(bootstrap: bootstrap)
        for topic in topics { try await admin.createTopic(topic, partitions: partitions) }
        await admin.close()
    }

    func write(_ records: [ProducerRecord]) async throws {
        let producer = try Producer(bootstrap: bootstrap)
        for record in records { try await producer.enqueue(record) }
        try await producer.close()
    }

    /// Waits until a topic has at least `count` committed records, and returns those that it read.
    func read(_ topic: String, count: Int) async throws -> [ConsumerRecord] {
        let consumer = try Consumer(bootstrap: bootstrap) {
            $0.offsetReset = .earliest
            $0.isolation = .readCommitted
        }
        try await consumer.assign(topic: topic)
        var records: [ConsumerRecord] = []
        try await eventually("\(count) records in \(topic)") {
            while let batch = try await consumer.poll(timeout: .milliseconds(50)) {
                records += batch.records
            }
            return records.count >= count
        }
        await consumer.close()
        return records
    }

    /// Like `read`, but returns the values as sorted strings.
    func values(_ topic: String, count: Int) async throws -> [String] {
        try await read(topic, count: count).map { String(decoding: $0.value ?? [], as: UTF8.self) }
            .sorted()
    }
}
