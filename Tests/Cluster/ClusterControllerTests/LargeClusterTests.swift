import KafkaProtocol
import KafkaWire
import Testing

@testable import ClusterController

/// Decisions, deltas and responses that must not visit the whole cluster.
@Suite struct LargeClusterTests {
    private func cluster(brokers: Int, racks: Int, hasELR: Bool = true) throws -> TestCluster {
        try TestCluster(
            brokers: brokers, racks: (0..<brokers).map { "rack-\($0 % racks)" },
            features: [Feature.eligibleLeaderReplicas.rawValue: hasELR ? 1 : 0])
    }

    private func changes(_ records: [MetadataRecord]) -> [PartitionChangeRecord] {
        records.compactMap {
            if case .partitionChangeRecord(let change) = $0 { change } else { nil }
        }
    }

    @Test func fencingARackChangesEachOfItsPartitionsOnce() throws {
        var cluster = try cluster(brokers: 100, racks: 10)
        try cluster.create("t", partitions: 1000, replicas: 3)
        let before = try #require(cluster.image.topics["t"]).partitions
        #expect(before.allSatisfy { Set($0.replicas.map { $0 % 10 }).count == 3 })
        let rack = Set((1...100 as ClosedRange<Int32>).filter { $0 % 10 == 4 })
        let affected = before.filter { !rack.isDisjoint(with: $0.replicas) }.map(\.id)
        #expect(affected.count == 300)
        var visited = 0
        _ = cluster.image.topics.partitions(on: rack) { _ in
            visited += 1
            return true
        }
        #expect(visited == 300)
        let decision = cluster.controller.fenceBrokers(rack.sorted() + [4, 999])
        #expect(changes(decision.records).map(\.partitionID) == affected)
        #expect(decision.records.count == 310)
        try cluster.apply(decision)
        let after = try #require(cluster.image.topics["t"]).partitions
        #expect(after.allSatisfy { $0.isr == $0.replicas.filter { !rack.contains($0) } })
        #expect(after.allSatisfy { $0.leader == $0.isr.first })
        #expect(cluster.image.topics.leaders.imbalanced == 100)
        #expect(cluster.controller.fenceBrokers(rack.sorted()).records.isEmpty)
    }

    @Test(arguments: [true, false])
    func fencingAWholeISRElectsNoMemberAndLosesNoCandidate(hasELR: Bool) throws {
        var cluster = try cluster(brokers: 4, racks: 1, hasELR: hasELR)
        try cluster.create(
            "t", partitions: -1, replicas: -1, assignments: [[2, 1, 3], [1, 2, 4]])
        try cluster.apply(cluster.controller.fenceBrokers([1, 2, 3]))
        let dark = try cluster.partition("t")
        #expect(dark.leader == PartitionImage.noLeader)
        #expect(dark.isr == (hasELR ? [] : [2]))
        #expect(dark.eligibleLeaderReplicas == (hasELR ? [1, 2, 3] : []))
        #expect(try cluster.partition("t", 1).leader == 4)
        #expect(cluster.image.topics.leaders.leaderless == 1)
        try cluster.heartbeat(3)
        #expect(try cluster.partition("t").leader == (hasELR ? 3 : PartitionImage.noLeader))
        try cluster.heartbeat(2)
        #expect(try cluster.partition("t").leader == (hasELR ? 3 : 2))
        #expect(cluster.delta.uncleanElections == 0)
    }

    /// Applies a random operation to one of six topics or eight brokers.
    private func change(_ cluster: inout TestCluster, _ random: inout SplitMix64) throws {
        let name = "t\(Int.random(in: 0..<6, using: &random))"
        let brokers = Array((1...8 as ClosedRange<Int32>).shuffled(using: &random).prefix(3))
        switch Int.random(in: 0..<9, using: &random) {
        case 0, 1:
            try cluster.create(name, partitions: 5, replicas: .random(in: 1...4, using: &random))
        case 2:
            guard let id = cluster.image.topics.id(of: name) else { return }
            try cluster.append([.removeTopicRecord(.init(topicID: id))])
        case 3, 4:
            let request = AlterPartitionReassignmentsRequest(topics: [
                .init(name: name, partitions: [.init(partitionIndex: 1, replicas: brokers)])
            ])
            try cluster.apply(cluster.controller.alterPartitionReassignments(request))
        case 5: try cluster.apply(cluster.controller.fenceBrokers(brokers))
        case 6: try cluster.register(brokers[0], incarnation: random.next())
        default: for broker in brokers { try cluster.heartbeat(broker) }
        }
    }

    @Test(arguments: [true, false])
    func derivedStateMatchesTheImageAfterRandomChanges(hasELR: Bool) throws {
        var random = SplitMix64(seed: 11)
        var cluster = try cluster(brokers: 8, racks: 3, hasELR: hasELR)
        for step in 0..<150 {
            try change(&cluster, &random)
            let topics = cluster.image.topics
            let all = topics.sorted.flatMap(\.partitions)
            let broker = Int32(step % 8 + 1)
            let indexed = topics.partitions(on: [broker]) { _ in true }.flatMap(\.partitions)
            try #require(indexed == all.filter { $0.replicas.contains(broker) })
            #expect(topics.hasPartition(ledBy: broker) == all.contains { $0.leader == broker })
            #expect(topics.leaders.leaderless == all.count { $0.leader < 0 })
            #expect(topics.leaders.imbalanced == all.count { $0.leader != $0.replicas[0] })
            guard step % 5 == 0 else { continue }
            var rebuilt = cluster.controller
            rebuilt.image = .empty
            try rebuilt.image.replay(cluster.image.snapshotRecords())
            #expect(rebuilt.image == cluster.image)
            let expected = cluster.controller.fenceBrokers([broker]).records
            #expect(rebuilt.fenceBrokers([broker]).records == expected)
            // `metadata` compares the encoded response with the generated encoder's.
            let version = Int16(step / 5) % (MetadataRequest.validVersions.upperBound + 1)
            let view = ClusterView(image: cluster.image, listener: "PLAINTEXT", clusterID: "c")
            let response = view.metadata(.init(topics: nil), version: version, lingering: [broker])
            #expect(response.topics.map(\.name) == topics.names)
        }
    }

    @Test func metadataDescribesBrokersWithScatteredIDs() throws {
        var cluster = try TestCluster(brokers: 0)
        let ids: [Int32] = [0, 7, 8, 1000, .max]
        for id in ids {
            try cluster.register(id)
            try cluster.heartbeat(id)
        }
        try cluster.create("t", partitions: -1, replicas: -1, assignments: [ids, ids.reversed()])
        try cluster.apply(cluster.controller.unregisterBroker(.init(brokerID: 8)))
        let view = ClusterView(image: cluster.image, listener: "PLAINTEXT", clusterID: "c")
        let partitions = view.metadata(.init(topics: nil), version: 12).topics[0].partitions
        #expect(partitions.map(\.leaderID) == [0, .max])
        #expect(partitions.map(\.offlineReplicas) == [[8], [8]])
    }

    @Test func sizeOfAMetadataResponseIsKnownInAdvance() throws {
        var cluster = try TestCluster()
        try cluster.create("a", partitions: 3)
        let id = try cluster.create("b", partitions: 2).topicID
        let view = ClusterView(image: cluster.image, listener: "PLAINTEXT", clusterID: "c")
        let cases: [(MetadataRequest, topics: Int, partitions: Int)] = [
            (.init(topics: nil), 2, 5),
            (.init(topics: [.init(name: "a"), .init(name: "x")]), 2, 3),
            (.init(topics: [.init(topicID: id, name: nil)]), 1, 2),
        ]
        for (request, topics, partitions) in cases {
            func exceeds(_ maxTopics: Int, _ maxPartitions: Int) -> Bool {
                view.exceeds(
                    maxTopics: maxTopics, maxPartitions: maxPartitions, request, version: 12)
            }
            #expect(!exceeds(topics, partitions))
            #expect(exceeds(topics - 1, partitions))
            #expect(exceeds(topics, partitions - 1))
        }
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func replayingABatchEqualsReplayingEachRecord(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var cluster = try cluster(brokers: 5, racks: 1)
        let ids = [
            try cluster.create("a", partitions: 40, replicas: 3).topicID,
            try cluster.create("b", partitions: 3, replicas: 4).topicID,
        ]
        var single = cluster.image
        var expected = MetadataDelta()
        var records: [MetadataRecord] = []
        for _ in 0..<100 {
            let id = ids[Int.random(in: 0..<10, using: &random) / 9]
            let topic = try #require(single.topics[id])
            let partition = topic.partitions[
                Int.random(in: 0..<topic.partitions.count, using: &random)]
            let replicas = partition.replicas.shuffled(using: &random)
            var change = PartitionChangeRecord(partitionID: partition.id, topicID: id)
            change.isr = Array(replicas.prefix(Int.random(in: 0...3, using: &random)))
            change.leader = [-2, -1, replicas[0]][Int.random(in: 0..<3, using: &random)]
            if Int.random(in: 0..<10, using: &random) == 0 { change.replicas = replicas }
            records.append(.partitionChangeRecord(change))
            try single.replay(.partitionChangeRecord(change), noting: &expected)
        }
        var batched = cluster.image
        var delta = MetadataDelta()
        try batched.replay(records, noting: &delta)
        #expect(batched == single)
        #expect(delta == expected)
        let unknown = PartitionChangeRecord(partitionID: 40, topicID: ids[0])
        #expect(throws: ReplayError.self) { try batched.replay([.partitionChangeRecord(unknown)]) }
    }

    @Test func deltaSelectsThePartitionsOfOneBroker() throws {
        var cluster = try cluster(brokers: 4, racks: 1)
        let id = try cluster.create(
            "t", partitions: -1, replicas: -1, assignments: [[1, 2], [2, 3], [3, 4]]
        ).topicID
        #expect(cluster.delta.reassignedTopics == [id])
        var before = cluster.image
        func selected(_ broker: Int32) -> [Int32] {
            cluster.delta.changedPartitions(on: broker, before: before, after: cluster.image)
                .flatMap(\.partitions)
        }
        try cluster.apply(cluster.controller.fenceBrokers([2]))
        #expect([1, 2, 3, 4].map(selected) == [[0], [0, 1], [1], []])
        #expect(cluster.delta.reassignedTopics.isEmpty)
        before = cluster.image
        let moved = PartitionChangeRecord(
            partitionID: 2, topicID: id, isr: [1], leader: 1, replicas: [1, 3])
        try cluster.append([.partitionChangeRecord(moved)])
        #expect([1, 2, 3, 4].map(selected) == [[2], [], [2], [2]])
        #expect(cluster.delta.reassignedTopics == [id])
        #expect(cluster.delta.uncleanElections == 1)
        #expect(MetadataDelta(from: before, to: cluster.image) == cluster.delta)
        #expect(MetadataDelta(from: .empty, to: cluster.image).uncleanElections == 0)
    }

    @Test(arguments: [0, 1] as [Int32])
    func createPartitionsIsLimitedForTheWholeRequest(excess: Int32) throws {
        var cluster = try TestCluster()
        try cluster.create("a")
        try cluster.create("b")
        let half = Int32(Controller.maxRecordsPerRequest / 2)
        let request = CreatePartitionsRequest(topics: [
            .init(name: "a", count: 1 + half, assignments: nil),
            .init(name: "b", count: 1 + half + excess, assignments: nil),
        ])
        var random = SplitMix64(seed: 1)
        let decision = cluster.controller.createPartitions(request, using: &random)
        let second: KafkaError = excess == 0 ? .none : .policyViolation
        #expect(decision.response.results.map(\.errorCode) == [0, second.rawValue])
        #expect(decision.records.count == Int(excess == 0 ? 2 * half : half))
    }
}
