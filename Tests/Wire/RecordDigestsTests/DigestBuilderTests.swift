import KafkaRecords
import KafkaWire
import RecordDigests
import Testing

private typealias Batch = [UInt8]

private func data(
    _ offset: Int64, _ records: [(key: String?, value: String?)], transaction: Int64? = nil,
    compression: CompressionType = .none, horizon: Int64? = nil, timestamp: Int64 = 5,
    headers: [RecordHeader] = []
) throws -> Batch {
    var builder = RecordBatchBuilder(
        .init(
            baseOffset: Offset(offset), compression: compression,
            producerID: ProducerID(transaction ?? -1), isTransactional: transaction != nil,
            deleteHorizonMs: horizon))
    for (key, value) in records {
        builder.append(
            timestamp: timestamp, key: key.map { Array($0.utf8) },
            value: value.map { Array($0.utf8) }, headers: headers)
    }
    return try builder.finish()
}

private func marker(_ offset: Int64, of producer: Int64, commits: Bool) throws -> Batch {
    try TransactionMarker(isCommit: commits, coordinatorEpoch: 0).batch(
        producerID: ProducerID(producer), producerEpoch: 0, timestamp: 5, baseOffset: Offset(offset)
    )
}

/// Returns the digests of the two halves of the offsets below `end`, and the number of passes.
private func digest(
    _ form: DigestQuery.Form, _ batches: [Batch], end: Int64 = 10, secret: UInt64 = 1,
    maxKeys: Int = 100, limit: Int = 1 << 20
) throws -> (ranges: [RangeDigest], passes: Int) {
    let ranges = [Offset.zero..<Offset(end / 2), Offset(end / 2)..<Offset(end)]
    let query = try #require(
        DigestQuery(form: form, secret: secret, ranges: ranges, end: Offset(end)))
    var builder = DigestBuilder(query, maxKeys: maxKeys)
    var passes = 0
    repeat {
        passes += 1
        for batch in batches {
            try builder.add(batch, RecordBatchHeader(batch.span.bytes), limit: limit)
        }
    } while builder.finishPass()
    return (builder.digests, passes)
}

/// Tests which changes of a log the digests show.
@Suite struct DigestBuilderTests {
    @Test(arguments: [DigestQuery.Form.records, .finalValues])
    func ignoreHowRecordsAreStored(form: DigestQuery.Form) throws {
        let one = try [data(4, [("a", "1"), ("b", "2")], compression: .lz4)]
        let two = try [data(4, [("a", "1")], horizon: 99), data(5, [("b", "2")])]
        #expect(try digest(form, one) == digest(form, two))
        #expect(try digest(form, one).ranges.map(\.count) == [1, 1])
        #expect(try digest(form, one) != digest(form, one, secret: 2))
    }

    @Test(arguments: [DigestQuery.Form.records, .finalValues])
    func showEveryFieldOfARecord(form: DigestQuery.Form) throws {
        var appended = RecordBatchBuilder(.init(baseOffset: Offset(1), logAppendTime: 5))
        appended.append(timestamp: 5, key: Array("ab".utf8), value: Array("c".utf8))
        let versions = try [
            data(1, [("ab", "c")]), data(2, [("ab", "c")]), data(1, [("a", "bc")]),
            data(1, [("ab", "d")]), data(1, [("ab", "")]), data(1, [("ab", nil)]),
            data(1, [("ab", "c")], timestamp: 6), data(1, [("ab", "c")], transaction: 7),
            data(1, [("ab", "c")], headers: [.init(key: "h", value: nil)]),
            data(1, [("ab", "c")], headers: [.init(key: "h", value: [])]), appended.finish(),
        ]
        let digests = try versions.map { try digest(form, [$0]).ranges }
        #expect(Set(digests).count == versions.count && Set(digests.map { $0[1] }).count == 1)
    }

    @Test func finalValuesSurviveCompactionButNotAMissedTombstoneOrMarker() throws {
        let log = try [
            data(0, [("deleted", "old"), ("replaced", "old")]),
            data(2, [("aborted", "x")], transaction: 7), data(3, [("kept", "x")], transaction: 8),
            marker(4, of: 7, commits: false), marker(5, of: 8, commits: true),
            data(6, [("deleted", nil)]), data(7, [("replaced", "new")], transaction: 7),
            marker(8, of: 7, commits: true), data(9, [(nil, "no key")]),
        ]
        let expected = try digest(.finalValues, log).ranges
        #expect(expected.map(\.count) == [1, 1])
        #expect(try digest(.finalValues, [2, 4, 6, 7].map { log[$0] }).ranges == expected)
        // The abort marker, the commit marker and the tombstone.
        for missed in [3, 4, 5] {
            let others = log.indices.filter { $0 != missed }.map { log[$0] }
            let found = try digest(.finalValues, others).ranges
            #expect(found[0] != expected[0] && found[1] == expected[1])
        }
    }

    @Test func aLateCommitDoesNotReplaceALaterRecord() throws {
        let later = try data(1, [("k", "later")])
        let log = try [
            data(0, [("k", "x")], transaction: 7), later, marker(2, of: 7, commits: true),
        ]
        #expect(try digest(.finalValues, log) == digest(.finalValues, [later]))
    }

    @Test func recordsFromTheEndOnAreIgnored() throws {
        let log = try [data(9, [("k", "old"), ("k", "new")])]
        #expect(try digest(.finalValues, log) == digest(.finalValues, [data(9, [("k", "old")])]))
    }

    @Test(arguments: [false, true]) func tooManyKeysTakeMorePasses(isOpen: Bool) throws {
        let records = (0..<200).map { (key: Optional("\($0 % 100)"), value: Optional("\($0)")) }
        let log = try [data(0, records, transaction: isOpen ? 7 : nil)]
        let whole = try digest(.finalValues, log, end: 200, maxKeys: 100)
        #expect(whole.passes == 1 && whole.ranges.map(\.count) == [0, 100])
        for maxKeys in [99, 7] {
            let sliced = try digest(.finalValues, log, end: 200, maxKeys: maxKeys)
            #expect(sliced.ranges == whole.ranges && sliced.passes > 100 / maxKeys)
        }
    }

    @Test func aMalformedBatchCountsByItsBytesAndALargeOneIsRejected() throws {
        let batch = try data(4, [("a", "1"), ("b", "2")])
        var malformed = batch
        malformed[RecordBatchHeader.byteCount] = 0x7F
        let found = try digest(.records, [malformed]).ranges
        #expect(try found.map(\.count) == [1, 1] && found != digest(.records, [batch]).ranges)
        let size = batch.count - RecordBatchHeader.byteCount
        _ = try digest(.records, [batch], limit: size)
        #expect(throws: BatchError.self) { try digest(.records, [batch], limit: size - 1) }
    }

    @Test func rejectsInvalidRanges() {
        func isValid(_ ranges: [Range<Int64>]) -> Bool {
            let offsets = ranges.map { Offset($0.lowerBound)..<Offset($0.upperBound) }
            return DigestQuery(form: .records, secret: 0, ranges: offsets, end: Offset(200)) != nil
        }
        let most = (0..<Int64(DigestQuery.maxRanges)).map { $0..<$0 + 1 }
        #expect(isValid(most) && !isValid(most + [199..<200]))
        for ranges: [Range<Int64>] in [[], [1..<1], [-1..<1], [0..<201], [0..<2, 1..<3]] {
            #expect(!isValid(ranges))
        }
    }
}
