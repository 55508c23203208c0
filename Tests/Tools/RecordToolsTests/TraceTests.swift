import KafkaProtocol
import KafkaRecords
import KafkaWire
import Testing

@testable import RecordTools

/// Tests how `trace` interprets the data that nodes still retain.
@Suite struct TraceTests {
    private static let partition = TopicPartition(topic: "orders", partition: 3)

    private func record(_ offset: Int64, at time: Int64, topic: String = "orders") throws -> Record
    {
        let key = try OffsetCommitKey(group: "g", topic: topic, partition: 3).encoded(version: 0)
        let value = try OffsetCommitValue(offset: offset, commitTimestamp: time).encoded(version: 3)
        return Record(key: [0, 1] + key, value: [0, 3] + value)
    }

    private func history(_ commits: [(Int64, Int64)]) throws -> CommitHistory {
        var history = CommitHistory(Self.partition)
        for (offset, time) in commits {
            try history.take(RecordBatchHeader(), [try record(offset, at: time)])
        }
        return history
    }

    @Test func findsFirstCommitPastRecord() throws {
        let history = try history([(5, 100), (8, 200), (20, 300)])
        #expect(history.time(of: "g", beyond: 5) == .at(200))
        #expect(history.time(of: "g", beyond: 7) == .at(200))
        #expect(history.time(of: "g", beyond: 8) == .at(300))
        #expect(history.time(of: "g", beyond: 20) == nil)
        // The history before the first retained commit is unknown.
        #expect(history.time(of: "g", beyond: 4) == .by(100))
        #expect(history.time(of: "other", beyond: 4) == nil)
    }

    @Test func ignoresUnrelatedRecords() throws {
        var history = CommitHistory(Self.partition)
        try history.take(
            RecordBatchHeader(),
            [
                try record(9, at: 1, topic: "other"), Record(key: [0, 2, 0, 0], value: [0, 0, 0]),
                Record(key: nil, value: [1]), Record(key: [0, 1, 0], value: nil),
            ])
        #expect(history.commits.isEmpty)
    }

    @Test(arguments: [true, false]) func transactionalCommitsApplyOnCommit(
        _ isCommit: Bool
    ) throws {
        var history = CommitHistory(Self.partition)
        let transactional: Int16 = 0x10
        let control: Int16 = 0x30
        try history.take(
            RecordBatchHeader(attributes: transactional, producerID: ProducerID(7)),
            [try record(9, at: 100)])
        #expect(history.commits.isEmpty)
        let marker = TransactionMarker(isCommit: isCommit, coordinatorEpoch: 0)
        try history.take(
            RecordBatchHeader(attributes: control, producerID: ProducerID(7)),
            [Record(key: marker.type.key, value: marker.value)])
        #expect(history.time(of: "g", beyond: 0) == (isCommit ? .by(100) : nil))
    }

    private var trace: RecordTrace {
        var trace = RecordTrace(partition: Self.partition, offset: 7, leader: 1, leaderEpoch: 4)
        trace.state = .present(
            RecordInfo(
                timestamp: 1000, timestampType: .createTime, leaderEpoch: 4, producerID: -1,
                producerEpoch: -1, checksum: 1))
        trace.highWatermark = 8
        trace.durability = "flushed"
        trace.replicas = [
            .init(broker: 1, isInSync: true, state: .holds),
            .init(broker: 2, isInSync: false, state: .lacks),
        ]
        trace.groups = [
            .init(id: "done", committed: 8, member: "app-1", commit: .at(2000)),
            .init(id: "late", committed: 7),
        ]
        return trace
    }

    @Test func textListsKnownAndUnknownFacts() {
        let text = TraceReport(trace: trace).text
        let lines: [String] = [
            "orders-3 at offset 7: present",
            "  appended    1970-01-01T00:00:01Z by the producer's clock (CreateTime); the append "
                + "time is not recorded",
            "  synced      yes, on all in-sync replicas (martlet.durability=flushed)",
            "  replicated  broker 1, leader: has the record",
            "              broker 2, out of sync: does not have the record yet",
            "  read by     group done: committed at 1970-01-01T00:00:02Z, app-1 reads the "
                + "partition",
            "              group late: not yet, its committed offset is 7",
        ]
        for line in lines {
            #expect(text.split(separator: "\n").contains { $0 == line }, "\(line)")
        }
        #expect(text.contains("no node was sampling") && text.contains("  unknown     "))
    }

    @Test func missingRecordPrintsOnlyItsState() {
        var trace = trace
        trace.state = .deleted(start: 100)
        #expect(
            TraceReport(trace: trace).text
                == "orders-3 at offset 7: deleted by retention or a DeleteRecords request; the "
                + "log starts at offset 100. No other information is available\n")
        #expect(TraceReport(trace: trace).json["state"] == .string("deleted"))
        trace.state = .unwritten(end: 7)
        #expect(TraceReport(trace: trace).text.contains("not written yet"))
    }
}
