import KafkaRecords
import KafkaWire
import Testing

@testable import AdminTools

/// A partition's log in memory, which responds to fetches as a leader does.
private struct ModelLog {
    struct Batch {
        var records: [Record]
        var producer: Int64?
        /// For a marker, whether it commits.
        var marker: Bool?
        var isAborted = false
    }

    var batches: [Batch] = []
    var bounds = LogBounds(start: 0, stable: 0, end: 0)

    /// Appends a batch with a record for each `key=value`, and a tombstone for each `key`.
    mutating func write(_ pairs: [String], producer: Int64? = nil) {
        let records = pairs.enumerated().map { index, pair in
            let parts = pair.split(separator: "=").map { Array($0.utf8) }
            return Record(
                offset: Offset(bounds.end + Int64(index)), timestamp: 1000, key: parts[0],
                value: parts.dropFirst().first)
        }
        batches.append(Batch(records: records, producer: producer))
        bounds.end += Int64(pairs.count)
        if producer == nil, bounds.stable == records[0].offset.rawValue {
            bounds.stable = bounds.end
        }
    }

    /// Ends the only open transaction.
    mutating func end(_ producer: Int64, commits: Bool) {
        for index in batches.indices where batches[index].producer == producer {
            batches[index].isAborted = !commits
        }
        let marker = Record(offset: Offset(bounds.end), key: nil, value: nil)
        batches.append(Batch(records: [marker], producer: producer, marker: commits))
        bounds.end += 1
        bounds.stable = bounds.end
    }

    /// The last batch stays, as in Kafka.
    mutating func remove(where isRemoved: (Record, Batch) -> Bool) {
        for (index, batch) in batches.enumerated().dropLast() {
            batches[index].records.removeAll { isRemoved($0, batch) }
        }
        batches.removeAll { $0.records.isEmpty }
    }

    mutating func remove(_ offsets: Int64...) {
        remove { record, _ in offsets.contains(record.offset.rawValue) }
    }

    /// Compacts the records below an offset, and removes their tombstones and markers.
    mutating func compact(below limit: Int64) {
        let committed = batches.filter { $0.marker == nil && !$0.isAborted }.flatMap(\.records)
            .filter { $0.offset.rawValue < limit }
        let last = Dictionary(committed.map { ($0.key, $0.offset) }) { $1 }
        remove { record, _ in
            record.offset.rawValue < limit
                && (last[record.key] != record.offset || record.value == nil)
        }
    }

    /// Returns two batches at most.
    func fetch(_ cursor: LogCursor) throws -> (bytes: [UInt8], aborted: [LogCursor.Aborted]) {
        let limit = cursor.readsCommitted ? bounds.stable : bounds.end
        let found = batches.filter {
            let last = $0.records[$0.records.count - 1].offset.rawValue
            return last >= cursor.position && last < limit
        }.prefix(2)
        let aborted = found.filter(\.isAborted).map {
            ($0.producer ?? 0, $0.records[0].offset.rawValue)
        }
        return (try found.flatMap(Self.bytes), cursor.readsCommitted ? aborted : [])
    }

    private static func bytes(_ batch: Batch) throws -> [UInt8] {
        let first = batch.records[0].offset
        let producer = ProducerID(batch.producer ?? -1)
        if let commits = batch.marker {
            return try TransactionMarker(isCommit: commits, coordinatorEpoch: 0)
                .batch(producerID: producer, producerEpoch: 0, timestamp: 1000, baseOffset: first)
        }
        var builder = RecordBatchBuilder(
            .init(
                baseOffset: first, producerID: producer, producerEpoch: 0, baseSequence: 0,
                isTransactional: batch.producer != nil))
        for record in batch.records { builder.append(record) }
        return try builder.finish()
    }

    /// A log with the batches `k0=0`, `k1=1` and so on.
    static func numbered(_ count: Int) -> ModelLog {
        var log = ModelLog()
        for number in 0..<count { log.write(["k\(number)=\(number)"]) }
        return log
    }
}

/// The comparison of records in `link verify`.
@Suite struct LinkRecordComparisonTests {
    /// Returns the messages of the findings.
    private func compare(
        _ source: ModelLog, _ copy: ModelLog, topic: String = "t", isFull: Bool = true,
        maxKeys: Int = .max, _ adjust: (inout PartitionComparison) -> Void = { _ in }
    ) throws -> [String] {
        var partition = PartitionComparison(
            partition: TopicPartition(topic: topic, partition: 0), source: source.bounds,
            copy: copy.bounds, laterSourceEnd: source.bounds.end)
        adjust(&partition)
        var ranges = partition.ranges(isFull: isFull)
        for index in ranges.indices {
            ranges[index].limitKeys(to: maxKeys)
            ranges[index].advance(nowMs: 5000)
            while !ranges[index].isFinished {
                let side: LinkSide = ranges[index][.source].needsFetch ? .source : .copy
                let log = side == .source ? source : copy
                let (bytes, aborted) = try log.fetch(ranges[index][side])
                try #require(!bytes.isEmpty)
                ranges[index].receive(
                    bytes, aborted: aborted, stable: log.bounds.stable, from: side)
                ranges[index].advance(nowMs: 5000)
            }
        }
        return partition.findings(ranges).map(\.message)
    }

    @Test func namesTheRangesAndFieldsThatDiffer() throws {
        let source = ModelLog.numbered(20)
        var copy = source
        #expect(try compare(source, copy).isEmpty)
        copy.batches[1].records[0].value = nil
        copy.batches[3].records[0].key = [1]
        copy.batches[3].records[0].timestamp = 7
        copy.batches[5].records[0].headers = [RecordHeader(key: "h", value: nil)]
        copy.remove(8, 9, 10, 12)
        #expect(
            try compare(source, copy) == [
                "offset 1: different value.", "offset 3: different key, timestamp.",
                "offset 5: different headers.", "offsets 8 to 10: missing here.",
                "offset 12: missing here.",
            ])
        #expect(try compare(copy, source).last == "offset 12: missing at the source.")
    }

    @Test func theQuickFormReadsBothEnds() throws {
        let source = ModelLog.numbered(300)
        var copy = source
        copy.remove(99, 100, 199, 200)
        #expect(
            try compare(source, copy, isFull: false) == [
                "offset 99: missing here.", "offset 200: missing here.",
            ])
    }

    @Test(arguments: [0, 1]) func listsALimitedNumberOfDifferences(_ beyond: Int) throws {
        let source = ModelLog.numbered(2 * (RangeComparison.maxDifferences + beyond))
        var copy = source
        copy.remove { record, _ in record.offset.rawValue % 2 == 0 }
        let found = try compare(source, copy)
        #expect(found.count == RangeComparison.maxDifferences + beyond)
        #expect(found.last?.contains("not listed") == (beyond == 1))
    }

    @Test func reportsADamagedBatch() throws {
        let log = ModelLog.numbered(2)
        var range = RangeComparison(0..<2, source: log.bounds, copy: log.bounds, .init())
        var bytes = try log.fetch(range[.copy]).bytes
        bytes[bytes.count - 2] ^= 1
        range.receive(bytes, aborted: [], stable: 2, from: .copy)
        #expect(range.isFinished && range.differences.map(\.offsets) == [1..<2])
    }

    @Test func distinguishesLagFromLoss() throws {
        var source = ModelLog.numbered(10)
        let copy = ModelLog.numbered(6)
        #expect(
            try compare(source, copy).first?.hasPrefix("offsets 6 to 9: not copied yet") == true)
        #expect(
            try compare(copy, source) == ["offsets 6 to 9: beyond the end of the source's log."])
        #expect(try compare(copy, source) { $0.laterSourceEnd = 10 }.isEmpty)
        let shortened = try compare(source, copy) { $0.ending = .promoted(at: 10) }
        #expect(shortened.first?.hasPrefix("offsets 6 to 9: missing here") == true)
        source.bounds.start = 10
        #expect(
            try compare(source, copy) == [
                "offsets 6 to 9: not copied, and no longer stored at the source."
            ])
    }

    @Test(arguments: [true, false]) func explainsALaterStartOnlyByItsCause(isFull: Bool) throws {
        let source = ModelLog.numbered(400)
        var copy = source
        copy.bounds.start = 250
        let deleted = ["offsets 0 to 249: deleted here, although the topic's retention keeps them."]
        #expect(try compare(source, copy, isFull: isFull) == deleted)
        #expect(try compare(source, copy, isFull: isFull) { $0.expiryMs = 4001 } == deleted)
        #expect(try compare(source, copy, isFull: isFull) { $0.expiryMs = 4000 }.isEmpty)
        #expect(try compare(source, copy, isFull: isFull) { $0.firstSelected = 250 }.isEmpty)
        #expect(try compare(copy, source, isFull: isFull).isEmpty)
    }

    @Test func findsLateRecordsAtReusedOffsets() throws {
        let before = ModelLog.numbered(5)
        var source = before
        var copy = before
        copy.write(["a=1", "b=1", "c=1", "d=1"])
        source.write(["x=1"], producer: 1)
        source.end(1, commits: false)
        #expect(try compare(source, copy) { $0.ending = .promoted(at: 5) }.isEmpty)
        source.write(["c=1"])
        #expect(
            try compare(source, copy) { $0.ending = .promoted(at: 5) } == [
                "offsets 5 to 7: only at the source, beyond the point of the promotion."
            ])
        let failedOver = try compare(source, copy) {
            $0.ending = .promoted(at: 5)
            $0.isFailover = true
        }
        #expect(failedOver.first?.hasSuffix("beyond the point of the failover.") == true)
    }

    @Test func comparesTheOutcomesOfTransactions() throws {
        var source = ModelLog.numbered(2)
        source.write(["a=1", "b=1"], producer: 1)
        var copy = source
        #expect(try compare(source, copy).isEmpty)
        var hanging = source
        copy.end(1, commits: false)
        #expect(try compare(source, copy) { $0.ending = .promoted(at: 4) }.isEmpty)
        source.end(1, commits: true)
        #expect(
            try compare(source, copy) { $0.ending = .promoted(at: 4) } == [
                "offsets 2 to 3: committed at the source, and aborted here."
            ])
        hanging.bounds.end += 1
        hanging.write(["c=1"])
        source.write(["c=1"])
        source.remove(4)
        #expect(try compare(source, hanging).first?.hasPrefix("offsets 2 to 5: hidden") == true)
    }

    @Test(arguments: [2, Int.max]) func comparesCompactedLogsByFinalValues(maxKeys: Int) throws {
        var whole = ModelLog()
        for pair in ["a=1", "b=1", "c=1", "a=2", "b", "d=1", "e=1", "z=1"] { whole.write([pair]) }
        func findings(without offsets: [Int64], then later: [String] = []) throws -> [String] {
            var copy = whole
            for pair in later { copy.write([pair]) }
            for offset in offsets { copy.remove(offset) }
            return try compare(whole, copy, maxKeys: maxKeys) {
                $0.isCompacted = true
                $0.ending = .promoted(at: 8)
            }.sorted()
        }
        let missing = [2, 3, 5].map { "offset \($0): the final value of a key is missing here." }
        #expect(try findings(without: [0, 1, 4]).isEmpty)
        #expect(try findings(without: [0, 1, 3, 4]) == [missing[1]])
        #expect(try findings(without: [0, 1, 3, 5]) == [missing[1], missing[2]])
        #expect(try findings(without: [2, 5], then: ["d=2"]) == [missing[0]])
        #expect(
            try findings(without: [4]) == [
                "offset 4: a tombstone is missing here, where its key still has a value."
            ])
    }

    @Test(arguments: 1...40 as ClosedRange<UInt64>) func compactionAloneIsNoDifference(seed: UInt64)
        throws
    {
        var state = seed
        func next(_ limit: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % limit
        }
        var whole = ModelLog()
        whole.write(["unique=1"])
        var cuts: [Int64] = []
        for step in 0..<Int64(40) {
            let pairs = (0...next(3)).map { _ in "k\(next(12))" + (next(4) == 0 ? "" : "=\(step)") }
            let isTransaction = next(3) == 0
            whole.write(pairs, producer: isTransaction ? step : nil)
            if isTransaction { whole.end(step, commits: next(2) == 0) }
            cuts.append(whole.bounds.end)
        }
        whole.write(["last=1"])
        var source = whole
        var copy = whole
        source.compact(below: cuts[next(40)])
        copy.compact(below: cuts[next(40)])
        let maxKeys = seed % 2 == 0 ? 3 : Int.max
        #expect(try compare(source, copy, maxKeys: maxKeys) { $0.isCompacted = true } == [])
        source.remove(0)
        #expect(
            try compare(source, copy, maxKeys: maxKeys) { $0.isCompacted = true } == [
                "offset 0: the final value of a key is missing at the source."
            ])
    }

    @Test func namesEachSchema() throws {
        var source = ModelLog()
        source.write([#"{"keytype":"NOOP"}"#])
        source.write([#"{"keytype":"SCHEMA","subject":"s","version":2}={"id":7}"#])
        #expect(
            try compare(source, ModelLog(), topic: "_schemas") { $0.ending = .promoted(at: 0) } == [
                "offset 1 (subject s, version 2, ID 7): only at the source, beyond the point of "
                    + "the promotion."
            ])
    }
}
