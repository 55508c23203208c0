import TestSupport
import Testing

@testable import MartletClient

/// Tests that clients which have been used are freed, whether they are closed or only dropped.
@Suite(.cluster, .timeLimit(.minutes(3))) struct DeallocationTests {
    /// The timer of the poll is still set at the end.
    @Test(arguments: [true, false]) func aConsumerIsFreed(closes: Bool) async throws {
        let topic = try await NumberedTopic(count: 30)
        weak var loop: ClientLoop<ConsumerCore>?
        weak var waiters: ConsumerWaiters?
        weak var progress: ReadProgress?
        do {
            let consumer = try topic.reader()
            loop = consumer.loop
            waiters = consumer.runner.waiters
            progress = consumer.runner.progress
            #expect(try await consumer.poll(timeout: .seconds(3600)) != nil)
            if closes { await consumer.close() }
        }
        try await eventually { loop == nil && waiters == nil && progress == nil }
    }

    @Test func aClosedConsumerIsFreedAlthoughItsPredicateCapturesIt() async throws {
        let topic = try await NumberedTopic(count: 1)
        weak var loop: ClientLoop<ConsumerCore>?
        try await withConsumer(topic.settings()) { consumer in
            loop = consumer.loop
            try consumer.subscribe(pattern: topic.name) { $0 == topic.name && !consumer.isClosed }
            _ = try await consumer.poll(timeout: .seconds(3600))
        }
        try await eventually { loop == nil }
    }

    @Test(arguments: [true, false]) func aShareConsumerIsFreed(closes: Bool) async throws {
        let topic = try await NumberedTopic()
        weak var loop: ClientLoop<ShareConsumerCore>?
        weak var waiters: ShareWaiters?
        do {
            let consumer = try ShareConsumer(
                bootstrap: topic.cluster.bootstrap, group: topic.group, topics: [topic.name])
            loop = consumer.runner.loop
            waiters = consumer.runner.waiters
            _ = try await consumer.poll(timeout: .milliseconds(10))
            if closes {
                consumer.onAcknowledgement { _ in _ = consumer.assignment }
                try await consumer.close()
            }
        }
        try await eventually { loop == nil && waiters == nil }
    }

    @Test(arguments: [true, false]) func aProducerIsFreed(closes: Bool) async throws {
        let topic = try await NumberedTopic()
        weak var loop: ClientLoop<ProducerCore>?
        weak var calls: ProducerCalls?
        do {
            let producer = try Producer(bootstrap: topic.cluster.bootstrap)
            loop = producer.loop
            calls = producer.calls
            try await producer.send("1", to: topic.name)
            if closes { try await producer.close(timeout: .seconds(3600)) }
        }
        try await eventually { loop == nil && calls == nil }
    }

    @Test(arguments: [true, false]) func anAdminClientIsFreed(closes: Bool) async throws {
        weak var loop: ClientLoop<AdminCore>?
        do {
            let admin = try Admin(bootstrap: testCluster().bootstrap)
            loop = admin.loop
            _ = try await admin.describeCluster()
            if closes { await admin.close() }
        }
        try await eventually { loop == nil }
    }
}
