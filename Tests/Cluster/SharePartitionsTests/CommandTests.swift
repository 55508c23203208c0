import KafkaProtocol
import NodeStatus
import Testing

@testable import SharePartitions

/// An operator skips or retries one record.
@Suite struct CommandTests {
    @Test func skipFreesTheKeyOnceItIsStored() {
        let queue = Queue {
            $0.ordersByKey = true
            $0.backoffMs = 9000
            $0.deadLetterTopic = "d"
        }
        queue.append(keys: [7, 7, 7])
        queue.fetch(1)
        queue.release(1, 0...0)
        #expect(queue.perform(.skip, 1) == "" && queue.fetch(1) == "")
        queue.holdsWrites = true
        #expect(queue.perform(.skip, 0) == "")
        queue.finishWrite(isCommitted: false)
        #expect(queue.fetch(1) == "" && queue.perform(.skip, 0).hasSuffix("Try again."))
        queue.holdsWrites = false
        queue.advance(StateWrites.retryBackoffMs)
        #expect(queue.fetch(1) == "2 #1" && !queue.core.hasDeadLetters)
        queue.changeLeader()
        #expect(queue.fetch(1) == "2 #1")
    }

    @Test func holderOfASkippedRecordCanAcknowledgeTheOthers() {
        let queue = Queue()
        queue.append(3)
        queue.fetch(1)
        #expect(queue.perform(.skip, 1) == "" && queue.accept(2, 1...1) == .invalidRecordState)
        #expect(queue.release(1, 0...2) == .none && queue.fetch(1) == "0 #2, 2 #2")
    }

    @Test func skipStaysWithinKafkasWindow() {
        let queue = Queue()
        queue.append(3000)
        #expect(queue.perform(.skip, 2000).contains("beyond share.partition.max.record.locks"))
        #expect(queue.perform(.skip, 1999) == "")
        #expect(!queue.take(1, 3000).contains { $0.offsets.contains(1999) })
    }

    @Test func skipStaysWithinTheRangeBudget() {
        let queue = Queue {
            $0.isFair = true
            $0.maxStoredRanges = 2
        }
        queue.append(9)
        #expect(queue.perform(.skip, 2) == "" && queue.perform(.skip, 4) == "")
        #expect(queue.perform(.skip, 6).contains("limit of stored offset ranges"))
        #expect(queue.perform(.skip, 0) == "")
    }

    @Test func retryEndsOneWaitAndKeepsTheOrder() {
        let queue = Queue {
            $0.ordersByKey = true
            $0.backoffMs = 900
            $0.maxHeaderDelayMs = 900
        }
        queue.append(keys: [7, 8, 7, 9], delays: [0, 0, 0, 900])
        #expect(queue.perform(.retry, 3).contains("has not been read"))
        #expect(queue.fetch(1) == "0-1 #1" && queue.perform(.retry, 0).contains("is held"))
        queue.release(1, 0...1)
        #expect(queue.perform(.retry, 2).contains("earlier record with its key"))
        #expect(queue.perform(.retry, 1) == "" && queue.perform(.retry, 3) == "")
        #expect(queue.fetch(1) == "1 #2, 3 #1")
    }

    @Test(arguments: [RecordCommand.skip, .retry])
    func needsAnUnfinishedRecord(command: RecordCommand) {
        let queue = Queue(start: 1)
        queue.append(2)
        #expect(queue.perform(command, 0).contains("already finished"))
        for offset: Int64 in [.min, -1, 2, .max] {
            #expect(queue.perform(command, offset).contains("does not exist"))
        }
    }
}
