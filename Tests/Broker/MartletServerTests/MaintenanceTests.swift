import Foundation
import KafkaProtocol
import KafkaRecords
import NIOCore
import Synchronization
import TestSupport
import Testing

@testable import MartletServer

/// When maintenance tasks run, and when they do not.
@Suite struct MaintenanceTests {
    @Test func unrequestedTaskIsNeverDue() {
        var schedule = MaintenanceSchedule(now: 1000)
        schedule.add(.views, delay: 10, period: nil)
        #expect(schedule.nextDue == nil)
        schedule.request([.views, .heap], now: 2000)
        schedule.request(.views, now: 2005)
        #expect(schedule.nextDue == 2010)
        #expect(schedule.takeDue(now: 2009) == [])
        #expect(schedule.takeDue(now: 2010) == .views)
        schedule.finished(.views, hasMore: false, delay: nil, now: 2011)
        #expect(schedule.nextDue == nil)
    }

    @Test func taskRepeatsUntilItHasNoMoreWork() {
        var schedule = MaintenanceSchedule(now: 1000)
        schedule.add(.moves, delay: 10, period: nil)
        schedule.request(.moves, now: 1000)
        #expect(schedule.takeDue(now: 1010) == .moves)
        schedule.finished(.moves, hasMore: true, delay: nil, now: 1015)
        #expect(schedule.takeDue(now: 1025) == .moves)
        schedule.finished(.moves, hasMore: true, delay: 500, now: 1030)
        #expect(schedule.nextDue == 1530)
    }

    @Test func periodicTasksShareWakeups() {
        var schedule = MaintenanceSchedule(now: 1000)
        schedule.add(.highWatermarks, delay: 5, period: 60)
        schedule.add(.recoveryPoints, delay: 60, period: 60)
        schedule.request(.highWatermarks, now: 1012)
        #expect(schedule.takeDue(now: 1017) == .highWatermarks)
        schedule.finished(.highWatermarks, hasMore: false, delay: nil, now: 1018)
        #expect(schedule.nextDue == 1060)
        #expect(schedule.takeDue(now: 1063) == [.highWatermarks, .recoveryPoints])
        #expect(schedule.nextDue == 1120)
    }

    @Test func runsOfOneTaskDoNotOverlap() {
        var schedule = MaintenanceSchedule(now: 1000)
        schedule.add(.retention, delay: 10, period: 10)
        #expect(schedule.takeDue(now: 1010) == .retention)
        #expect(schedule.takeDue(now: 1020) == [])
        #expect(schedule.nextDue == nil)
        schedule.finished(.retention, hasMore: false, delay: nil, now: 1500)
        #expect(schedule.nextDue == 1510)
    }

    @Test func longestIntervalDoesNotOverflow() {
        var schedule = MaintenanceSchedule(now: 1000)
        schedule.add(.retention, delay: .max, period: .max)
        schedule.request(.retention, now: 2000)
        #expect(schedule.nextDue == nil)
    }

    @Test func everyChangeIsSeenByALaterRun() throws {
        let thread = MaintenanceThread()
        let pool = IOThreads(count: 2)
        let changes = Mutex(0)
        let seen = Mutex(-1)
        let job = MaintenanceThread.Job(task: .moves, delay: .microseconds(10), period: nil) {
            .blocking {
                let current = changes.withLock { $0 }
                seen.withLock { $0 = current }
                return false
            }
        }
        thread.request(.moves)
        thread.start([job], pool: pool)
        try blockUntil("the early request is served") { seen.withLock { $0 } == 0 }
        for round in 1...20 {
            for _ in 0..<100 {
                changes.withLock { $0 += 1 }
                thread.request(.moves)
            }
            try blockUntil("the last change is seen") { seen.withLock { $0 } == round * 100 }
        }
        thread.stop()
        pool.stop()
    }

    @Test(arguments: [Int16(1), -1])
    func appendRequestsAHighWatermarkCheckpoint(acks: Int16) throws {
        let running = try RunningServer {
            $0.intervals.highWatermarks = .milliseconds(10)
            $0.intervals.idle = .hours(24)
        }
        let client = try running.connect()
        let topic = CreateTopicsRequest.CreatableTopic(
            name: "marked", numPartitions: 1, replicationFactor: 1)
        _ = try client.call(CreateTopicsRequest(topics: [topic], timeoutMs: 60_000), version: 7)
        let checkpoint = running.directory.appendingPathComponent("replication-offset-checkpoint")
        func awaitCheckpoint(_ offset: Int) throws {
            try blockUntil("the checkpoint has offset \(offset)") {
                let text = try? String(contentsOf: checkpoint, encoding: .utf8)
                return text?.contains("marked 0 \(offset)\n") == true
            }
        }
        try awaitCheckpoint(0)
        var builder = RecordBatchBuilder(.init())
        builder.append(timestamp: 1, key: nil, value: [7])
        let records = try builder.finish()
        let request = ProduceRequest(
            acks: acks, timeoutMs: 60_000,
            topicData: [
                .init(name: "marked", partitionData: [.init(index: 0, records: .bytes(records))])
            ])
        for offset in 1...3 {
            try blockUntil("the record is accepted") {
                let response = try client.call(request, version: 9)
                return response.responses.first?.partitionResponses.first?.errorCode == 0
            }
            try awaitCheckpoint(offset)
        }
        try running.stop()
    }

    @Test func deletedTopicIsRemovedFromTheDisk() throws {
        let running = try RunningServer { $0.intervals.deletions = .milliseconds(10) }
        let client = try running.connect()
        func directories() throws -> [String] {
            try FileManager.default.contentsOfDirectory(atPath: running.directory.path)
                .filter { $0.hasPrefix("brief-0") }
        }
        var topic = CreateTopicsRequest.CreatableTopic(
            name: "brief", numPartitions: 1, replicationFactor: 1)
        topic.configs = [.init(name: "file.delete.delay.ms", value: "50")]
        _ = try client.call(CreateTopicsRequest(topics: [topic], timeoutMs: 60_000), version: 7)
        try blockUntil("the log exists") { try !directories().isEmpty }
        _ = try client.call(
            DeleteTopicsRequest(topicNames: ["brief"], timeoutMs: 60_000), version: 4)
        try blockUntil("the log is removed") { try directories().isEmpty }
        try running.stop()
    }
}
