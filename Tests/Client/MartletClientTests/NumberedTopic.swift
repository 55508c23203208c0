import Logging
import MartletClient
import Synchronization
import TestSupport
import Testing

/// A topic whose values are consecutive numbers, with a group of its own.
struct NumberedTopic: Sendable {
    let cluster: TestCluster
    let name: String
    let group: String
    let partitions: [TopicPartition]
    let log = LogLines()

    /// Creates a topic with `count` records in each partition.
    init(_ base: String = "t", partitions: Int32 = 1, count: Int = 0, batch: Int = 100) async throws
    {
        cluster = try testCluster()
        let name = try await cluster.topic(base, partitions: partitions)
        self.name = name
        group = cluster.group(base)
        self.partitions = (0..<partitions).map { TopicPartition(topic: name, partition: $0) }
        try await fill(0..<count * Int(partitions), batch: batch)
    }

    /// Writes the numbers to the partitions in turn, in batches of at most `batch` records.
    func fill(_ numbers: Range<Int>, batch: Int = 100, padding: Int = 0) async throws {
        try await withProducer(bootstrap: cluster.bootstrap) {
            $0.linger = .seconds(5)
        } run: { producer in
            for (index, number) in numbers.enumerated() {
                try await producer.enqueue(
                    ProducerRecord(
                        topic: name, partition: Int32(number % partitions.count),
                        key: [UInt8](repeating: 0, count: padding), value: Array("\(number)".utf8)))
                if (index + 1) % (batch * partitions.count) == 0 { try await producer.flush() }
            }
        }
    }

    /// Deletes the topic, and lets the first of these numbers create it again.
    func recreate(with numbers: Range<Int>) async throws {
        let admin = try Admin(bootstrap: cluster.bootstrap)
        let id = try await admin.listTopics().first { $0.name == name }?.id
        try await admin.deleteTopic(name)
        try await eventually {
            try await !admin.listTopics().contains { $0.name == name && $0.id == id }
        }
        try await fill(numbers)
    }

    /// Returns the settings of a member of the group.
    func settings(_ kind: GroupProtocol = .classic) throws -> ConsumerSettings {
        var settings = try ConsumerSettings(properties: ["bootstrap.servers": cluster.bootstrap])
        settings.group = GroupSettings(id: group)
        settings.group?.groupProtocol = kind
        settings.group?.heartbeatInterval = .milliseconds(100)
        settings.offsetReset = .earliest
        settings.isolation = .readCommitted
        return settings
    }

    /// Returns a member of the group that has not subscribed yet.
    func member(
        _ kind: GroupProtocol = .classic, _ configure: (inout ConsumerSettings) -> Void = { _ in }
    ) throws -> Consumer {
        var settings = try settings(kind)
        configure(&settings)
        return try Consumer(settings, logger: log.logger)
    }

    /// Returns a consumer that commits to the group, and is assigned all partitions.
    func reader(_ configure: (inout ConsumerSettings) -> Void = { _ in }) throws -> Consumer {
        let consumer = try member(.classic, configure)
        try consumer.assign(partitions)
        return consumer
    }

    /// Returns the sum of the group's committed offsets.
    func committed(through admin: Admin? = nil) async throws -> Int64 {
        let admin = try admin ?? Admin(bootstrap: cluster.bootstrap)
        return try await admin.listGroupOffsets(group).values.reduce(0) { $0 + $1.offset.rawValue }
    }

    /// Returns the numbers of all committed records, sorted. It waits for open transactions.
    func numbers() async throws -> [Int] {
        let ends = try await Consumer(bootstrap: cluster.bootstrap).endOffsets(partitions)
        let consumer = try reader { $0.group = nil }
        var numbers: [Int] = []
        while try ends.contains(where: { try consumer.position(of: $0) ?? .zero < $1 }) {
            try Task.checkCancellation()
            numbers += try await consumer.poll(timeout: .milliseconds(20))?.numbers ?? []
        }
        await consumer.close()
        return numbers.sorted()
    }
}

extension ConsumerRecord {
    /// The value of a record of a `NumberedTopic`.
    var number: Int { Int(String(decoding: value ?? [], as: UTF8.self)) ?? -1 }
}

extension ConsumerBatch {
    var numbers: [Int] { records.map(\.number) }
}

extension Consumer {
    /// Returns the numbers of the next `count` records.
    func numbers(_ count: Int) async throws -> [Int] {
        var numbers: [Int] = []
        for try await record in records.prefix(count) { numbers.append(record.number) }
        return numbers
    }

    /// Returns the next batch.
    func nextBatch() async throws -> ConsumerBatch {
        try #require(try await batches.first { _ in true })
    }
}

/// A value that tasks share.
final class Shared<Value: Sendable>: Sendable {
    private let mutex: Mutex<Value>

    init(_ value: Value) { mutex = Mutex(value) }

    var value: Value { mutex.withLock { $0 } }

    func update(_ body: (inout Value) -> Void) { mutex.withLock { body(&$0) } }
}
