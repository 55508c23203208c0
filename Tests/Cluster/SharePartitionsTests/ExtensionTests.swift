import KafkaProtocol
import KafkaWire
import NodeStatus
import Testing

@testable import SharePartitions

/// Backoff, key order, delays, fairness and the bounds on them.
@Suite struct ExtensionTests {
    @Test func backoffGrowsToItsCap() {
        let queue = Queue {
            $0.backoffMs = 1000
            $0.maxBackoffMs = 3000
            $0.deliveryCountLimit = 9
        }
        queue.append(1)
        queue.fetch(1)
        for (index, wait) in [1000, 2000, 3000, 3000 as Int64].enumerated() {
            queue.release(1, 0...0)
            queue.advance(wait)
            #expect(queue.fetch(1) == "" && queue.status.oldestState == .backoff)
            queue.advance(wait / 5 + 1)
            #expect(queue.fetch(1) == "0 #\(index + 2)")
        }
    }

    @Test func newLeaderRestartsTheBackoff() {
        let queue = Queue { $0.backoffMs = 1000 }
        queue.append(1)
        queue.fetch(1)
        queue.disconnect(1)
        #expect(!queue.core.isIdle)
        queue.advance(900)
        queue.changeLeader()
        queue.advance(1000)
        #expect(queue.fetch(2) == "")
        queue.advance(201)
        #expect(queue.fetch(2) == "0 #2")
    }

    @Test func waitingRecordDoesNotCloseTheWindow() {
        let queue = Queue {
            $0.backoffMs = 1000
            $0.maxRecordLocks = 100
        }
        queue.append(100, 100, 100)
        queue.fetch(1)
        queue.acknowledge(1, [(0...0, .release), (1...99, .accept)])
        #expect(queue.fetch(1) == "100-199 #1" && queue.fetch(2) == "")
        queue.acknowledge(1, [(100...149, .accept), (150...199, .reject)])
        #expect(queue.stored.map(\.offsets) == [0..<1, 1..<200])
    }

    @Test func keyIsFreeOnlyAfterTheCommit() {
        let queue = Queue { $0.ordersByKey = true }
        queue.append(keys: [7, 8, 7, 0, 0, 8, 7])
        #expect(queue.fetch(1) == "0-1 #1, 3-4 #1")
        #expect(queue.status.blockedByKey == 3 && queue.status.blockingOffset == 0)
        queue.release(1, 1...1)
        queue.holdsWrites = true
        queue.accept(1, 0...0)
        #expect(queue.fetch(2) == "1 #2")
        queue.finishWrite()
        #expect(queue.fetch(2) == "2 #1")
        queue.changeLeader()
        #expect(queue.fetch(3) == "1 #2, 2-4 #1")
    }

    @Test func deadLetterHoldsItsKeyUntilItIsArchived() {
        let queue = Queue {
            $0.ordersByKey = true
            $0.deadLetterTopic = "dlq.t"
        }
        queue.append(keys: [7, 7])
        queue.fetch(1)
        queue.acknowledge(1, [(0...0, .reject)])
        #expect(queue.fetch(1) == "")
        queue.change { $0.archive($0.deadLetters(limit: 1), areWritten: true) }
        #expect(queue.fetch(1) == "1 #1")
    }

    @Test func orderCanBeSwitchedWhileRecordsAreHeld() {
        let queue = Queue { $0.ordersByKey = true }
        queue.append(keys: [7, 7, 7])
        queue.fetch(1)
        var settings = queue.core.settings
        settings.delayMs = 1
        queue.change { $0.configure(settings) }
        queue.advance(5)
        #expect(queue.fetch(2) == "" && queue.accept(1, 0...0) == .none)
        #expect(queue.fetch(2) == "1 #1")
    }

    @Test func heldRecordWithoutABatchIsNotDeliveredAgain() {
        let queue = Queue()
        queue.append(1, 1, 1)
        #expect(queue.fetch(1) == "0-2 #1")
        queue.removeBatch(at: 1)
        var settings = queue.core.settings
        settings.readsCommitted = true
        queue.change { $0.configure(settings) }
        #expect(queue.fetch(2) == "")
        queue.disconnect(1)
        #expect(queue.fetch(2) == "0 #2, 2 #2")
    }

    @Test func fixedDelayStopsReading() {
        let queue = Queue { $0.delayMs = 1000 }
        queue.append(2)
        queue.advance(500)
        queue.append(2)
        queue.advance(499)
        #expect(queue.fetch(1) == "")
        let status = queue.status
        #expect(status.waiting == 4 && status.ready == 0)
        #expect(status.oldestState == .delayed && status.oldestAgeMs == 999)
        queue.advance(2)
        #expect(queue.fetch(1) == "0-1 #1")
        queue.advance(500)
        #expect(queue.fetch(1) == "2-3 #1")
    }

    @Test func futureTimestampDoesNotExtendTheFixedDelay() {
        let queue = Queue { $0.delayMs = 1000 }
        queue.append(size: 1, records: nil, aheadMs: 3_000_000)
        queue.append(1)
        #expect(queue.fetch(1) == "")
        queue.advance(999)
        #expect(queue.fetch(1) == "")
        queue.advance(2)
        #expect(queue.fetch(1) == "0-1 #1")
    }

    @Test func delaysOfFutureTimestampsRunConcurrently() {
        let queue = Queue { $0.delayMs = 2990 }
        for offset: Int64 in 0..<60 {
            queue.append(size: 1, records: nil, aheadMs: 600_000)
            #expect(queue.fetch(1) == (offset < 30 ? "" : "\(offset - 30) #1"))
            #expect(queue.status.oldestAgeMs == 100 * offset)
            queue.advance(100)
        }
    }

    @Test func arrivalTimesAreBoundedAndNeverEarly() {
        var arrivals = ArrivalTimes()
        for ms: Int64 in 1...10_000 { arrivals.note(0..<ms, delayMs: 2560, nowMs: ms) }
        #expect(arrivals.marks.count <= 260)
        let now = ClockReading(wallMs: 10_000, monotonicMs: 10_000)
        func time(_ end: Int64, timestamp: Int64) -> Int64 {
            let batch = IndexedBatch(offsets: end - 1..<end, byteCount: 1, maxTimestamp: timestamp)
            return arrivals.writeTime(of: batch, now: now)
        }
        #expect((7500...10_000).allSatisfy { (0...10).contains(time($0, timestamp: .max) - $0) })
        #expect(time(10_000, timestamp: 11_000) == 11_000)
        #expect(time(10_000, timestamp: 11_001) == 10_000)
    }

    @Test func delayedRecordHoldsItsKey() {
        let queue = Queue {
            $0.ordersByKey = true
            $0.maxHeaderDelayMs = 10_000
        }
        queue.append(keys: [7, 7, 8, 8], delays: [1000, 0, 0, 5000])
        #expect(queue.fetch(1) == "2 #1")
        queue.accept(1, 2...2)
        queue.advance(1001)
        #expect(queue.fetch(1) == "0 #1")
        queue.accept(1, 0...0)
        #expect(queue.fetch(1) == "1 #1")
        queue.advance(4000)
        #expect(queue.fetch(1) == "3 #1")
    }

    @Test(arguments: [(99, nil), (100, .lookAhead)] as [(Int, SharePartitionStatus.Limit?)])
    func lookAheadHidesLaterKeys(hot: Int, limit: SharePartitionStatus.Limit?) {
        let queue = Queue {
            $0.ordersByKey = true
            $0.lookAheadRecords = 100
        }
        queue.append(keys: Array(repeating: 7, count: hot))
        queue.append(keys: [8])
        #expect(queue.fetch(1) == (limit == nil ? "0 #1, 99 #1" : "0 #1"))
        #expect(queue.status.limit == limit && queue.status.blockingOffset == 0)
    }

    @Test func memoryShortageShrinksTheLookAhead() {
        let queue = Queue {
            $0.ordersByKey = true
            $0.maxRecordLocks = 100
        }
        queue.append(keys: Array(repeating: 7, count: 100))
        queue.append(keys: [8])
        queue.change { $0.isMemoryShort = true }
        #expect(queue.fetch(1) == "0 #1" && queue.status.limit == .memory)
        queue.change { $0.isMemoryShort = false }
        #expect(queue.fetch(1) == "100 #1")
    }

    @Test func fairnessLimitsWhatAMemberHolds() {
        let queue = Queue {
            $0.isFair = true
            $0.maxRecordLocks = 100
        }
        queue.append(1000)
        queue.change { $0.join(2) }
        #expect(queue.fetch(1) == "0-49 #1" && queue.fetch(1) == "")
        #expect(queue.fetch(2) == "50-99 #1")
        queue.accept(2, 50...99)
        #expect(queue.fetch(2) == "100-149 #1")
    }

    @Test func fetchesShrinkFromTheFifthMemberUnlessWorkIsFast() {
        let queue = Queue()
        queue.append(500, 5000)
        for member: ShareMemberID in 1...4 { queue.change { $0.join(member) } }
        #expect(queue.fetch(1) == "0-499 #1")
        #expect(queue.fetch(5, strict: true) == "500-699 #1")
        queue.advance(1)
        queue.accept(1, 0...499)
        #expect(queue.fetch(1, strict: true) == "700-1199 #1")
    }

    /// Fifty workers with 5 ms of work for each record and 2 ms for each request.
    @Test(arguments: [15, 1000]) func defaultsKeepManyWorkersBusy(batchSize: Int) {
        let queue = Queue()
        for _ in 0..<30_000 / batchSize { queue.append(batchSize) }
        var workers = Array(repeating: (doneMs: 0, held: [Selection.Part]()), count: 50)
        for member in workers.indices { queue.change { $0.join(ShareMemberID(member)) } }
        var busyMs = 0
        for ms in 0..<1500 {
            for index in workers.indices where workers[index].doneMs <= ms {
                let member = ShareMemberID(index)
                queue.acknowledge(
                    member, workers[index].held.map { (ClosedRange($0.offsets), .accept) })
                let parts = queue.take(member)
                let workMs = 5 * parts.reduce(0) { $0 + $1.offsets.count }
                workers[index] = (ms + 2 + workMs, parts)
                busyMs += max(0, min(workMs, 1500 - ms - 2))
            }
            queue.advance(1)
        }
        #expect(busyMs > 50 * 1500 * 95 / 100)
    }

    @Test func statusSurvivesItsEncoding() {
        var status = SharePartitionStatus(topic: "t", partition: 3)
        status.startOffset = .max
        status.ready = 2
        status.oldestAgeMs = 5
        status.limit = .memory
        status.oldestState = .deadLetter
        status.deadLetterError = "a \"b\""
        #expect(SharePartitionStatus(json: status.json) == status)
        #expect(SharePartitionStatus(json: "{\"topic\":\"t\"}") == nil)
    }
}
