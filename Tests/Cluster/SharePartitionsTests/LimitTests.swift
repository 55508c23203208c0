import KafkaProtocol
import KafkaWire
import NodeStatus
import Testing

@testable import SharePartitions

/// The documented limits at their default values, with waiting and finished records interleaved.
@Suite struct LimitTests {
    private static let day: Int64 = 86_400_000

    @Test func fortyThousandDelayedRecordsAlternateWithFinishedOnes() {
        let queue = Queue { $0.maxHeaderDelayMs = Self.day }
        queue.append(40_000, of: [Self.day, 0])
        #expect(queue.work() == 40_000 && queue.status.limit == nil)
        queue.append(1, of: [Self.day, 0])
        #expect(queue.work() == 0 && queue.isBlocked(by: .storedRanges))
        #expect(queue.stored.count == 40_000)
        queue.advance(Self.day + 1)
        #expect(queue.work() == 40_002 && queue.core.startOffset == queue.logEnd)
    }

    @Test func twentyThousandRetriesAlternateWithFinishedRecords() {
        let queue = Queue { $0.backoffMs = 1000 }
        queue.append(40_000)
        #expect(queue.work { $0.isMultiple(of: 2) } == 40_000 && queue.status.limit == nil)
        queue.append(1)
        #expect(queue.work() == 0 && queue.isBlocked(by: .storedRanges))
    }

    @Test func stopIsReportedAfterTheWholeLogWasRead() {
        let queue = Queue { $0.backoffMs = 1000 }
        queue.append(50_000)
        #expect(queue.work { $0.isMultiple(of: 2) } == 44_000)
        #expect(queue.isBlocked(by: .storedRanges) && queue.stored.count == 44_000)
        queue.advance(2000)
        #expect(queue.work() == 28_000 && queue.core.startOffset == queue.logEnd)
    }

    @Test func adjacentRetriesLeaveRoomToFinishEveryOtherOne() {
        let queue = Queue { $0.backoffMs = 1000 }
        queue.append(50_000)
        #expect(queue.work { _ in true } == 40_000 && queue.isBlocked(by: .storedRanges))
        queue.advance(2000)
        queue.work { $0.isMultiple(of: 2) }
        #expect(queue.stored.count == 44_000)
    }

    @Test func lookAheadHoldsFiftyThousandWaitingRecords() {
        let queue = Queue { $0.maxHeaderDelayMs = Self.day }
        queue.append(24_999, of: [Self.day, Self.day, 0])
        queue.append(1, of: [Self.day, 0])
        queue.append(1, of: [Self.day, 0])
        #expect(queue.work() == 25_001 && queue.status.waiting == 50_000)
        queue.append(1, of: [0])
        #expect(queue.work() == 0 && queue.isBlocked(by: .lookAhead))
    }

    /// The first record awaits its retry, which takes one range, and the others await their key.
    @Test(arguments: [false, true]) func recordsWaitForTheirKeyUpToTheLimit(alternates: Bool) {
        let queue = Queue {
            $0.ordersByKey = true
            $0.backoffMs = 1000
        }
        let (pattern, count): ([UInt64], Int) = alternates ? ([1, 0], 39_999) : ([1], 50_000)
        for done in stride(from: 0, to: count, by: 100) {
            queue.append(
                keys: Array(repeatElement(pattern, count: min(100, count - done)).joined()))
        }
        #expect(queue.work { $0 == 0 } == (alternates ? count + 1 : 1))
        #expect(queue.status.waiting == count)
        queue.append(keys: [1, 0])
        #expect(queue.work() == 0 && queue.isBlocked(by: alternates ? .storedRanges : .lookAhead))
    }

    @Test func onlyLockedRecordsCountAgainstTheLocks() {
        let queue = Queue { $0.maxHeaderDelayMs = Self.day }
        queue.append(2000, of: [Self.day, 0])
        #expect(queue.take(1, 5000).count == 2000 && queue.status.limit == nil)
        queue.append(1, of: [0])
        #expect(queue.fetch(2) == "" && queue.status.limit == .recordLocks)
        queue.accept(1, 1...1)
        #expect(queue.fetch(2) == "4000 #1")
    }

    @Test func recordsBecomeDueInAnyOrderAtTheLimit() {
        let queue = Queue {
            $0.maxHeaderDelayMs = Self.day
            $0.maxStoredRanges = 100
        }
        queue.append(50, of: [Self.day, 0, 1000, 0])
        #expect(queue.work() == 100)
        queue.changeLeader()
        queue.advance(1001)
        #expect(queue.work() == 50 && queue.stored.count == 50)
    }

    @Test func compactionOfWaitingRecordsJoinsTheStoredRanges() {
        let queue = Queue { $0.maxHeaderDelayMs = Self.day }
        queue.append(10, of: [Self.day, 0])
        queue.work()
        queue.change { [now = queue.now] in $0.dropCompacted(2..<20, now: now) }
        #expect(queue.stored.map(\.offsets) == [1..<20] && queue.lastWrite?.finishedCount == 19)
    }

    @Test(arguments: [false, true]) func rangesOfKafkaAreJoined(atLoad: Bool) {
        let stored = (1..<9 as Range<Int64>).map {
            StoredRange($0..<$0 + 1, .acknowledged, deliveryCount: Int16(1 + $0 % 2))
        }
        let queue = Queue(stored: stored) { $0.isFair = atLoad }
        var settings = queue.core.settings
        settings.isFair = true
        queue.change { $0.configure(settings) }
        #expect(queue.stored.map(\.offsets) == [1..<9])
    }

    @Test func disablingTheExtensionsDoesNotDoubleTheRanges() {
        let queue = Queue {
            $0.maxHeaderDelayMs = Self.day
            $0.maxRecordLocks = 100
        }
        queue.append(1000, of: [Self.day, 0])
        queue.work()
        var settings = queue.core.settings
        settings.maxHeaderDelayMs = 0
        queue.change { $0.configure(settings) }
        queue.advance(Self.day + 1)
        #expect(queue.fetch(2, 1, strict: true) == "0 #1" && queue.work() == 999)
        #expect(queue.stored.count <= 201)
    }

    /// In any order of events, the state fits, an idle worker has a reported reason, and the
    /// partition drains.
    @Test(arguments: 0..<16 as Range<UInt64>) func budgetHoldsInRandomRuns(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        func number(_ end: Int64) -> Int64 { .random(in: 0..<max(1, end), using: &random) }
        let queue = Queue {
            $0.maxHeaderDelayMs = Self.day
            $0.backoffMs = 300
            $0.maxStoredRanges = 20
            $0.ordersByKey = true
            $0.lookAheadRecords = 100
        }
        for _ in 0..<80 {
            switch number(8) {
            case 0...2:
                let keys = (0...number(30)).map { _ in UInt64(max(0, number(60) - 40)) }
                queue.append(keys: keys, delays: keys.map { _ in number(2) * number(5000) })
                queue.skip(number(2))
                queue.append(keys: [0])
            case 3: queue.changeLeader()
            case 4: queue.perform(number(2) == 0 ? .skip : .retry, number(queue.logEnd))
            default: queue.advance(number(1000))
            }
            queue.work(1 + number(9), strict: number(2) == 0) { _ in number(3) == 0 }
            try #require(queue.stored.count <= 23 && queue.status.ready == 0)
            try #require(queue.core.firstReadyOffset >= queue.logEnd || queue.status.limit != nil)
        }
        queue.advance(Self.day)
        queue.work()
        #expect(queue.core.startOffset == queue.logEnd && queue.core.budget?.used == 0)
    }
}

extension Queue {
    /// Appends `count` repetitions of records with these delays, 100 repetitions in a batch.
    fileprivate func append(_ count: Int, of delays: [Int64]) {
        for done in stride(from: 0, to: count, by: 100) {
            let all = Array(repeatElement(delays, count: min(100, count - done)).joined())
            append(keys: all.map { _ in 0 }, delays: all)
        }
    }

    /// Accepts or releases records until a fetch is empty. Returns the number of deliveries.
    @discardableResult
    fileprivate func work(
        _ size: Int64 = 500, strict: Bool = false, releasing fails: (Int64) -> Bool = { _ in false }
    ) -> Int {
        var count = 0
        while case let offsets = take(1, size, strict: strict).flatMap(\.offsets), !offsets.isEmpty
        {
            let error = acknowledge(1, offsets.map { ($0...$0, fails($0) ? .release : .accept) })
            #expect(error == .none)
            count += offsets.count
        }
        return count
    }

    fileprivate func isBlocked(by limit: SharePartitionStatus.Limit) -> Bool {
        status.limit == limit && status.ready == 0 && status.blockingOffset == 0
    }
}
