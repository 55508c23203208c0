import KafkaWire
import Testing

@testable import LogStorage

/// Tests that the work under a log's lock does not grow with the number of its producers.
@Suite struct ManyProducersTests {
    private func state(_ id: Int64, at timestamp: Int64 = 1000) -> ProducerState {
        var state = ProducerState(producerID: ProducerID(id))
        state.add(
            ProducerBatch(
                lastSequence: 0, lastOffset: Offset(id), offsetDelta: 0, timestamp: timestamp),
            epoch: 0)
        return state
    }

    private func table(_ count: Int) -> ProducerStates {
        var states = ProducerStates()
        for id in 0..<count { states.store(state(Int64(id))) }
        return states
    }

    /// Returns the number of entries of `states` that do not share their memory with `copy`.
    private func copiedEntries(_ states: ProducerStates, since copy: ProducerStates) -> Int {
        func address(_ page: ProducerStates.Page) -> Int {
            // The address is only compared, and both tables outlive the comparison.
            unsafe page.entries.withUnsafeBufferPointer { Int(bitPattern: $0.baseAddress) }
        }
        let shared = Set(copy.pages.map(address))
        return states.pages.filter { !shared.contains(address($0)) }.map(\.entries.count)
            .reduce(0, +)
    }

    /// Returns a log with one batch for each producer, in one segment.
    private func log(_ files: MemoryFileSystem, producers: Int) throws -> PartitionLog {
        var config = TestLog.config
        config.segmentBytes = 1 << 30
        let log = try TestLog.open(files, config)
        for id in 0..<producers {
            try log.append(try testBatch([.init("k", "v")], by: TestProducer(id: Int64(id))))
        }
        return log
    }

    @Test func producerWithOneBatchTakes64Bytes() {
        let entries = table(12_800).pages.map(\.entries.capacity).reduce(0, +)
        #expect(MemoryLayout<PackedProducer>.stride == 64 && entries < 12_800 * 5 / 4)
    }

    @Test func changeAfterCopyClonesOnePage() {
        let copy = table(20_000)
        var states = copy
        states.store(state(777, at: 2000))
        #expect(copiedEntries(states, since: copy) == ProducerStates.pageSize)
        #expect(copy[ProducerID(777)] == state(777))
        states = copy
        states.store(state(20_000))
        #expect(copiedEntries(states, since: copy) <= ProducerStates.pageSize)
    }

    @Test func expiryRunsInBoundedStepsAndCopiesNothingUnchanged() {
        let copy = table(20_000)
        var states = copy
        var next: ProducerID? = ProducerID(.min)
        while let start = next { next = states.expire(now: 1099, after: 100, from: start) }
        #expect(states.count == 20_000 && copiedEntries(states, since: copy) == 0)
        next = ProducerID(.min)
        while let start = next {
            let before = states.count
            next = states.expire(now: 1100, after: 100, from: start)
            #expect(before - states.count <= ProducerStates.pageSize * ProducerStates.pagesPerStep)
        }
        #expect(states.count == 0 && states.pages.capacity == 0)
    }

    @Test(arguments: UInt64(1)...3) func tableAgreesWithDictionary(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var states = ProducerStates()
        var plain: [ProducerID: ProducerState] = [:]
        for step in Int64(1)...12_000 {
            let id = ProducerID(Int64.random(in: 0..<step / 4 + 200, using: &random))
            #expect(states[id] == plain[id])
            var state = plain[id] ?? ProducerState(producerID: id)
            if random.next() % 16 == 0 {
                state.adopt(epoch: state.producerEpoch + 1)
                state.coordinatorEpoch += 1
                state.lastTimestamp = step
            } else {
                let batch = ProducerBatch(
                    lastSequence: state.lastSequence + 2, lastOffset: Offset(step), offsetDelta: 1,
                    timestamp: step - 1)
                state.add(batch, epoch: state.producerEpoch)
            }
            state.currentTxnFirstOffset = random.next() % 20 == 0 ? Offset(step) : nil
            states.store(state)
            plain[id] = state
            guard step % 3000 == 0 else { continue }
            let limit = Int64.random(in: 1...3000, using: &random)
            var next: ProducerID? = ProducerID(.min)
            while let start = next { next = states.expire(now: step, after: limit, from: start) }
            plain = plain.filter { !$0.value.isExpired(now: step, after: limit) }
            #expect(Array(states) == plain.values.sorted { $0.producerID < $1.producerID })
            #expect(states.count == plain.count && states.lastID == plain.keys.max())
        }
    }

    @Test(arguments: [0, 1]) func flushWritesSnapshotBeyondTheLimit(excess: Int) throws {
        let files = try TestLog.fileSystem()
        let count = LogConfig().maxInlineSnapshotProducers + excess
        let log = try log(files, producers: count)
        let rolled = log.activeProducers()
        try log.rollActiveSegment(olderThanMs: 0, now: 1000)
        let path = TestLog.path(Int64(count), .producerSnapshot)
        #expect((try files.status(path) == nil) == (excess > 0))
        let source = log.snapshotSource(at: Offset(Int64(count)))
        #expect(try source.read() == ProducerSnapshot.encode(rolled))

        try log.append(try testBatch([.init("k", "v")], by: TestProducer(id: 0, sequence: 1)))
        let ticket = try #require(log.beginFlush())
        #expect((try files.status(path)?.size == 0) == (excess > 0))
        try log.completeFlush(ticket.run())
        let stored = try files.afterPowerCut().readFile(path, limit: .max)
        #expect(stored == ProducerSnapshot.encode(rolled))
        #expect(log.snapshots.deferred.isEmpty && log.snapshots.isDurable(source.offset))
    }

    @Test func snapshotOfSeveralPartsRoundTrips() throws {
        let files = try TestLog.fileSystem()
        let states = table(12_000)
        let file = try files.open("/data/snapshot", .create)
        try ProducerSnapshot.write(states, to: file)
        let bytes = try file.readBytes(at: 0, count: try file.size)
        #expect(try ProducerSnapshot.decode(bytes) == Array(states))
    }

    @Test func truncationUsesUnwrittenSnapshot() throws {
        let log = try log(try TestLog.fileSystem(), producers: 3)
        log.config.maxInlineSnapshotProducers = 0
        let rolled = log.activeProducers()
        try log.rollActiveSegment(olderThanMs: 0, now: 1000)
        try log.append(try testBatch([.init("k", "v")], by: TestProducer(id: 9)))
        _ = try log.deleteSegments(because: [.size])
        try log.truncate(to: Offset(3))
        #expect(log.activeProducers() == rolled)
    }

    @Test func runningFlushDoesNotRecreateTruncatedSnapshot() throws {
        let files = try TestLog.fileSystem()
        let log = try log(files, producers: 3)
        log.config.maxInlineSnapshotProducers = 0
        try log.rollActiveSegment(olderThanMs: 0, now: 1000)
        let ticket = try #require(log.beginFlush())
        try log.truncate(to: Offset(2))
        try log.completeFlush(ticket.run())
        try log.flush()
        #expect(try files.status(TestLog.path(3, .producerSnapshot)) == nil)
        #expect(log.producerStates.count == 2 && log.snapshots.deferred.isEmpty)
    }
}
