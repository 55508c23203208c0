import BrokerCore
import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaWire
import Testing

@testable import ClusterSimulator

/// A replica returns after its leader has compacted the records that it lacks (ADR 69).
@Suite struct AbsentReplicaTests {
    private static let deletedKey: UInt8 = 9

    private func cluster(
        replicas: [Int32] = [2, 3, 4], graceMs: Int64 = 1000
    ) throws -> ScriptedCluster {
        let cluster = try ScriptedCluster(
            .apart(controllers: 1, brokers: 3),
            configs: [
                "min.insync.replicas": "1", "log.cleaner.backoff.ms": "0",
                "martlet.tombstone.grace.ms": "\(graceMs)",
            ])
        try cluster.create(
            "t", [replicas],
            configs: [
                "cleanup.policy": "compact", "internal.segment.bytes": "700",
                "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "1000",
            ])
        try write(8, in: cluster)
        try write(Self.deletedKey, in: cluster)
        return cluster
    }

    private func write(_ key: UInt8, bytes: Int? = 100, in cluster: ScriptedCluster) throws {
        try cluster.run { try cluster.produce("t", key: key, bytes: bytes) == 0 }
    }

    /// Gives the cleaner three rounds of work.
    private func churn(_ cluster: ScriptedCluster) throws {
        for _ in 0..<3 {
            for _ in 0..<6 { try write(1, in: cluster) }
            cluster.run(ms: 5000)
        }
    }

    /// Deletes a key and compacts the log while node 4 is down.
    private func deleteDuringAbsence(_ cluster: ScriptedCluster) throws {
        cluster[4].kill()
        try cluster.run { cluster.partition("t")?.isr.contains(4) == false }
        try write(Self.deletedKey, bytes: nil, in: cluster)
        try churn(cluster)
    }

    private func set(_ key: String, to value: String, in cluster: ScriptedCluster) throws {
        let config = IncrementalAlterConfigsRequest(
            resources: [
                .init(
                    resourceType: 2, resourceName: "t",
                    configs: [.init(name: key, configOperation: 0, value: value)])
            ])
        #expect(try cluster.call(config, version: 1, to: 2)?.responses.first?.errorCode == 0)
    }

    private func rejoin(_ cluster: ScriptedCluster) throws {
        cluster[4].start()
        try cluster.runUntilHealthy()
    }

    private func records(on node: Int32, in cluster: ScriptedCluster) -> [Record] {
        ReplicaFiles("t-0", on: cluster[node]).batches.flatMap { $0.decoded?.records ?? [] }
    }

    private func hasTombstone(on node: Int32, in cluster: ScriptedCluster) -> Bool {
        records(on: node, in: cluster).contains { $0.value == nil }
    }

    /// Returns the keys that a reader of a replica's files ends up with.
    private func keys(on node: Int32, in cluster: ScriptedCluster) -> Set<[UInt8]?> {
        records(on: node, in: cluster).reduce(into: []) {
            if $1.value == nil { $0.remove($1.key) } else { $0.insert($1.key) }
        }
    }

    private func copies(in cluster: ScriptedCluster) -> Int {
        cluster.events.count { $0.event.words.name == "replica-outdated" }
    }

    private func setAsideFiles(in cluster: ScriptedCluster) throws -> [String] {
        try cluster[4].disk.files(in: "/data/t-0", recursively: true)
            .filter { $0.split(separator: "/").contains { $0.hasPrefix("set-aside") } }
    }

    @Test func aReplicaThatMissedATombstoneCopiesTheLogAgain() throws {
        let cluster = try cluster()
        try deleteDuringAbsence(cluster)
        try #require(!hasTombstone(on: 2, in: cluster), "an absence does not stop compaction")
        try rejoin(cluster)
        #expect(keys(on: 4, in: cluster) == [[1], [8]])
        #expect(copies(in: cluster) == 1)
        #expect(try setAsideFiles(in: cluster) == [])
    }

    @Test func theOldLogIsSetAsideIfOnlyTheLeaderIsInSync() throws {
        let cluster = try cluster(replicas: [2, 4])
        try deleteDuringAbsence(cluster)
        try rejoin(cluster)
        #expect(keys(on: 4, in: cluster) == [[1], [8]])
        let kept = try setAsideFiles(in: cluster).filter { $0.hasSuffix(".log") }
            .flatMap { DecodedBatch.intact(in: try cluster[4].disk.contents(of: $0)) }
        #expect(kept.flatMap(\.records).map(\.key) == [[8], [Self.deletedKey]])
    }

    @Test(arguments: [("delete.retention.ms", "86400000"), ("cleanup.policy", "delete")])
    func aLaterConfigDoesNotHideAMissedTombstone(key: String, value: String) throws {
        let cluster = try cluster()
        try deleteDuringAbsence(cluster)
        try set(key, to: value, in: cluster)
        try rejoin(cluster)
        #expect(keys(on: 4, in: cluster) == [[1], [8]])
    }

    @Test func aShortAbsenceKeepsTheLog() throws {
        let cluster = try cluster(graceMs: 604_800_000)
        try deleteDuringAbsence(cluster)
        try rejoin(cluster)
        #expect(keys(on: 4, in: cluster) == [[1], [8]])
        #expect(copies(in: cluster) == 0)
    }

    /// Apache Kafka and earlier releases do not copy a log again, so they depend on this.
    @Test func everyReplicaKeepsTombstonesUntilTheISRIsComplete() throws {
        let cluster = try cluster(graceMs: 604_800_000)
        // A broker expires nothing until a follower has confirmed its clock.
        try cluster.create("clock", [[3, 2]])
        try deleteDuringAbsence(cluster)
        #expect(hasTombstone(on: 2, in: cluster) && hasTombstone(on: 3, in: cluster))
        try rejoin(cluster)
        try churn(cluster)
        #expect(!hasTombstone(on: 2, in: cluster) && !hasTombstone(on: 3, in: cluster))
        for node: Int32 in 2...4 { #expect(keys(on: node, in: cluster) == [[1], [8]]) }
    }

    @Test func aNewReplicaCopiesACompactedLogOnce() throws {
        let cluster = try cluster()
        try deleteDuringAbsence(cluster)
        try cluster[4].disk.removeTree("/data/t-0")
        try rejoin(cluster)
        #expect(keys(on: 4, in: cluster) == [[1], [8]])
        #expect(copies(in: cluster) == 0)
    }

    /// A restarted leader cannot raise its high watermark without the returning replica.
    @Test func aGapAboveTheHighWatermarkIsReviewedToo() throws {
        let cluster = try cluster()
        try deleteDuringAbsence(cluster)
        cluster[3].kill()
        try cluster.run { cluster.partition("t")?.isr == [2] }
        try set("min.insync.replicas", to: "2", in: cluster)
        cluster[2].stop {}
        try cluster.run { !cluster[2].isUp }
        try cluster[2].disk.removeTree("/data/replication-offset-checkpoint")
        cluster[2].start()
        cluster[4].start()
        try cluster.run { cluster.partition("t")?.isr.sorted() == [2, 4] }
        #expect(keys(on: 4, in: cluster) == [[1], [8]])
    }
}
