import MartletTesting
import ServiceLifecycle
import TestSupport
import Testing

@testable import MartletClient

/// Tests cancellation, shutdown, and clients that are shared or dropped.
@Suite(.cluster, .timeLimit(.minutes(3))) struct LifetimeTests {
    @Test(arguments: [false, true]) func aCancelledLoopGetsNoFurtherRecord(polls: Bool) async throws
    {
        let topic = try await NumberedTopic(count: 1000, batch: 10)
        let consumer = try topic.reader()
        let handled = try await Task {
            var count = 0
            func handle(_ records: Int) {
                count += records
                if count == 110 { withUnsafeCurrentTask { $0?.cancel() } }
            }
            if polls {
                while let batch = try await consumer.poll(timeout: .seconds(3600)) {
                    handle(batch.records.count)
                }
            } else {
                for try await _ in consumer.records { handle(1) }
            }
            return count
        }.value
        await consumer.close()
        #expect(try await topic.committed() == (polls ? 100 : 109) && handled == 110)
    }

    /// Nothing listens on the port, and every timeout is an hour.
    @Test func callsEndWhenTheirTaskIsCancelled() async throws {
        let hour = Duration.seconds(3600)
        let producer = try Producer(bootstrap: "127.0.0.1:1") {
            $0.maxBlock = hour
            $0.transactionalID = "t"
        }
        let plain = try Producer(bootstrap: "127.0.0.1:1") { $0.maxBlock = hour }
        let consumer = try Consumer(bootstrap: "127.0.0.1:1") {
            $0.apiTimeout = hour
            $0.group = GroupSettings(id: "g")
        }
        let admin = try Admin(bootstrap: "127.0.0.1:1") { $0.apiTimeout = hour }
        let id = TopicPartition(topic: "t", partition: 0)
        let calls: [@Sendable () async throws -> Void] = [
            { try await plain.send("v", to: "t") }, { try await producer.initTransactions() },
            { try await producer.withTransaction { _ in } },
            { try await consumer.commit([id: CommittedOffset(.zero)]) },
            { _ = try await consumer.committed([id]) }, { _ = try await consumer.endOffsets([id]) },
            { _ = try await consumer.partitions(of: "t") }, { _ = try await admin.listTopics() },
            { _ = try await admin.clientInstanceID(timeout: hour) },
        ]
        let tasks = calls.map { call in Task { try await call() } }
        for task in tasks { task.cancel() }
        for task in tasks { await #expect(throws: ClientError.cancelled) { try await task.value } }
        await consumer.close(timeout: .milliseconds(10))
    }

    @Test func closeFlushesInACancelledTaskUntilItsTimeout() async throws {
        let topic = try await NumberedTopic()
        let producer = try Producer(bootstrap: topic.cluster.bootstrap) {
            $0.linger = .seconds(60)
            $0.network.cancellationGrace = .zero
        }
        try await producer.enqueue(ProducerRecord(topic: topic.name, value: "7"))
        try await Task {
            withUnsafeCurrentTask { $0?.cancel() }
            try await producer.close(timeout: .seconds(60))
        }.value
        #expect(try await topic.numbers() == [7])
    }

    @Test func anOutageEndsACancelledFlushAndALimitedClose() async throws {
        let martlet = try await Martlet.run()
        let producer = try Producer(bootstrap: martlet.bootstrap) {
            $0.deliveryTimeout = .seconds(3600)
        }
        try await producer.send("1", to: "t")
        try await martlet.stop()
        try await producer.enqueue(ProducerRecord(topic: "t", value: "2"))
        let tasks = [
            Task { try await producer.flush() }, Task { _ = try await producer.send("3", to: "t") },
        ]
        for task in tasks { task.cancel() }
        for task in tasks { await #expect(throws: ClientError.cancelled) { try await task.value } }
        let error = await #expect(throws: ClientError.self) {
            try await producer.close(timeout: .milliseconds(10))
        }
        #expect(error?.description.contains("records may be unwritten") == true)
    }

    @Test(arguments: [5, 30]) func aGracefulShutdownEndsTheLoop(stop: Int) async throws {
        struct Loop: Service {
            let body: @Sendable () async throws -> Void
            func run() async throws { try await body() }
        }
        let topic = try await NumberedTopic(count: 30)
        let consumer = try topic.reader()
        let handled = Shared(0)
        let loop = Loop {
            for try await _ in consumer.records {
                handled.update { $0 += 1 }
                // At the last record, the shutdown finds the loop waiting instead.
                if handled.value == stop, stop < 30 { try await gracefulShutdown() }
            }
        }
        let group = ServiceGroup(services: [consumer, loop], logger: topic.log.logger)
        let running = Task { try await group.run() }
        try await eventually { handled.value == stop }
        await group.triggerGracefulShutdown()
        try await running.value
        #expect(try await topic.committed() == Int64(stop) && handled.value == stop)
    }

    @Test func aSecondReaderGetsAnError() async throws {
        let topic = try await NumberedTopic()
        let consumer = try topic.reader()
        let results = await withTaskGroup(of: Bool.self) { readers in
            for _ in 0..<2 { readers.addTask { (try? await consumer.numbers(1)) == nil } }
            let failed = await readers.next()
            readers.cancelAll()
            return [failed, await readers.next()]
        }
        #expect(results == [true, false])
    }

    @Test func aDroppedConsumerCommitsAndLeaves() async throws {
        let topic = try await NumberedTopic(count: 30)
        func readAndDrop() async throws {
            let consumer = try topic.member()
            try consumer.subscribe(to: [topic.name])
            _ = try await consumer.numbers(11)
        }
        try await readAndDrop()
        let successor = try topic.member()
        try successor.subscribe(to: [topic.name])
        #expect(try await successor.numbers(20) == Array(10..<30))
        await successor.close()
    }

    @Test func aDroppedProducerFlushes() async throws {
        let topic = try await NumberedTopic()
        weak var loop: ClientLoop<ProducerCore>?
        do {
            let producer = try Producer(bootstrap: topic.cluster.bootstrap) {
                $0.linger = .seconds(3600)
            }
            loop = producer.loop
            try await producer.enqueue(ProducerRecord(topic: topic.name, value: "7"))
        }
        try await eventually { loop == nil }
        #expect(try await topic.numbers() == [7])
    }

    @Test func aClosedConsumerIsFreedAlthoughItsHandlerCapturesIt() async throws {
        let topic = try await NumberedTopic(count: 30)
        weak var loop: ClientLoop<ConsumerCore>?
        try await withConsumer(topic.settings()) { consumer in
            loop = consumer.loop
            try consumer.subscribe(to: [topic.name]) { _ in _ = consumer.assignment }
            _ = try await consumer.poll(timeout: .seconds(3600))
        }
        try await eventually { loop == nil }
    }

    /// Each task flushes only after another one has got the failure.
    @Test func everyTaskLearnsOfItsFailedRecord() async throws {
        let cluster = try testCluster()
        let topic = cluster.newTopic("small")
        let admin = try Admin(bootstrap: cluster.bootstrap)
        _ = try await admin.createTopic(
            topic, partitions: 1, configs: ["max.message.bytes": "1000"])
        let producer = try Producer(bootstrap: cluster.bootstrap, logger: LogLines().logger)
        let enqueued = Shared(0)
        let flushed = Shared(0)
        let tasks = (0..<10).map { index in
            Task {
                let value = String(repeating: "x", count: 2000)
                try await producer.enqueue(ProducerRecord(topic: topic, value: value))
                enqueued.update { $0 += 1 }
                try await eventually { enqueued.value == 10 && flushed.value == index }
                await #expect(throws: ClientError.self) { try await producer.flush() }
                try await producer.enqueue(ProducerRecord(topic: topic, value: "small"))
                try await producer.flush()
                flushed.update { $0 += 1 }
            }
        }
        for task in tasks { try await task.value }
        try await producer.close()
    }

    @Test func aPartitionerChoosesOrDeclines() async throws {
        let topic = try await NumberedTopic(partitions: 3)
        try await withProducer(bootstrap: topic.cluster.bootstrap) {
            $0.partitioner = { record, count in record.value?.first.map { Int32(count) - Int32($0) }
            }
        } run: { producer in
            func send(_ value: [UInt8]) async throws -> Int32 {
                try await producer.send(ProducerRecord(topic: topic.name, value: value)).partition
            }
            let chosen = try await [send([1]), send([3]), send([])]
            #expect(chosen.starts(with: [2, 0]) && (0..<3).contains(chosen[2]))
            await #expect(
                throws: ClientError.invalidRecord("topic \(topic.name) has no partition 3")
            ) { try await send([0]) }
        }
    }
}
