import MartletClient
import TestSupport
import Testing

/// Calls each overload as a user would, so that an ambiguous one fails to compile.
@Suite(.cluster, .timeLimit(.minutes(2))) struct CallTests {
    @Test func sendsOffsetsToTransactionWithEachOverload() async throws {
        let cluster = try testCluster()
        let topic = try await cluster.topic(partitions: 1)
        let id = TopicPartition(topic: topic, partition: 0)
        let producer = try Producer(bootstrap: cluster.bootstrap) {
            $0.transactionalID = cluster.name("x")
        }
        try await producer.withTransaction { transaction in
            for value in ["0", "1", "2", "3"] {
                try await transaction.enqueue(ProducerRecord(topic: topic, value: value))
            }
        }
        let consumer = try Consumer(bootstrap: cluster.bootstrap) {
            $0.group = GroupSettings(id: cluster.group())
            $0.offsetReset = .earliest
        }
        try consumer.assign([id])
        func committed() async throws -> Offset? {
            try await consumer.committed([id])[id]?.offset
        }
        let batch = try #require(try await consumer.poll(timeout: .seconds(30)))
        try await producer.withTransaction { transaction in
            try await transaction.sendOffsets(after: batch, of: consumer)
        }
        #expect(try await committed() == batch.nextOffset)
        try await producer.withTransaction { transaction in
            try await transaction.sendOffsets(after: batch, batch, of: consumer)
        }
        try consumer.seek(id, to: Offset(2))
        try await producer.withTransaction { transaction in
            try await transaction.sendOffsets(of: consumer)
        }
        #expect(try await committed() == Offset(2))
        try await producer.withTransaction { transaction in
            let group = ConsumerGroupMetadata(groupID: cluster.group())
            try await transaction.sendOffsets([id: CommittedOffset(Offset(1))], of: group)
        }
        #expect(try await committed() == Offset(1))
        await consumer.close()
        try await producer.close()
    }

    @Test func createsRecordsWithEachInitializer() async throws {
        let cluster = try testCluster()
        let topic = try await cluster.topic(partitions: 1)
        let records = [
            ProducerRecord(topic: topic, value: "text"),
            ProducerRecord(topic: topic, key: "k", value: "text"),
            ProducerRecord(topic: topic, key: nil, value: "text"),
            ProducerRecord(topic: topic, key: "k", value: nil),
            ProducerRecord(topic: topic, value: nil),
            ProducerRecord(topic: topic, key: nil, value: nil),
            ProducerRecord(topic: topic, key: [1], value: [2]),
            ProducerRecord(topic: topic, partition: 0, value: [2]),
            try ProducerRecord(topic: topic, json: ["a": 1]),
            try ProducerRecord(topic: topic, key: "k", json: ["a": 1]),
        ]
        #expect(records[3].key == [0x6B] && records[3].value == nil)
        let producer = try Producer(bootstrap: cluster.bootstrap)
        for record in records { try await producer.enqueue(record) }
        _ = try await producer.send("text", to: topic)
        let last = try await producer.send("text", key: "k", to: topic)
        #expect(last.offset == Offset(Int64(records.count) + 1))
        try await producer.close()
    }

    /// Of two static members with the same instance id, the first stays and the second gets an
    /// error (KIP-848).
    @Test func reportsNameAlreadyInUse() async throws {
        let cluster = try testCluster()
        let topic = try await cluster.topic(partitions: 1)
        func member() throws -> Consumer {
            let consumer = try Consumer(bootstrap: cluster.bootstrap) {
                $0.group = GroupSettings(id: cluster.group())
                $0.group?.groupProtocol = .consumer
                $0.group?.instanceID = "one"
            }
            try consumer.subscribe(to: [topic])
            return consumer
        }
        let first = try member()
        try await eventually { first.assignment.count == 1 }
        let second = try member()
        do {
            _ = try await second.poll(timeout: .seconds(30))
            Issue.record("nothing was reported")
        } catch {
            #expect(error.kafkaError == .unreleasedInstanceID)
        }
        #expect(first.assignment.count == 1)
        await first.close()
        try await eventually { second.assignment.count == 1 }
        await second.close()
    }
}
