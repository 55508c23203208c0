import KafkaProtocol
import Testing

@testable import SharePartitions

/// Kafka's rules for acquiring and acknowledging records.
@Suite struct DeliveryTests {
    @Test func roundsUpToTheBatchUnlessTheLimitIsStrict() {
        let queue = Queue()
        queue.append(10, 10, 10)
        #expect(queue.fetch(1, 3) == "0-9 #1")
        #expect(queue.fetch(2, 3, strict: true) == "10-12 #1")
        #expect(queue.fetch(3, 3) == "13-19 #1")
        #expect(queue.lastWrite == nil)
    }

    @Test func windowCountsFinishedRecords() {
        let queue = Queue { $0.maxRecordLocks = 100 }
        queue.append(30, 30, 30, 30, 30, 30)
        #expect(queue.fetch(1, batchSize: 50) == "0-59 #1, 60-119 #1")
        #expect(queue.accept(1, 1...119) == .none)
        #expect(queue.fetch(2) == "")
        #expect(queue.status.limit == .recordLocks && queue.status.blockingOffset == 0)
        queue.accept(1, 0...0)
        #expect(queue.fetch(2) == "120-179 #1")
    }

    @Test func batchLargerThanTheWindowIsAcquiredWhole() {
        let queue = Queue { $0.maxRecordLocks = 100 }
        queue.append(300)
        #expect(queue.fetch(1) == "0-299 #1")
    }

    @Test func onlyTheHolderMayAcknowledge() {
        let queue = Queue()
        queue.append(10, 10)
        queue.fetch(1, 10)
        #expect(queue.accept(2, 0...0) == .invalidRecordState)
        queue.acknowledge(1, [(3...3, .release), (4...4, .accept)])
        #expect(queue.accept(1, 3...3) == .invalidRecordState)
        #expect(queue.accept(1, 4...4) == .invalidRecordState)
        #expect(queue.accept(1, 8...12) == .invalidRequest)
        #expect(queue.accept(1, 15...15) == .invalidRequest)
        #expect(queue.acknowledge(1, [(0...1, .accept), (3...3, .accept)]) == .invalidRecordState)
        #expect(queue.acknowledge(1, [(0...1, .accept), (1...2, .accept)]) == .invalidRecordState)
        #expect(queue.acknowledge(1, [(0...0, .accept), (1...1, .gap)]) == .none)
        #expect(queue.accept(2, 0...1) == .none)
        queue.advance(30_000)
        #expect(queue.accept(1, 2...2) == .invalidRecordState)
    }

    @Test(
        arguments: [
            (5, 4, [1]), (0, 3, [1, 1]), (0, 0, []), (0, 0, [5]), (0, 0, [-1]), (0, 0, [4]),
            (-2, 0, [1]), (0, .max, [1]), (-1, .max - 1, [1, 1]), (.min, .max, [1]),
        ] as [(Int64, Int64, [Int8])])
    func rejectsMalformedAcknowledgements(first: Int64, last: Int64, types: [Int8]) {
        var list = Acknowledgements()
        let error = #expect(throws: ShareError.self) {
            try list.append(first: first, last: last, types: types, allowsRenewal: false)
        }
        #expect(error?.code == .invalidRequest)
    }

    @Test func joinsEqualTypesAndRejectsDescendingBatches() throws {
        var list = Acknowledgements()
        try list.append(first: 5, last: 8, types: [1, 1, 2, 1], allowsRenewal: false)
        #expect(
            list.items == [.init(5..<7, .accept), .init(7..<8, .release), .init(8..<9, .accept)])
        #expect(throws: ShareError.self) {
            try list.append(first: 0, last: 1, types: [1], allowsRenewal: false)
        }
    }

    @Test func renewalRestartsOnlyItsLocksAndWritesNothing() {
        let queue = Queue { $0.lockDurationMs = 2000 }
        queue.append(4)
        queue.fetch(1)
        queue.advance(1999)
        #expect(queue.acknowledge(1, [(0...1, .renew)]) == .none && queue.lastWrite == nil)
        #expect(queue.fetch(2) == "")
        queue.advance(1)
        #expect(queue.fetch(2) == "2-3 #2")
        queue.advance(1999)
        #expect(queue.fetch(2) == "0-1 #2")
        #expect(queue.core.lockTimeoutCount == 4)
    }

    @Test func renewalCanBeDisabled() {
        let queue = Queue { $0.allowsRenewal = false }
        queue.append(4)
        queue.fetch(1)
        #expect(queue.acknowledge(1, [(0...1, .renew)]) == .invalidRecordState)
    }

    /// KAFKA-19972, KAFKA-17541: a disconnect counts as a delivery, like a release.
    @Test(arguments: [false, true]) func isolatesSuspectRecords(disconnects: Bool) {
        let queue = Queue()
        queue.append(8)
        var deliveries: [String] = []
        while let part = queue.take(1).first {
            deliveries.append("\(Queue.text(part.offsets)) #\(part.deliveryCount)")
            if disconnects {
                queue.disconnect(1)
            } else {
                queue.release(1, ClosedRange(part.offsets))
            }
        }
        #expect(
            deliveries.joined(separator: ", ") == "0-7 #1, 0-7 #2, 0-7 #3, 0-3 #4, 0 #5, 1 #5, "
                + "2 #5, 3 #5, 4-7 #4, 4 #5, 5 #5, 6 #5, 7 #5")
        #expect(queue.core.startOffset == 8)
    }

    @Test func poisonRecordDoesNotArchiveItsNeighbours() {
        let queue = Queue()
        queue.append(8)
        var accepted: [Int64] = []
        while let part = queue.take(1).first {
            guard !part.offsets.contains(2) else {
                queue.disconnect(1)
                continue
            }
            queue.accept(1, ClosedRange(part.offsets))
            accepted += part.offsets
        }
        #expect(accepted == [0, 1, 3, 4, 5, 6, 7])
    }

    @Test func skipsAbortedBatchesAndCompactionGaps() {
        let queue = Queue()
        queue.append(3, 1)
        queue.append(size: 3, records: [])
        queue.append(1, 3, 1)
        queue.skip(1 << 40)
        queue.append(2)
        let far: Int64 = 12 + 1 << 40
        #expect(queue.fetch(1) == "0-3 #1, 7-11 #1, \(far)-\(far + 1) #1")
        queue.acknowledge(1, [(0...3, .accept), (7...11, .accept)])
        #expect(queue.core.startOffset == far)
    }

    @Test func storesOffsetsThatAreSkippedDuringAWrite() {
        let queue = Queue()
        queue.append(2)
        queue.fetch(1)
        queue.holdsWrites = true
        queue.accept(1, 0...1)
        queue.append(size: 1, records: [])
        #expect(queue.fetch(1) == "")
        queue.finishWrite()
        #expect(queue.writing?.startOffset == 3)
    }

    @Test func writesTheStartOffsetFromBeforeTheChange() {
        let queue = Queue()
        queue.append(10)
        queue.fetch(1)
        queue.acknowledge(1, [(0...2, .accept), (5...5, .release), (6...6, .reject)])
        let ranges = [
            StoredRange(0..<3, .acknowledged, deliveryCount: 1),
            StoredRange(5..<6, .available, deliveryCount: 1),
            StoredRange(6..<7, .archived, deliveryCount: 1),
        ]
        #expect(queue.lastWrite == StateWrite(startOffset: 0, finishedCount: 4, ranges: ranges))
        queue.changeLeader()
        #expect(queue.fetch(2) == "3-4 #1, 5 #2, 7-9 #1")
    }

    /// KAFKA-18494, KAFKA-19632, KAFKA-19954
    @Test(arguments: [false, true]) func deliversEachHoleOnceAfterALoad(strict: Bool) {
        let queue = Queue(
            start: 3,
            stored: [
                StoredRange(5..<7, .acknowledged, deliveryCount: 1),
                StoredRange(8..<12, .available, deliveryCount: 1),
                StoredRange(15..<24, .archived, deliveryCount: 1),
            ])
        queue.append(10, 10, 10)
        var offsets: [Int64] = []
        while case let parts = queue.take(1, 2, strict: strict), !parts.isEmpty {
            #expect(!strict || parts.flatMap(\.offsets).count <= 2)
            offsets += parts.flatMap(\.offsets)
        }
        #expect(offsets == [3, 4] + Array(7..<15) + Array(24..<30))
    }

    @Test func takesOverAStateWiderThanTheWindow() {
        let queue = Queue(
            stored: (0..<3000).map {
                StoredRange(4 * $0 + 1..<4 * $0 + 4, .acknowledged, deliveryCount: 1)
            })
        for _ in 0..<120 { queue.append(100) }
        var offsets: [Int64] = []
        while case let parts = queue.take(1), !parts.isEmpty {
            #expect(parts.allSatisfy { $0.deliveryCount == 1 })
            offsets += parts.flatMap(\.offsets)
        }
        #expect(offsets == (0..<3000).map { 4 * $0 })
    }

    /// KAFKA-19555, KAFKA-19808
    @Test func fullWindowRedeliversOnlyWhatIsSent() {
        let queue = Queue { $0.maxRecordLocks = 100 }
        queue.append(50, 50, 50)
        queue.fetch(1)
        queue.release(1, 40...59)
        #expect(queue.fetch(2, below: 50) == "40-49 #2")
        #expect(queue.fetch(2) == "50-59 #2")
        #expect(queue.fetch(2) == "")
    }

    /// KAFKA-19436, KAFKA-19463, KAFKA-19476
    @Test(arguments: [2, 1] as [Int16]) func lockExpiresDuringAFailingWrite(limit: Int16) {
        let queue = Queue { $0.deliveryCountLimit = limit }
        queue.append(2)
        queue.fetch(1)
        queue.holdsWrites = true
        queue.accept(1, 0...1)
        queue.advance(30_000)
        #expect(queue.fetch(2) == "" && queue.core.startOffset == 0)
        #expect(queue.accept(1, 0...1) == .invalidRecordState)
        queue.finishWrite(isCommitted: false)
        queue.advance(StateWrites.retryBackoffMs)
        #expect(queue.fetch(2) == (limit == 2 ? "0-1 #2" : ""))
        #expect(queue.core.startOffset == 0)
        queue.finishWrite(isCommitted: false)
        queue.advance(StateWrites.retryBackoffMs)
        queue.finishWrite()
        #expect(queue.core.startOffset == (limit == 2 ? 0 : 2))
    }

    @Test func failedWriteReturnsTheRecordsToTheirHolder() {
        let queue = Queue()
        queue.append(2)
        queue.fetch(1)
        queue.holdsWrites = true
        queue.accept(1, 0...1)
        queue.finishWrite(isCommitted: false)
        #expect(queue.fetch(2) == "" && queue.accept(1, 0...1) == .none)
    }

    @Test func acknowledgementsShareTheNextWrite() {
        let queue = Queue()
        queue.append(6)
        queue.fetch(1)
        queue.holdsWrites = true
        for offsets in [0...1, 4...5, 2...3] as [ClosedRange<Int64>] { queue.accept(1, offsets) }
        #expect(queue.writing?.ranges.map(\.offsets) == [0..<2])
        queue.finishWrite()
        let joined = [StoredRange(2..<6, .acknowledged, deliveryCount: 1)]
        #expect(queue.writing == StateWrite(startOffset: 2, finishedCount: 4, ranges: joined))
    }

    /// KAFKA-19630, KAFKA-19859. Kafka also delivers 20-24 here, which are deleted.
    @Test func logStartPassesHeldRecords() {
        let queue = Queue()
        queue.append(10, 10, 10)
        queue.fetch(1, 10)
        queue.deleteRecords(below: 25)
        #expect(queue.fetch(2) == "25-29 #1")
        #expect(queue.release(1, 0...9) == .none)
        #expect(queue.core.startOffset == 25 && queue.storedStart == 25)
        #expect(queue.status.expired == 25)
    }

    /// KAFKA-19953
    @Test func disconnectReleasesOnlyTheMembersPartOfABatch() {
        let queue = Queue()
        queue.append(9)
        for member: ShareMemberID in [1, 2, 1] { queue.fetch(member, 3, strict: true) }
        queue.disconnect(1)
        #expect(queue.fetch(3) == "0-2 #2, 6-8 #2")
        #expect(queue.accept(2, 3...5) == .none)
    }

    /// KAFKA-20672
    @Test func deadLettersSurviveALeaderChange() {
        let queue = Queue {
            $0.deadLetterTopic = "dlq.t"
            $0.deliveryCountLimit = 2
        }
        queue.append(2)
        queue.fetch(1)
        queue.acknowledge(1, [(0...0, .reject), (1...1, .release)])
        queue.fetch(1)
        queue.advance(30_000)
        let letters = [
            DeadLetter(offset: 0, deliveryCount: 1, isRejected: true),
            DeadLetter(offset: 1, deliveryCount: 2, isRejected: false),
        ]
        #expect(queue.core.deadLetters(limit: 5) == letters)
        queue.changeLeader()
        #expect(queue.core.deadLetters(limit: 5) == letters && !queue.core.isIdle)
        #expect(queue.fetch(1) == "" && queue.status.oldestState == .deadLetter)
        queue.change { $0.archive(letters, areWritten: true) }
        #expect(queue.core.startOffset == 2 && queue.status.deadLettered == 2)
    }
}
