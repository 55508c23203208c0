import KafkaReplication
import Testing

@testable import BrokerCore

/// Tests a new replica on broker 3, whose fetcher also has a partition that is in sync.
@Suite struct CatchUpTests {
    private struct Scene {
        let cluster: ReplicaCluster
        let live: ReplicationHistory
        let moved: ReplicationHistory

        /// Returns once the new replica has its first records, which are not synced.
        init(seed: UInt64, supportsLongPolls: Bool = true) throws {
            cluster = try ReplicaCluster(seed: seed, supportsLongPolls: supportsLongPolls)
            try cluster.createTopic("live", assignments: [[1, 2, 3]])
            try cluster.createTopic("moved", assignments: [[1, 2]])
            live = ReplicationHistory(cluster, "live")
            moved = ReplicationHistory(cluster, "moved")
            try cluster.run(until: { [live, moved] in try live.isWhole() && moved.isWhole() })
            for count in 1...40 {
                try moved.produce()
                try cluster.run(until: { [moved] in moved.acknowledged.count == count })
            }
            cluster.isCut = { $0 == .catchUp(3) }
            try cluster.reassign("moved", to: [1, 2, 3])
            try cluster.run(until: { [self] in copied > 0 })
        }

        var copied: Int64 {
            cluster.brokers[3]?.cell("moved")?.locked { $0.log.logEndOffset.rawValue } ?? 0
        }
    }

    @Test(arguments: 1...UInt64(10)) func producersDoNotWaitForItsSync(seed: UInt64) throws {
        let scene = try Scene(seed: seed)
        let before = scene.copied
        for count in 1...3 {
            try scene.live.produce()
            try scene.cluster.run(until: { scene.live.acknowledged.count == count }, within: 400)
        }
        #expect(scene.copied == before, "records must be synced before the next are fetched")
        #expect(try scene.cluster.partition("live").isr.sorted() == [1, 2, 3])
    }

    @Test(arguments: 1...UInt64(10)) func itDoesNotWaitForTheOthersPolls(seed: UInt64) throws {
        let scene = try Scene(seed: seed)
        scene.cluster.isCut = { _ in false }
        try scene.cluster.run(until: { scene.copied == 40 }, within: 450)
        try scene.cluster.run(until: { try scene.moved.isWhole() })
        try scene.moved.checkEnd()
        #expect(try scene.cluster.withReplica(3, "moved") { !$0.isCatchingUp })
    }

    @Test func itsSyncsStayUrgentIfTheLeaderCannotEndAPoll() throws {
        let scene = try Scene(seed: 1, supportsLongPolls: false)
        try scene.cluster.run(until: { scene.copied == 40 })
    }

    @Test func itsSyncsAreUrgentOnceItLeads() throws {
        let scene = try Scene(seed: 1)
        #expect(try scene.cluster.withReplica(3, "moved") { $0.isCatchingUp })
        try scene.cluster.elect(3, "moved", isr: [3])
        try scene.cluster.run(until: {
            try scene.cluster.withReplica(3, "moved") { $0.leaderEpoch != nil }
        })
        #expect(try scene.cluster.withReplica(3, "moved") { !$0.isCatchingUp })
    }
}
