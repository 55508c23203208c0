import MartletClient
import NIOCore
import TestSupport
import Testing

/// Tests when a record is handed out, processed and committed (Deliveries.md).
@Suite(.cluster, .timeLimit(.minutes(3))) struct DeliveryTests {
    @Test func commitAfterIncludesTheDelivery() async throws {
        let topic = try await NumberedTopic(count: 300)
        for run in 0..<2 {
            let consumer = try topic.reader()
            let batch = try await consumer.nextBatch()
            #expect(batch.numbers == Array(run * 100..<run * 100 + 100))
            #expect(try await consumer.commit(after: batch))
            await consumer.close()
        }
        let consumer = try topic.reader()
        let record = try #require(try await consumer.records.first { $0.number == 210 })
        #expect(try await consumer.commit(after: record))
        #expect(record.valueBuffer == ByteBuffer(string: "210"))
        await consumer.close()
        #expect(try await topic.committed() == 211)
    }

    @Test func commitAfterMovesBackOnlyAfterASeek() async throws {
        let topic = try await NumberedTopic(count: 20, batch: 10)
        let consumer = try topic.reader { $0.group?.commitsAutomatically = false }
        let first = try await consumer.nextBatch()
        let second = try await consumer.nextBatch()
        for batch in [second, first] { #expect(try await consumer.commit(after: batch)) }
        #expect(try await topic.committed() == 20)
        try consumer.seek(topic.partitions[0], to: .zero)
        try await consumer.commit(after: consumer.nextBatch())
        #expect(try await topic.committed() == 10)
    }

    @Test func anEndedTransactionWritesNothingIntoTheNext() async throws {
        let topic = try await NumberedTopic()
        try await withProducer(bootstrap: topic.cluster.bootstrap) {
            $0.transactionalID = topic.group
        } run: { producer in
            let ended = try await producer.withTransaction { $0 }
            try await producer.withTransaction { transaction in
                await #expect(throws: ClientError.self) {
                    try await ended.enqueue(ProducerRecord(topic: topic.name, value: "1"))
                }
                try await transaction.enqueue(ProducerRecord(topic: topic.name, value: "2"))
            }
        }
        #expect(try await topic.numbers() == [2])
    }

    @Test func periodicCommitsSeeProgressWithinABatch() async throws {
        let topic = try await NumberedTopic(count: 100)
        let consumer = try topic.reader { $0.group?.commitInterval = .milliseconds(20) }
        _ = try await consumer.numbers(31)
        try await eventually { try await topic.committed() == 30 }
        await consumer.close()
    }

    @Test func rewindDeliversTheUncommittedRecordsAgain() async throws {
        let topic = try await NumberedTopic(count: 200, batch: 10)
        let consumer = try topic.reader { $0.group?.commitsAutomatically = false }
        try consumer.seek(topic.partitions[0], to: Offset(50))
        let stale = try await consumer.nextBatch()
        try consumer.rewind()
        #expect(try await consumer.commit(after: stale) == false)
        let batch = try await consumer.nextBatch()
        #expect(batch.numbers == stale.numbers)
        try await consumer.commit(after: batch)
        _ = try await consumer.numbers(25)
        try consumer.rewind()
        #expect(try await consumer.numbers(140) == Array(60..<200))
    }

    @Test func rewindKeepsASeekBehindTheCommittedOffset() async throws {
        let topic = try await NumberedTopic(count: 30)
        let consumer = try topic.reader { $0.group?.commitsAutomatically = false }
        try await consumer.commit([topic.partitions[0]: CommittedOffset(Offset(20))])
        try consumer.seek(topic.partitions[0], to: Offset(5))
        for _ in 0..<3 {
            #expect(try await consumer.numbers(2) == [5, 6])
            try consumer.rewind()
        }
    }

    @Test func closeDuringARewindCommitsTheStartOfANewGroup() async throws {
        let topic = try await NumberedTopic(count: 5)
        let consumer = try topic.reader {
            $0.offsetReset = .latest
            $0.group?.commitInterval = .seconds(3600)
        }
        try await eventually { try consumer.position(of: topic.partitions[0]) == Offset(5) }
        try await topic.fill(5..<10)
        #expect(try await consumer.numbers(1) == [5])
        try consumer.rewind()
        await consumer.close()
        #expect(try await topic.committed() == 5)
    }

    @Test(arguments: [GroupProtocol.classic, .consumer])
    func noOffsetIsCommittedToARecreatedTopic(kind: GroupProtocol) async throws {
        let topic = try await NumberedTopic(count: 8)
        let consumer = try topic.member(kind) { $0.group?.commitInterval = .seconds(3600) }
        try consumer.subscribe(to: [topic.name])
        _ = try await consumer.numbers(8)
        try consumer.pause(topic.partitions)
        try await topic.recreate(with: 100..<115)
        await consumer.close()
        #expect(try await topic.committed() == 0)
    }

    @Test func aHandlerMayCloseButNotUnsubscribe() async throws {
        let topic = try await NumberedTopic(count: 30)
        let consumer = try topic.member()
        let isClosed = Shared(false)
        try consumer.subscribe(to: [topic.name]) { event in
            guard case .revoked = event else { return }
            await #expect(throws: ClientError.self) { try await consumer.unsubscribe() }
            await consumer.close(timeout: .seconds(3600))
            isClosed.update { $0 = true }
        }
        _ = try await consumer.numbers(11)
        let other = try topic.member()
        try other.subscribe(to: [topic.name])
        try await eventually { isClosed.value }
        #expect(try await other.numbers(20) == Array(10..<30))
    }

    @Test(arguments: [1, 37, 100]) func pauseStopsAtOnceAndLosesNothing(first: Int) async throws {
        let topic = try await NumberedTopic(count: 1000)
        let consumer = try topic.reader()
        _ = try await consumer.numbers(first)
        try consumer.pause(topic.partitions)
        #expect(try await consumer.poll(timeout: .milliseconds(50)) == nil)
        #expect(try consumer.position(of: topic.partitions[0]) == Offset(Int64(first)))
        #expect(consumer.paused == topic.partitions)
        try consumer.resume(topic.partitions)
        #expect(try await consumer.numbers(1000 - first) == Array(first..<1000))
    }

    @Test func pausedPartitionsStarveNoOther() async throws {
        let topic = try await NumberedTopic(partitions: 4)
        try await topic.fill(0..<400, batch: 5, padding: 1000)
        let other = try await NumberedTopic("other")
        let consumer = try topic.reader {
            $0.bufferBytes = 40_000
            $0.partitionMaxBytes = 20_000
        }
        var seen = try await consumer.numbers(3)
        try await eventually { consumer.bufferedBytes > 20_000 }
        try consumer.pause(topic.partitions)
        try consumer.assign(topic.partitions + other.partitions)
        try await other.fill(1000..<1010)
        #expect(try await consumer.numbers(10) == Array(1000..<1010))
        try consumer.resume(topic.partitions)
        seen += try await consumer.numbers(397)
        #expect(seen.sorted() == Array(0..<400))
    }

    @Test(arguments: [GroupProtocol.classic, .consumer])
    func noRecordOvertakesTheHandler(kind: GroupProtocol) async throws {
        let topic = try await NumberedTopic(count: 1000)
        let consumer = try topic.member(kind)
        let polls = Shared((revoked: false, empty: 0))
        try consumer.subscribe(to: [topic.name]) { event in
            if case .revoked = event { polls.update { $0.revoked = true } }
            let start = polls.value.empty
            try? await eventually { polls.value.empty > start + 10 }
            if case .assigned(let ids) = event { try? consumer.seek(ids[0], to: Offset(800)) }
        }
        func poll() async throws -> ConsumerBatch? {
            let batch = try await consumer.poll(timeout: .milliseconds(10))
            if batch == nil { polls.update { $0.empty += 1 } }
            return batch
        }
        var first: ConsumerBatch?
        while first == nil { first = try await poll() }
        #expect(first?.numbers == Array(800..<900))
        let leaving = Task { try await consumer.unsubscribe() }
        try await eventually { polls.value.revoked }
        while !consumer.assignment.isEmpty { #expect(try await poll() == nil) }
        try await leaving.value
        #expect(try await topic.committed() == 900)
        await consumer.close()
    }

    @Test(arguments: [OffsetReset.earliest, .none])
    func aRecreatedTopicIsNotReadFromTheOldOffset(reset: OffsetReset) async throws {
        let topic = try await NumberedTopic(count: 50)
        let consumer = try topic.reader { $0.offsetReset = reset }
        try consumer.seek(topic.partitions[0], to: .zero)
        _ = try await consumer.numbers(50)
        try consumer.pause(topic.partitions)
        try await topic.recreate(with: 100..<180)
        try consumer.resume(topic.partitions)
        guard reset == .earliest else {
            let error = await #expect(throws: ClientError.self) { try await consumer.numbers(1) }
            #expect(error?.description.contains("belongs to a deleted topic") == true)
            return
        }
        #expect(try await consumer.numbers(80) == Array(100..<180))
        #expect(topic.log.contain("belongs to a deleted topic"))
    }

    @Test func anOffsetResetIsLogged() async throws {
        let topic = try await NumberedTopic(count: 300)
        let id = topic.partitions[0]
        let admin = try Admin(bootstrap: topic.cluster.bootstrap)
        _ = try await admin.deleteRecords(before: [id: Offset(100)])[id]?.get()
        let consumer = try topic.reader { $0.offsetReset = .latest }
        try consumer.seek(id, to: Offset(50))
        let line = "offset 50 of \(id) is not in the log; auto.offset.reset continues at offset 300"
        try await eventually { topic.log.contain(line) }
        await consumer.close()
    }

    @Test func aSubscriptionReplacesAPatternAndTheReverse() async throws {
        let first = try await NumberedTopic("a")
        let second = try await NumberedTopic("b")
        let consumer = try first.member(.consumer)
        for _ in 0..<2 {
            try consumer.subscribe(pattern: first.name, matching: { $0 == first.name })
            try await eventually { consumer.assignment == first.partitions }
            try consumer.subscribe(to: [second.name])
            try await eventually { consumer.assignment == second.partitions }
        }
        await consumer.close()
    }

    @Test(arguments: [GroupProtocol.classic, .consumer])
    func aConsumerIsUsableAfterUnsubscribe(kind: GroupProtocol) async throws {
        let topic = try await NumberedTopic(count: 30)
        let consumer = try topic.member(kind)
        try consumer.subscribe(to: [topic.name])
        _ = try await consumer.numbers(11)
        try await consumer.unsubscribe()
        #expect(consumer.assignment == [] && consumer.subscription == nil)
        try consumer.assign(topic.partitions)
        #expect(try await consumer.numbers(1) == [10])
        try await consumer.unsubscribe()
        try consumer.subscribe(to: [topic.name])
        #expect(try await consumer.numbers(20) == Array(10..<30))
        await consumer.close()
    }

    @Test(arguments: [GroupProtocol.classic, .consumer])
    func aStalledConsumerLeavesAndReturns(kind: GroupProtocol) async throws {
        let topic = try await NumberedTopic(count: 30)
        let consumer = try topic.member(kind) { $0.group?.rebalanceTimeout = .seconds(4) }
        try consumer.subscribe(to: [topic.name])
        _ = try await consumer.numbers(11)
        try await eventually { consumer.assignment.isEmpty }
        try await eventually { topic.log.contain("max.poll.interval.ms") }
        try await eventually { try await topic.committed() == 10 }
        #expect(try await consumer.numbers(20) == Array(10..<30))
        await consumer.close()
    }

    /// The partition is revoked and assigned again while the first transaction is open.
    @Test(arguments: [GroupProtocol.classic, .consumer], [true, false])
    func aTransactionWhoseInputWasRevokedAborts(kind: GroupProtocol, isVoid: Bool) async throws {
        let topic = try await NumberedTopic(count: 20, batch: 10)
        let output = try await NumberedTopic("out")
        let consumer = try topic.member(kind) { $0.group?.commitsAutomatically = false }
        let producer = try Producer(bootstrap: topic.cluster.bootstrap) {
            $0.transactionalID = topic.group
        }
        try consumer.subscribe(to: [topic.name])
        func copy(_ batch: ConsumerBatch, _ transaction: Transaction, rejoins: Bool) async throws {
            for record in batch.records {
                try await transaction.send(ProducerRecord(topic: output.name, value: record.value))
            }
            if rejoins {
                try await consumer.unsubscribe()
                try consumer.subscribe(to: [topic.name])
                try await eventually { consumer.assignment == topic.partitions }
            }
            try await transaction.sendOffsets(after: batch, of: consumer)
        }
        let revoked = try await consumer.nextBatch()
        if isVoid {
            try await producer.withTransaction { try await copy(revoked, $0, rejoins: true) }
        } else {
            let error = await #expect(throws: ClientError.self) {
                try await producer.withTransaction { transaction in
                    try await copy(revoked, transaction, rejoins: true)
                    return true
                }
            }
            #expect(error?.isRebalance == true)
        }
        for try await batch in consumer.batches.prefix(2) {
            try await producer.withTransaction { try await copy(batch, $0, rejoins: false) }
        }
        #expect(try await output.numbers() == Array(0..<20))
        await consumer.close()
    }

    /// The consumer is paused, so it learns of the new topic only from the commit.
    @Test(arguments: [true, false])
    func aBatchOfADeletedTopicIsNotCommitted(inTransaction: Bool) async throws {
        let topic = try await NumberedTopic(count: 8)
        let consumer = try topic.reader { $0.group?.commitsAutomatically = false }
        let old = try await consumer.nextBatch()
        try consumer.pause(topic.partitions)
        try await topic.recreate(with: 100..<115)
        if inTransaction {
            try await withProducer(bootstrap: topic.cluster.bootstrap) {
                $0.transactionalID = topic.group
            } run: { producer in
                try await producer.withTransaction {
                    try await $0.sendOffsets(after: old, of: consumer)
                }
            }
        } else {
            #expect(try await consumer.commit(after: old) == false)
        }
        #expect(try await topic.committed() == 0)
        try consumer.resume(topic.partitions)
        #expect(try await consumer.numbers(15) == Array(100..<115))
    }

    @Test(arguments: [GroupProtocol.classic, .consumer])
    func skippingARecreatedTopicIsLogged(kind: GroupProtocol) async throws {
        let topic = try await NumberedTopic(count: 8)
        let consumer = try topic.member(kind) { $0.offsetReset = .latest }
        try consumer.subscribe(to: [topic.name])
        try await eventually { consumer.lag(of: topic.partitions[0]) == 0 }
        try await topic.recreate(with: 100..<115)
        try await eventually { topic.log.contain("auto.offset.reset continues") }
        await consumer.close()
    }

    @Test(arguments: [false, true])
    func releasingAPartitionWithoutAnOffsetWarnsOfTheSkip(commits: Bool) async throws {
        let topic = try await NumberedTopic(count: 8)
        let other = try await NumberedTopic("other")
        let consumer = try topic.member {
            $0.offsetReset = .latest
            $0.group?.commitsAutomatically = false
        }
        try consumer.subscribe(to: [topic.name])
        try await eventually { consumer.lag(of: topic.partitions[0]) == 0 }
        try await topic.fill(8..<12)
        let batch = try await consumer.nextBatch()
        if commits { try await consumer.commit(after: batch) }
        try consumer.subscribe(to: [other.name])
        try await eventually { consumer.assignment == other.partitions }
        await consumer.close()
        #expect(topic.log.contain("skips the records from offset 8 on") == !commits)
    }

    @Test func aTransactionRewindsItsOtherInput() async throws {
        let topic = try await NumberedTopic(partitions: 2, count: 10)
        let consumer = try topic.reader { $0.group?.commitsAutomatically = false }
        let producer = try Producer(bootstrap: topic.cluster.bootstrap) {
            $0.transactionalID = topic.group
        }
        let lost = try await consumer.nextBatch()
        let kept = try await consumer.nextBatch()
        try consumer.assign([kept.partition])
        try await producer.withTransaction { transaction in
            try await transaction.sendOffsets(after: lost, of: consumer)
            try await transaction.sendOffsets(after: kept, of: consumer)
        }
        #expect(try await consumer.nextBatch().numbers == kept.numbers)
        #expect(try await topic.committed() == 0)
    }
}
