import KafkaProtocol
import KafkaRecords
import KafkaWire
import Testing

@testable import KafkaCoordinators

/// A share coordinator with the topics "t" and "u", whose writes commit immediately.
private final class ShareHarness {
    let shard = CoordinatorShard<ShareMachine>()
    var machine = ShareMachine()
    var log = MemoryCoordinatorLog()
    var metadata = StubMetadata()
    var settings = GroupSettings()
    var nowMs: Int64 = 1_000_000
    var logStart = Offset.zero

    init() throws {
        for name in ["t", "u"] { metadata.set(name, 2) }
        log.highWatermark = Offset(1 << 60)
        try reload()
    }

    private var now: ClockReading { ClockReading(wallMs: nowMs, monotonicMs: nowMs) }

    /// Replays the records that have not been pruned into a new machine.
    func reload() throws {
        machine = ShareMachine()
        var replay = CoordinatorReplay()
        let bytes = log.batches
        _ = try replay.replay(bytes.span.bytes, from: logStart, into: machine)
        _ = shard.beginLoading(LeaderEpoch(0))
        _ = shard.finishLoading(LeaderEpoch(0), machine, &log, now: now)
    }

    func step(_ operation: (ShareMachine) -> Void) {
        machine.environment = GroupEnvironment(settings: settings, metadata: metadata)
        for case .prune(let offset) in shard.run(&log, now: now, operation).commands {
            logStart = offset
        }
    }

    /// Advances the clock by `count` intervals of the periodic tasks.
    func tick(_ count: Int) {
        for _ in 0..<count {
            nowMs += 300_000
            step { $0.timersDue(now, expiryMs: now.wallMs) }
        }
    }

    /// Runs an operation and returns its error.
    @discardableResult
    func run(
        _ kind: ShareStateOperation.Kind, _ state: ShareState = .init(), topic: String = "t",
        partition: Int32 = 0
    ) -> KafkaError {
        var error = KafkaError.none
        step {
            let result = $0.perform(.init(kind, key(topic, partition), state), now)
            if case .failure(let failure) = result { error = failure.code }
        }
        return error
    }

    func key(_ topic: String = "t", _ partition: Int32 = 0) -> SharePartitionKey {
        SharePartitionKey(groupID: "a:b", topicID: StubMetadata.id(topic), partition: partition)
    }

    var state: ShareState? { machine.states[key()]?.state }
}

private func range(_ first: Int64, _ last: Int64, _ state: Int8, _ count: Int16) -> ShareStateBatch
{
    ShareStateBatch(
        firstOffset: first, lastOffset: last, deliveryState: state, deliveryCount: count)
}

@Suite struct ShareMachineTests {
    @Test func rejectsInvalidAndFencedOperations() throws {
        let harness = try ShareHarness()
        #expect(harness.run(.read) == .invalidRequest && harness.run(.write) == .invalidRequest)
        #expect(harness.run(.summary) == .none && harness.run(.delete) == .none)
        #expect(harness.run(.initialize, partition: 2) == .unknownTopicOrPartition)
        #expect(harness.run(.initialize, partition: -1) == .invalidRequest)
        #expect(harness.run(.initialize, .init(stateEpoch: -1)) == .invalidRequest)
        #expect(harness.run(.initialize, .init(stateEpoch: 2)) == .none)
        #expect(harness.run(.read, .init(leaderEpoch: 4)) == .none)
        try harness.reload()
        let end = harness.log.endOffset
        #expect(harness.run(.read, .init(leaderEpoch: 4)) == .none)
        #expect(harness.run(.read, .init(leaderEpoch: 3)) == .fencedLeaderEpoch)
        #expect(harness.run(.write, .init(stateEpoch: 2, leaderEpoch: 3)) == .fencedLeaderEpoch)
        #expect(harness.run(.write, .init(stateEpoch: 1, leaderEpoch: 4)) == .fencedStateEpoch)
        #expect(harness.run(.initialize, .init(stateEpoch: 1)) == .fencedStateEpoch)
        for batch in [range(2, 1, 2, 1), range(-1, 1, 2, 1), range(0, .max, 2, 1)] {
            let write = ShareState(stateEpoch: 2, leaderEpoch: 4, batches: [batch])
            #expect(harness.run(.write, write) == .invalidRequest)
        }
        #expect(harness.log.endOffset == end)
    }

    @Test func writesThatArriveOutOfOrderLowerNothing() throws {
        let harness = try ShareHarness()
        harness.run(.initialize)
        harness.run(.write, .init(startOffset: 5, deliveryCompleteCount: 3))
        harness.run(.write, .init(startOffset: 5, deliveryCompleteCount: 2))
        harness.run(
            .write, .init(startOffset: 1, deliveryCompleteCount: 9, batches: [range(1, 6, 2, 1)]))
        #expect(
            harness.state
                == .init(startOffset: 5, deliveryCompleteCount: 3, batches: [range(5, 6, 2, 1)]))
        harness.run(.write, .init(startOffset: 7, deliveryCompleteCount: 0))
        #expect(harness.state == .init(startOffset: 7, deliveryCompleteCount: 0))
    }

    /// KAFKA-20910
    @Test(arguments: [Int64(-1), 0]) func ignoresARepeatedInitialize(offset: Int64) throws {
        let harness = try ShareHarness()
        harness.run(.initialize, .init(stateEpoch: 2, startOffset: offset))
        harness.run(.write, .init(stateEpoch: 2, startOffset: 5))
        try harness.reload()
        #expect(harness.run(.initialize, .init(stateEpoch: 2, startOffset: offset)) == .none)
        #expect(harness.state?.startOffset == 5)
        // Kafka 4.4 does not raise the epoch between resets.
        for reset: Int64 in [3, 0, 3] {
            harness.run(.initialize, .init(stateEpoch: 2, startOffset: reset))
            #expect(harness.state?.startOffset == reset)
        }
    }

    @Test func mergesRangesAsEachOffsetWouldBeMerged() {
        var random = SplitMix64(seed: 2)
        for _ in 0..<200 {
            var merged = [ShareStateBatch]()
            var model = [Int64: [Int16]]()
            for start in Int64(0)..<8 {
                let batches = (0..<3).map { _ in
                    let first = Int64.random(in: 0...30, using: &random)
                    return range(
                        first, first + .random(in: 0...8, using: &random),
                        .random(in: 2...3, using: &random), .random(in: 1...2, using: &random))
                }
                merged.merge(batches, startOffset: start)
                for batch in batches {
                    let rank = [batch.deliveryCount, Int16(batch.deliveryState)]
                    for offset in batch.firstOffset...batch.lastOffset
                    where model[offset, default: []].lexicographicallyPrecedes(rank) {
                        model[offset] = rank
                    }
                }
            }
            var expected: [ShareStateBatch] = []
            for offset in model.keys.sorted() where offset >= 7 {
                if model[offset] == model[offset - 1], offset > 7 {
                    expected[expected.count - 1].lastOffset = offset
                } else if let rank = model[offset] {
                    expected.append(range(offset, offset, Int8(rank[1]), rank[0]))
                }
            }
            #expect(merged == expected)
        }
    }

    @Test func limitsTheRangesToWhatFitsInABatch() throws {
        let harness = try ShareHarness()
        harness.settings.shareState.updatesPerSnapshot = 0
        harness.run(.initialize)
        let ranges = (0...Int64(ShareMachine.maxBatches)).map { range(2 * $0, 2 * $0, 2, 1) }
        #expect(harness.run(.write, .init(batches: ranges.dropLast())) == .none)
        #expect(harness.log.batches.count < 1 << 20)
        #expect(harness.run(.write, .init(batches: ranges.suffix(1))) == .messageTooLarge)
    }

    @Test func writesASnapshotAfterEnoughUpdates() throws {
        let harness = try ShareHarness()
        harness.settings.shareState.updatesPerSnapshot = 2
        harness.run(.initialize)
        let epochs = (Int64(0)..<6).map { offset in
            harness.run(.write, .init(batches: [range(offset, offset, 2, 1)]))
            return harness.machine.states[harness.key()]?.snapshotEpoch
        }
        #expect(epochs == [0, 0, 1, 1, 1, 2])
        #expect(harness.state?.batches == [range(0, 5, 2, 1)])
    }

    /// KAFKA-19695: neither idle nor deleted share-partitions prevent pruning.
    @Test(arguments: [true, false]) func prunesTheLog(seesDeletion: Bool) throws {
        let harness = try ShareHarness()
        harness.run(.initialize, topic: "u")
        harness.run(.initialize, .init(stateEpoch: 2))
        harness.run(.write, .init(stateEpoch: 2, startOffset: 1, batches: [range(3, 4, 2, 1)]))
        harness.metadata.set("u", nil)
        if seesDeletion { harness.step { $0.topicDeleted(StubMetadata.id("u")) } }
        let state = harness.state
        let written = harness.log.endOffset
        harness.tick(3)
        #expect(harness.logStart >= written)
        let end = harness.log.endOffset
        try harness.reload()
        #expect(harness.state == state && harness.machine.sharePartitionCount == 1)
        harness.tick(3)
        #expect(harness.log.endOffset == end, "an idle coordinator writes nothing")
    }

    @Test func loadsUpdatesWhoseSnapshotWasPruned() throws {
        let harness = try ShareHarness()
        harness.settings.shareState.updatesPerSnapshot = 1
        harness.run(.initialize, .init(stateEpoch: 2))
        for start: Int64 in [1, 2] { harness.run(.write, .init(stateEpoch: 2, startOffset: start)) }
        harness.logStart = Offset(1)
        try harness.reload()
        #expect(harness.state == .init(stateEpoch: 2, startOffset: 2))
    }

    /// KAFKA-20183
    @Test func parsesKeysWhoseGroupHasColons() throws {
        let key = try ShareHarness().key("t", 1)
        #expect(SharePartitionKey(key.description) == key)
        let id = key.topicID
        for text in ["", "g", "g:1", ":\(id):1", "g:id:1", "g:\(id):x", "g:\(id):1:"] {
            #expect(SharePartitionKey(text) == nil)
        }
    }
}

/// Compares the share coordinator with the files of a real Kafka broker.
@Suite struct GoldenShareStateTests {
    /// Repeats the request behind each of Kafka's records, and expects the same bytes.
    @Test func writesTheRecordsThatKafkaWrote() throws {
        let golden = try GoldenGroups("share")
        defer { golden.remove() }
        var compared = 0
        for (number, log) in try golden.logs(of: "__share_group_state").enumerated() {
            let machine = ShareMachine()
            var metadata = StubMetadata()
            var batches = BatchIterator(log.span.bytes)
            while let batch = try batches.next() {
                for record in try BatchReader.records(
                    log.span.bytes, at: batch.range.lowerBound, limit: 1 << 20)
                {
                    let key = try #require(record.key)
                    let value = try #require(record.value)
                    let decoded = try ShareRecord.decode(
                        key: key.span.bytes, value: value.span.bytes)
                    let (operation, timeMs) = try request(try #require(decoded), machine)
                    metadata.set("\(operation.key.topicID)", 3, id: operation.key.topicID)
                    var settings = GroupSettings()
                    if timeMs > 0 { settings.shareState.updatesPerSnapshot = 0 }
                    machine.environment = GroupEnvironment(settings: settings, metadata: metadata)
                    #expect(operation.key.statePartition(of: 3) == number)
                    _ = try machine.perform(operation, ClockReading(wallMs: timeMs, monotonicMs: 0))
                        .get()
                    guard case .append(let written, _)? = machine.outbox.takeItems().first else {
                        Issue.record("nothing was written for offset \(record.offset)")
                        continue
                    }
                    #expect(written == [decoded])
                    #expect(try written[0].encodedKey() == Array(key))
                    #expect(try written[0].encodedValue() == Array(value))
                    compared += 1
                }
            }
        }
        #expect(compared > 20)
    }

    /// Returns the operation that leads to a record, and the time of a snapshot or else 0.
    private func request(
        _ record: ShareRecord, _ machine: ShareMachine
    ) throws -> (ShareStateOperation, timeMs: Int64) {
        switch record {
        case .snapshot(let key, let value):
            let value = try #require(value)
            let state = ShareState(
                stateEpoch: value.stateEpoch, startOffset: value.startOffset,
                deliveryCompleteCount: value.deliveryCompleteCount,
                batches: value.stateBatches.converted())
            let kind: ShareStateOperation.Kind = state.batches.isEmpty ? .initialize : .write
            return (.init(kind, key, state), value.writeTimestamp)
        case .update(let key, let value):
            let value = try #require(value)
            let stored = try #require(machine.states[key]).state
            let state = ShareState(
                stateEpoch: stored.stateEpoch, leaderEpoch: value.leaderEpoch,
                startOffset: value.startOffset, deliveryCompleteCount: value.deliveryCompleteCount,
                batches: value.stateBatches.converted())
            return (.init(value.leaderEpoch == stored.leaderEpoch ? .write : .read, key, state), 0)
        }
    }
}
