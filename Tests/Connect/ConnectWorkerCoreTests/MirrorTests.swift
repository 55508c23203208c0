import ConnectWorkerCore
import KafkaConfig
import KafkaWire
import Testing

@Suite struct MirrorTests {
    private static let place = TopicPartition(topic: "t", partition: 0)

    @Test func remoteTopicNamesIncludeSourceCluster() {
        let policy = ReplicationPolicy(source: "east")
        #expect(policy.remoteTopic("a.b", of: "east") == "east.a.b")
        #expect(policy.source(of: "east.a") == "east" && policy.source(of: "a") == nil)
        #expect(policy.upstreamTopic("east.west.a") == "west.a")
        #expect(policy.originalTopic("east.west.a") == "a")
        #expect(policy.returns("west.a", to: "west") && policy.returns("north.west.a", to: "west"))
        #expect(!policy.returns("north.a", to: "west") && !policy.returns("a", to: "west"))
        #expect(policy.isHeartbeats("west.heartbeats") && !policy.isHeartbeats("west.beats"))
        #expect(policy.offsetSyncsTopic("west") == "mm2-offset-syncs.west.internal")
        #expect(policy.checkpointsTopic("east") == "east.checkpoints.internal")
    }

    @Test func identityPolicyKeepsTopicNames() {
        let policy = ReplicationPolicy(.identity, source: "east")
        #expect(policy.remoteTopic("a", of: "east") == "a" && policy.source(of: "a") == "east")
        #expect(policy.remoteTopic("heartbeats", of: "east") == "east.heartbeats")
        #expect(!policy.returns("a", to: "west") && policy.originalTopic("a") == "a")
        #expect(ReplicationPolicy.kind(className: "x.y.IdentityReplicationPolicy") == .identity)
        #expect(ReplicationPolicy.kind(className: "MyPolicy") == nil)
    }

    @Test(arguments: ["a", "heartbeats", "a-heartbeats", "west.heartbeats", "west.a"])
    func rollbackPolicyKeepsEveryName(topic: String) {
        let policy = ReplicationPolicy(.rollback, source: "east")
        #expect(policy.remoteTopic(topic, of: "east") == topic)
        #expect(!policy.returns(topic, to: "west") && !policy.isHeartbeats(topic))
        #expect(ReplicationPolicy.kind(className: "RollbackReplicationPolicy") == .rollback)
    }

    @Test func encodesRecordsAsMirrorMakerDoes() throws {
        let sync = OffsetSync(Self.place, upstream: 258, downstream: 1)
        #expect(try sync.key() == [0, 1, 0x74, 0, 0, 0, 0])
        #expect(sync.value == [0, 0, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 0, 0, 0, 1])
        #expect(try OffsetSync(key: try sync.key(), value: sync.value) == sync)
        let checkpoint = Checkpoint(group: "g", Self.place, upstream: 1, downstream: 2)
        #expect(try checkpoint.key() == [0, 1, 0x67, 0, 1, 0x74, 0, 0, 0, 0])
        #expect(try checkpoint.value().count == 20)
        let beat = MirrorHeartbeat(source: "a", target: "b", timestamp: 3)
        #expect(try beat.key() == [0, 1, 0x61, 0, 1, 0x62])
        #expect(beat.value == [0, 0, 0, 0, 0, 0, 0, 0, 0, 3])
    }

    @Test func parsesReplicationFlows() throws {
        let flows = try MirrorFlows([
            "clusters": "a, b", "a.bootstrap.servers": "a:1", "b.bootstrap.servers": "b:1",
            "a->b.enabled": "true", "a->b.topics": "x.*", "topics.exclude": "y",
            "b.producer.acks": "all", "a.consumer.max.poll.records": "7", "sasl.mechanism": "PLAIN",
            "offset.storage.replication.factor": "1",
        ]).flows
        #expect(flows.map(\.name) == ["a->b", "b->a"])
        let worker = flows[0].worker
        #expect(worker["bootstrap.servers"] == "b:1" && worker["group.id"] == "a-mm2")
        #expect(worker["config.storage.topic"] == "mm2-configs.a.internal")
        #expect(worker["offset.storage.replication.factor"] == "1")
        #expect(worker["producer.acks"] == "all" && worker["sasl.mechanism"] == "PLAIN")
        let source = flows[0].connectors[0]
        #expect(source["name"] == "MirrorSourceConnector" && source["enabled"] == "true")
        #expect(source["topics"] == "x.*" && source["topics.exclude"] == "y")
        #expect(source["source.cluster.bootstrap.servers"] == "a:1")
        #expect(source["source.consumer.max.poll.records"] == "7")
        #expect(source["target.cluster.alias"] == "b" && source["a.bootstrap.servers"] == nil)
        #expect(flows[1].connectors[0]["enabled"] == "false")
    }

    @Test(arguments: [
        (["clusters": "a"], "clusters"),
        (["clusters": "a,b", "a.bootstrap.servers": "a:1"], "b.bootstrap.servers"),
        (
            ["clusters": "a,b", "a.bootstrap.servers": "a:1", "b.bootstrap.servers": "b:1"],
            "a->b.enabled"
        ),
    ])
    func handlesConfigsWithoutFlows(_ properties: [String: String], _ key: String) {
        do throws(ConfigError) {
            _ = try MirrorFlows(properties)
            Issue.record("no error")
        } catch { #expect(error.description.contains(key)) }
    }
}

@Suite struct CheckpointScheduleTests {
    /// Returns the first jobs as their initials and times in seconds.
    private func jobs(checkpoints: Int, syncs: Int?) -> String {
        var schedule = CheckpointSchedule(
            checkpointInterval: .seconds(checkpoints), syncInterval: syncs.map { .seconds($0) })
        return (0..<5).map { _ in
            let (job, due) = schedule.next
            schedule.start(job, now: due)
            return "\(job == .emitCheckpoints ? "c" : "s")\(due.components.seconds)"
        }.joined(separator: " ")
    }

    @Test func syncsGroupOffsetsAtTheirOwnInterval() {
        #expect(jobs(checkpoints: 1, syncs: 3) == "c1 c2 c3 s3 c4")
        #expect(jobs(checkpoints: 3, syncs: 1) == "s1 s2 c3 s3 s4")
        #expect(jobs(checkpoints: 2, syncs: nil) == "c2 c4 c6 c8 c10")
    }
}
