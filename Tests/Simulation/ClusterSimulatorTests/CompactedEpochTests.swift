import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaWire
import Testing

@testable import ClusterSimulator

/// A replica that copies a compacted log does not learn the epochs whose records are all gone. Once
/// it leads, a follower that returns with such an epoch truncates to its start, which is in a gap.
@Suite struct CompactedEpochTests {
    private let cluster: ScriptedCluster

    init() throws {
        cluster = try ScriptedCluster(
            .apart(controllers: 1, brokers: 3),
            configs: ["min.insync.replicas": "1", "log.cleaner.backoff.ms": "0"])
        try cluster.create(
            "t", [[2, 3, 4]],
            configs: [
                "cleanup.policy": "compact", "internal.segment.bytes": "700",
                "min.cleanable.dirty.ratio": "0.01",
            ])
    }

    @Test func followerWithAnUnknownEpochKeepsEveryKey() throws {
        try write(keys: [7, 8])
        try kill(3, leaving: [2, 4])
        try overwrite()
        try kill(2, leaving: [4])
        try start(2)
        try overwrite()
        try kill(4, leaving: [2])
        try overwrite()
        try start(3)
        try kill(2, leaving: [3])
        let expected = try lastOffsets(on: 3)
        #expect(expected == [7: 0, 8: 1, 1: 37])

        #if DEBUG
            let counts = MarkCounts()
            try Mark.$counts.withValue(counts) { try start(4) }
            #expect(counts.reached[.truncationEndsInGap] == 1)
        #else
            try start(4)
        #endif
        // The follower cannot know that compaction has removed the records that its leader lacks.
        #expect(cluster.events.contains { $0 == 4 && $1.words.name == "records-set-aside" })

        try kill(3, leaving: [4])
        cluster.world.crash(cluster[4])
        for id: Int32 in 2...4 { cluster[id].start() }
        try cluster.runUntilHealthy()
        try cluster.run { try (2...4).allSatisfy { try lastOffsets(on: $0) == expected } }
    }

    private func kill(_ id: Int32, leaving isr: [Int32]) throws {
        cluster[id].kill()
        try cluster.run { cluster.partition("t")?.isr.sorted() == isr }
    }

    private func start(_ id: Int32) throws {
        cluster[id].start()
        try cluster.run { cluster.partition("t")?.isr.contains(id) == true }
    }

    private func write(keys: [UInt8]) throws {
        for key in keys { try cluster.run { try cluster.produce("t", key: key) == 0 } }
    }

    /// Fills three segments with one key, and runs for several rounds of the cleaner.
    private func overwrite() throws {
        try write(keys: Array(repeating: 1, count: 12))
        cluster.run(ms: 10_000)
    }

    /// Returns the offset of each key's last record, as far as a replica serves its log.
    private func lastOffsets(on node: Int32) throws -> [UInt8: Int64] {
        var offsets: [UInt8: Int64] = [:]
        while true {
            let records = try cluster.fetch("t", from: (offsets.values.max() ?? -1) + 1, on: node)
            if records.isEmpty { return offsets }
            for record in records {
                offsets[try #require(record.key?.first)] = record.offset.rawValue
            }
        }
    }
}
