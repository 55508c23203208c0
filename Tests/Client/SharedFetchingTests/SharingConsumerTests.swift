import KafkaWire
import Logging
import MartletClient
import MartletTesting
import Testing

@testable import SharedFetching

@Suite(.martlet, .timeLimit(.minutes(2))) struct SharingConsumerTests {
    private let bootstrap: String
    private let fetch: SharedFetch
    private let a = TopicPartition(topic: "a", partition: 0)
    private let b = TopicPartition(topic: "b", partition: 0)

    init() throws {
        bootstrap = try #require(Martlet.current).bootstrap
        let network = NetworkSettings(bootstrap: try BrokerAddress.list(bootstrap))
        fetch = SharedFetch(log: Logger(label: "test")) { ConsumerSettings(network: network) }
    }

    /// Produces `count` records, each in its own batch.
    private func write(_ count: Int, to id: TopicPartition, bytes: Int = 10) async throws {
        let producer = try Producer(bootstrap: bootstrap) { $0.linger = .zero }
        for _ in 0..<count {
            _ = try await producer.send(
                ProducerRecord(topic: id.topic, value: [UInt8](repeating: 7, count: bytes)))
        }
        try await producer.close()
    }

    private func read(_ count: Int, _ reader: SharingConsumer) async throws -> [String] {
        var found: [String] = []
        while found.count < count {
            let batch = try #require(try await reader.poll(timeout: .seconds(30)))
            found += batch.records.map { "\($0.topic)\($0.offset.rawValue)" }
        }
        return found
    }

    private func share(_ partitions: Set<TopicPartition>, _ reader: SharingConsumer) async throws {
        while reader.shared != partitions {
            try #require(try await reader.poll(timeout: .milliseconds(50)) == nil)
        }
    }

    /// Returns a reader that has read each partition's only record and switched to the shared
    /// fetch.
    private func reader(of partitions: TopicPartition...) async throws -> SharingConsumer {
        let reader = SharingConsumer(try Consumer(bootstrap: bootstrap), fetch)
        try reader.assign(from: Dictionary(partitions.map { ($0, Offset(0)) }) { $1 })
        _ = try await read(partitions.count, reader)
        try await share(Set(partitions), reader)
        return reader
    }

    @Test func eachReaderGetsEachRecordOnce() async throws {
        try await write(1, to: a)
        try await write(1, to: b)
        let first = try await reader(of: a, b)
        let second = try await reader(of: a)
        async let early = read(8, first)
        try await write(5, to: a)
        try await write(3, to: b)
        let ofA = ["a1", "a2", "a3", "a4", "a5"]
        let found = try await early
        #expect(found.filter { $0.hasPrefix("a") } == ofA)
        #expect(found.filter { $0.hasPrefix("b") } == ["b1", "b2", "b3"])
        #expect(try await read(5, second) == ofA)
        #expect(first.shared == [a, b] && second.shared == [a])
        #expect(try await second.poll(timeout: .zero) == nil)
        await first.close()
        await second.close()
    }

    @Test func laggingReaderFetchesSeparatelyThenSharesAgain() async throws {
        try await write(1, to: a)
        let quick = try await reader(of: a)
        let slow = try await reader(of: a)
        try await write(2, to: a)
        #expect(try await read(2, slow) == ["a1", "a2"])
        _ = try await read(2, quick)
        for _ in 0..<6 {
            try await write(1, to: a, bytes: SharedFetch.mostBytes / 4)
            _ = try await read(1, quick)
        }
        #expect(quick.shared == [a])
        #expect(try await read(1, slow) == ["a3"])
        #expect(slow.shared.isEmpty)
        #expect(try await read(5, slow) == (4...8).map { "a\($0)" })
        try await share([a], slow)
        try await write(1, to: a)
        #expect(try await read(1, slow) == ["a9"])
        await quick.close()
        await slow.close()
    }

    @Test func seekDoesNotAffectOtherPartitions() async throws {
        try await write(1, to: a)
        try await write(1, to: b)
        let reader = try await reader(of: a, b)
        try await write(2, to: a)
        try await write(2, to: b)
        _ = try await read(4, reader)
        // Seeks to the position that the underlying consumer has had since sharing began.
        try reader.move { [a] consumer throws(ClientError) in try consumer.seek(a, to: Offset(1)) }
        try await write(1, to: b)
        #expect(try await read(3, reader).sorted() == ["a1", "a2", "b3"])
        await reader.close()
    }

    @Test func aRecreatedTopicIsReadFromItsStart() async throws {
        try await write(1, to: a)
        let consumer = try Consumer(bootstrap: bootstrap) { $0.offsetReset = .earliest }
        let reader = SharingConsumer(consumer, fetch)
        try reader.assign(from: [a: Offset(0)])
        _ = try await read(1, reader)
        try await share([a], reader)
        let admin = try Admin(bootstrap: bootstrap)
        try await admin.deleteTopic(a.topic)
        try await write(3, to: a)
        #expect(try await read(1, reader) == ["a0"])
        await reader.close()
    }

    @Test func earlyInterruptEndsOnlyTheNextWait() async throws {
        try await write(1, to: a)
        let reader = try await reader(of: a)
        try reader.move()
        reader.consumer.interrupt()
        #expect(try await reader.consumer.poll(timeout: .seconds(600)) == nil)
        async let next = reader.consumer.poll(timeout: .seconds(600))
        try await write(1, to: a)
        #expect(try await next?.records.map(\.offset) == [Offset(1)])
        await reader.close()
    }

    @Test func waitEndsOnCancellationAndOnClose() async throws {
        try await write(1, to: a)
        let reader = try await reader(of: a)
        let cancelled = Task { try await reader.poll(timeout: .seconds(600)) }
        cancelled.cancel()
        #expect(try await cancelled.value == nil)
        async let closed = reader.poll(timeout: .seconds(600))
        await reader.close()
        #expect(try await closed == nil)
    }
}
