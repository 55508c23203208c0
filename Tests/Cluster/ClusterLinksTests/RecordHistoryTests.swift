import KafkaRecords
import KafkaWire
import NodeStatus
import Testing

@testable import ClusterController
@testable import ClusterLinks
@testable import LogStorage

/// Returns a batch whose records have these offsets and one value.
private func batch(_ offsets: [Int64], value: UInt8 = 2) throws -> [UInt8] {
    var builder = RecordBatchBuilder(
        .init(baseOffset: Offset(offsets[0]), partitionLeaderEpoch: LeaderEpoch(0)))
    for offset in offsets {
        builder.append(
            Record(
                offset: Offset(offset), timestamp: 1_000_000, key: [1], value: [value]))
    }
    return try builder.finish()
}

extension ScriptedSource {
    /// Replaces the log without a new topic ID or leader epoch.
    fileprivate mutating func replace(with offsets: some Sequence<Int64>, value: UInt8) throws {
        batches = try offsets.map { (offset: $0, epoch: 0, bytes: try batch([$0], value: value)) }
        end = (batches.last?.offset ?? -1) + 1
    }
}

@Suite struct RecordHistoryTests {
    /// Returns a broker that has copied a topic without an ID.
    private func copied(_ count: Int) throws -> LinkedBroker {
        let broker = try LinkedBroker()
        broker.source.topicID = .zero
        try broker.source.append(count)
        broker.run(ms: 3000)
        #expect(broker.published.partitions.map(\.sourceEpoch) == [0])
        return broker
    }

    @Test(arguments: ["restart", "outage"], [Int64(5), 9])
    func anotherHistoryStopsTheCopy(interruption: String, end: Int64) throws {
        let broker = try copied(5)
        if interruption == "restart" { broker.restartAgent() }
        broker.source.isDown = interruption == "outage"
        if interruption != "restart" { broker.run(ms: 1000) }
        try broker.source.replace(with: 0..<end, value: 3)
        broker.source.isDown = false
        #expect(broker.command(.promote) == .none)
        for _ in 0..<100 {
            broker.run(ms: 100)
            #expect(!broker.published.partitions.contains { $0.isSettled || $0.sourceEpoch != nil })
        }
        let log = try #require(broker.replica?.log)
        #expect(broker.problem == .diverged && log.logEndOffset == Offset(5))
        #expect(broker.state?.phase == .draining && broker.command(.cancel) == .none)
        #expect(broker.command(.truncate, topics: ["orders"]) == .none)
        broker.run(ms: 8000)
        #expect(broker.problem == nil && log.logEndOffset == Offset(end))
        #expect(broker.report?.setAside.map { [$0.start, $0.end] } == [[0, 5]])
    }

    /// Compaction has left offset 3 of the 400 copied ones.
    @Test(arguments: [UInt8(2), 3])
    func aCompactedTailIsComparedAtEarlierOffsets(value: UInt8) throws {
        let broker = try copied(400)
        broker.restartAgent()
        try broker.source.replace(with: [3, 400], value: value)
        broker.run(ms: 5000)
        #expect(broker.problem == (value == 2 ? nil : .diverged))
        #expect(broker.replica?.log.logEndOffset == Offset(value == 2 ? 401 : 400))
    }

    @Test func aTailThatTheSourceHasDeletedIsNoDifference() throws {
        let broker = try copied(5)
        broker.restartAgent()
        try broker.source.replace(with: 5..<7, value: 2)
        broker.source.start = 5
        broker.run(ms: 5000)
        #expect(broker.problem == nil && broker.replica?.log.logEndOffset == Offset(7))
    }

    @Test func aRewrittenBatchIsComparedByItsRecords() throws {
        let copy = try batch([0, 1, 2, 3])
        let range = Offset.zero..<Offset(4)
        let same = try BatchOverlap(source: try batch([2, 3]), copy: copy, in: range)
        #expect(same.hasMatch && same.difference == nil && same.next == Offset(4))
        let other = try BatchOverlap(source: try batch([2, 3], value: 9), copy: copy, in: range)
        #expect(other.difference == Offset(2))
        #expect(throws: BatchError.self) {
            try BatchOverlap(source: Array(copy.dropLast()), copy: copy, in: range)
        }
    }

    @Test func aSuddenPauseInterruptsTheFetchesButASlowPathDoesNot() {
        let source = SourceCluster.Leader(
            address: .init(host: "old", port: 9092), epoch: 0, topicID: .zero)
        var continuity = FetchContinuity()
        continuity.requested(at: source, 0)
        #expect(continuity.holds(at: source, 2000) && !continuity.holds(at: source, 2001))
        continuity.requested(at: source, 9000)
        #expect(continuity.holds(at: source, 18_000))
        continuity.interrupt()
        #expect(!continuity.holds(at: source, 9000))
    }

    @Test func aPartitionWithoutProgressHasAFinding() throws {
        let broker = try copied(5)
        broker.source.end = 8
        broker.run(ms: Stall.timeoutMs - 1000)
        #expect(broker.problem == nil)
        broker.run(ms: 2000)
        #expect(broker.published.partitions[0].problem?.message.contains("at offset 5") == true)
        try broker.source.append(1)
        broker.run(ms: 1000)
        #expect(broker.problem == nil && broker.replica?.log.logEndOffset == Offset(9))
    }

    @Test(arguments: ["source", "own"])
    func aFirstCopyFollowsAnExpiryOnlyWithTheSourcesRetention(retention: String) throws {
        let broker = try LinkedBroker(["retention": retention])
        try broker.source.append(5)
        broker.source.end = 20
        broker.run(ms: 3000)
        broker.source.start = 20
        try broker.source.append(2)
        broker.run(ms: 5000)
        let log = try #require(broker.replica?.log)
        guard retention == "source" else {
            #expect(log.logStartOffset == .zero && log.logEndOffset == Offset(5))
            return #expect(broker.problem == .expired)
        }
        #expect(log.logStartOffset == Offset(20) && log.logEndOffset == Offset(22))
        broker.restartAgent()
        broker.run(ms: 3000)
        #expect(
            broker.published.findings.contains { $0.message.contains("5 to 19 of partition 0") })
        #expect(broker.problem == nil)
    }

    @Test func readsAndLimitsTheStoredExpiredOffsets() throws {
        let stored = #"{"setAside":[[1,0,4,2]],"omitted":0,"expired":[[0,5,20,1]]}"#
        let report = LinkReport(try #require(JSONFields(stored)))
        #expect(report.expired == [.init(partition: 0, start: 5, end: 20, broker: 1)])
        #expect("\(report.value)" == stored)
        let more = report.adding(
            expired: (0...Int32(LinkReport.maxExpired)).map {
                .init(partition: $0, start: 30, end: 40, broker: 1)
            })
        #expect(more.expired.count == LinkReport.maxExpired && more.setAside == report.setAside)
        #expect(more.expired[0] == .init(partition: 0, start: 5, end: 40, broker: 1))
    }

    /// All partitions always have records, and the first one of a fetch receives them.
    @Test(arguments: 0..<Int32(7))
    func theSearchFindsAnOversizedBatchAmongBusyPartitions(culprit: Int32) {
        let all = (0..<Int32(7)).map { TopicPartition(topic: "orders", partition: $0) }
        var search = OversizeSearch()
        search.suspect(all)
        var failedAlone: [Int32] = []
        for _ in all where failedAlone.isEmpty {
            let requested = search.select(from: all).sorted()
            if requested[0].partition != culprit {
                search.received(for: requested, waiting: Set(requested.dropFirst()))
            } else if requested.count > 1 {
                search.suspect(requested)
            } else {
                failedAlone.append(culprit)
            }
        }
        #expect(failedAlone == [culprit])
    }
}
