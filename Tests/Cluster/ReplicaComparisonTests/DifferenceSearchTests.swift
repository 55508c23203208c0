import KafkaWire
import NodeStatus
import RecordDigests
import Testing

@testable import ReplicaComparison

let orders = ComparedPartition(
    name: TopicPartition(topic: "orders", partition: 3), topicID: KafkaUUID(high: 5, low: 6))

/// A log that has a record at each offset, with exceptions.
private struct ModelLog {
    var changed: [Int64] = []
    var missing: [Int64] = []
    /// Whether the exceptions are superseded, so that the final values are equal.
    var isSuperseded = false
    /// The only query that shows the exceptions; `nil` for all.
    var onlyQuery: Int?
    /// Retention deletes the records below this offset during the first query.
    var deletedBelow: Int64 = 0
    var wasCleaned = false

    func digests(_ query: DigestQuery, number: Int, hasKeys: Bool) -> LogDigests {
        let shows = !(isSuperseded && query.form == .finalValues) && onlyQuery ?? number == number
        let ranges = query.ranges.map { range in
            func count(_ offsets: [Int64]) -> Int {
                shows ? offsets.count { range.contains(Offset($0)) } : 0
            }
            return RangeDigest(
                count: range.upperBound - range.lowerBound - Int64(count(missing)),
                sum: UInt64(count(changed)))
        }
        return LogDigests(ranges: ranges, start: Offset(deletedBelow), hasKeylessRecords: !hasKeys)
    }
}

private func compare(
    _ logs: [ModelLog], end: Int64 = 50_000_000, replicas: Int = 3, hasKeys: Bool = false,
    isCompacted: Bool = false
) -> (verdict: ComparisonVerdict, queries: Int) {
    func extents(after queries: Int) -> [BrokerID: LogExtent] {
        let all = logs.map {
            LogExtent(
                start: Offset(queries > 0 ? $0.deletedBelow : 0), end: Offset(end),
                isCompacted: isCompacted, wasCleaned: $0.wasCleaned)
        }
        return Dictionary(uniqueKeysWithValues: zip((1...).lazy.map { BrokerID($0) }, all))
    }
    var search = DifferenceSearch(Array(extents(after: 0).values))
    var queries = 0
    while let query = search.nextQuery(extents(after: queries), secret: 1) {
        let results = logs.enumerated().map { index, log in
            (BrokerID(Int32(index + 1)), log.digests(query, number: queries, hasKeys: hasKeys))
        }
        search.apply(Dictionary(uniqueKeysWithValues: results), to: query)
        queries += 1
    }
    var verdict = ComparisonVerdict(partition: orders)
    search.conclude(&verdict, replicaCount: replicas)
    return (verdict, queries)
}

/// Tests how digests become a verdict.
@Suite struct DifferenceSearchTests {
    private let same = ModelLog()

    @Test(arguments: [0, 1, 50_000_000, Int64.max]) func equalLogsTakeOneQuery(end: Int64) {
        let (verdict, queries) = compare([same, same, same], end: end)
        #expect(verdict.isClean && queries == min(end, 1))
    }

    @Test func narrowsADifferenceToItsOffset() {
        let (verdict, queries) = compare([same, ModelLog(changed: [12_345_678]), same])
        #expect(
            verdict.differences.map(\.text) == [
                "offsets 12345678-12345678 differ between brokers 1, 3 and broker 2"
            ])
        #expect(verdict.outvoted == [BrokerID(2)] && queries == DifferenceSearch.maxRounds)
    }

    @Test func reportsRangesThatHoldAllOfManyDifferences() {
        let changed = (0..<Int64(500)).map { $0 * 99_991 }
        let found = compare([same, same, ModelLog(changed: changed)]).verdict.differences
        let offsets = found.flatMap(\.offsets)
        #expect(changed.allSatisfy { offset in offsets.contains { $0.contains(Offset(offset)) } })
    }

    @Test func aDifferenceMustShowTwice() {
        #expect(compare([same, ModelLog(changed: [5], onlyQuery: 0)], end: 10).verdict.isClean)
    }

    @Test func onlyAMajorityOfAllReplicasThatIsRightEverywhereWins() {
        let wrong = ModelLog(changed: [5])
        let undecided = [
            compare([same, wrong], replicas: 2), compare([same, same, wrong], replicas: 4),
            compare([same, wrong, ModelLog(changed: [40_000_000])]),
            compare([same, ModelLog(missing: [5]), ModelLog(missing: [5])]),
        ]
        for (verdict, _) in undecided {
            #expect(!verdict.differences.isEmpty && verdict.outvoted.isEmpty)
        }
        #expect(compare([same, same, ModelLog(missing: [5])]).verdict.outvoted == [BrokerID(3)])
    }

    @Test func gapsOfAFormerlyCompactedLogAreComparedByFinalValues() {
        let cleaned = ModelLog(missing: [5], isSuperseded: true, wasCleaned: true)
        #expect(compare([same, cleaned], hasKeys: true).verdict.isClean)
        let copies = [[5], [5, 6]].map { ModelLog(missing: $0, isSuperseded: true) }
        #expect(compare(copies, hasKeys: true).verdict.isClean)
        #expect(!compare(copies, hasKeys: false).verdict.isClean)
        #expect(!compare([same, ModelLog(missing: [5])], hasKeys: true).verdict.isClean)
    }

    @Test func aGapThatNoCleanerExplainsIsADifferenceAlthoughItsKeysRepeat() {
        let short = ModelLog(missing: [5], isSuperseded: true)
        #expect(compare([same, same, short], hasKeys: true).verdict.outvoted == [BrokerID(3)])
        let verdict = compare([same, short, short], hasKeys: true).verdict
        #expect(!verdict.differences.isEmpty && verdict.outvoted.isEmpty)
    }

    /// Here, `missing` lists the offsets that hold no final value.
    @Test func aCompactedMajorityWinsOnlyIfTheOtherReplicaMayHaveMissedARecord() {
        func wins(_ majority: [Int64], against other: [Int64], wasCleaned: Bool = true) -> Bool {
            let log = ModelLog(missing: majority, wasCleaned: wasCleaned)
            let verdict = compare(
                [log, log, ModelLog(missing: other)], hasKeys: true, isCompacted: true
            ).verdict
            #expect(!verdict.differences.isEmpty)
            return verdict.outvoted == [BrokerID(3)]
        }
        // A missed tombstone leaves a value, which only a cleaner can have removed elsewhere.
        #expect(wins([5], against: []) && !wins([], against: [5]))
        #expect(!wins([5], against: [], wasCleaned: false))
        // An aborted value at offset 9,000,000 hides the committed one at offset 5.
        #expect(wins([9_000_000], against: [5]) && !wins([5], against: [9_000_000]))
    }

    @Test func retentionDuringAScanHidesOnlyTheDeletedRecords() {
        #expect(compare([same, ModelLog(missing: [5], deletedBelow: 6)]).verdict.isClean)
        let found = compare([same, ModelLog(changed: [6], missing: [5], deletedBelow: 6)]).verdict
        #expect(found.differences.flatMap(\.offsets) == [Offset(6)..<Offset(7)])
    }
}
