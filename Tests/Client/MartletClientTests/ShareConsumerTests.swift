import Logging
import MartletClient
import ServiceLifecycle
import Synchronization
import TestSupport
import Testing

/// Tests the share consumer against a real broker.
@Suite(.cluster, .timeLimit(.minutes(3))) struct ShareConsumerTests {
    /// A topic with one partition, and a share group that reads it from the start.
    private struct Queue {
        let bootstrap: String
        let topic: String
        let group: String

        init(_ values: [String]) async throws {
            let cluster = try #require(TestCluster.current)
            bootstrap = cluster.bootstrap
            group = cluster.group()
            topic = try await cluster.topic(partitions: 1)
            let admin = try Admin(bootstrap: bootstrap)
            let resource = ConfigResource.group(group)
            let key = "share.auto.offset.reset"
            try await admin.alterConfigs([resource: [key: .set("earliest")]])[resource]?.get()
            try await eventually {
                try await admin.describeConfigs([resource], names: [key])[resource]?.get().first?
                    .value == "earliest"
            }
            await admin.close()
            let producer = try Producer(bootstrap: bootstrap)
            for value in values {
                try await producer.enqueue(ProducerRecord(topic: topic, value: Array(value.utf8)))
            }
            try await producer.close()
        }

        func consumer(
            _ configure: (inout ShareConsumerSettings) -> Void = { _ in }
        ) throws -> ShareConsumer {
            try ShareConsumer(
                bootstrap: bootstrap, group: group, topics: [topic], configure: configure)
        }

        func expectNoMembers() async throws {
            let admin = try Admin(bootstrap: bootstrap)
            try await eventually {
                try await admin.describeShareGroups([group])[group]?.get().members == []
            }
            await admin.close()
        }

        func expectLag(_ lag: Int64) async throws {
            let admin = try Admin(bootstrap: bootstrap)
            try await eventually {
                try await admin.listShareGroupOffsets(group).values.map(\.lag) == [lag]
            }
            await admin.close()
        }
    }

    private struct HandlerFailure: Error {}

    @Test func acceptsReleasesAndRejects() async throws {
        let queue = try await Queue(["0", "1", "2"])
        let consumer = try queue.consumer()
        var seen: [String] = []
        for try await delivery in consumer {
            seen.append(
                "\(try #require(try delivery.json(as: Int.self)))#\(delivery.deliveryCount)")
            switch (delivery.offset.rawValue, delivery.deliveryCount) {
            case (1, 1): try await delivery.release()
            case (2, _): try await delivery.reject()
            default:
                try await delivery.renew()
                try await delivery.accept()
            }
            await #expect(throws: ClientError.self) { try await delivery.accept() }
            if seen.count == 4 { consumer.stop() }
        }
        #expect(seen.sorted() == ["0#1", "1#1", "1#2", "2#1"])
        try await consumer.close()
        try await queue.expectLag(0)
    }

    @Test func implicitModeAcceptsThePreviousDeliveryButNotTheLast() async throws {
        let queue = try await Queue(["a", "b", "c"])
        let first = try queue.consumer { $0.acknowledgementMode = .implicit }
        for try await delivery in first where delivery.offset == Offset(2) { break }
        try await first.close()
        let second = try queue.consumer { $0.acknowledgementMode = .implicit }
        let again = try await second.poll(timeout: .seconds(120))
        #expect(again.map(\.value) == [Array("c".utf8)] && again.map(\.deliveryCount) == [2])
        try await second.flush()
        try await queue.expectLag(0)
        try await second.close()
    }

    @Test func workerLimitsConcurrencyAndRetriesFailures() async throws {
        let queue = try await Queue((0..<200).map { "\($0)" })
        let consumer = try queue.consumer()
        let state = Mutex((running: 0, peak: 0, done: Set<Offset>(), retried: 0))
        try await consumer.process(concurrency: 4) { delivery in
            state.withLock {
                $0.running += 1
                $0.peak = max($0.peak, $0.running)
            }
            defer { state.withLock { $0.running -= 1 } }
            try await eventually { state.withLock { $0.peak >= 4 } }
            if delivery.offset.rawValue % 50 == 7 {
                if delivery.deliveryCount == 1 { throw HandlerFailure() }
                state.withLock { $0.retried += 1 }
            }
            let count = state.withLock {
                $0.done.insert(delivery.offset)
                return $0.done.count
            }
            if count == 200 { consumer.stop() }
        }
        #expect(state.withLock { $0.peak } == 4)
        #expect(state.withLock { $0.retried } == 4)
        try await queue.expectLag(0)
    }

    @Test func gracefulShutdownWaitsForTheHandler() async throws {
        struct Worker: Service {
            let consumer: ShareConsumer
            let started: AsyncStream<Void>.Continuation

            func run() async throws {
                try await consumer.process { _ in
                    started.finish()
                    try await gracefulShutdown()
                }
            }
        }
        let queue = try await Queue(["a", "b"])
        let (starts, started) = AsyncStream.makeStream(of: Void.self)
        let services = ServiceGroup(
            services: [Worker(consumer: try queue.consumer(), started: started)],
            logger: .init(label: "services"))
        async let run: Void = services.run()
        for await _ in starts {}
        await services.triggerGracefulShutdown()
        try await run
        // The second record may have been handled too, if the handler ended before the consumer.
        let next = try queue.consumer()
        let producer = try Producer(bootstrap: queue.bootstrap)
        _ = try await producer.send("c", to: queue.topic)
        try await producer.close()
        #expect(try await next.poll(timeout: .seconds(120)).first?.offset ?? .zero > .zero)
        try await next.close()
    }

    @Test func deallocationLeavesTheGroupWithoutAccepting() async throws {
        let queue = try await Queue(["a"])
        let count = try await queue.consumer { $0.acknowledgementMode = .implicit }
            .poll(timeout: .seconds(120)).count
        #expect(count == 1)
        try await queue.expectNoMembers()
        let next = try queue.consumer()
        #expect(try await next.poll(timeout: .seconds(120)).first?.offset == .zero)
        try await next.close()
    }

    @Test func iteratorsAndDeliveriesKeepTheConsumerOpen() async throws {
        let queue = try await Queue(["a"])
        func receive() async throws -> ShareDelivery? {
            var iterator = try queue.consumer().makeAsyncIterator()
            return try await iterator.next()
        }
        try await receive()?.enqueue(.accept)
        try await queue.expectNoMembers()
        try await queue.expectLag(0)
    }

    @Test func cancellationEndsTheIteration() async throws {
        let consumer = try await Queue([]).consumer()
        let reader = Task { try await consumer.reduce(0) { count, _ in count + 1 } }
        try await eventually { !consumer.assignment.isEmpty }
        reader.cancel()
        #expect(try await reader.value == 0)
        try await consumer.close()
        try await consumer.close()
        #expect(try await consumer.poll(timeout: .seconds(120)).isEmpty)
    }
}
