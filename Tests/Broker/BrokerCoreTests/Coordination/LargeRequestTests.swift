import KafkaCoordinators
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests that a request about many items takes several slices or runs off the loop, and that its
/// response is complete.
@Suite struct LargeRequestTests {
    private static let names = (0..<2500).map { "g-\($0)" }

    /// Returns a node whose groups `names` have each committed an offset in the topic `words`.
    private func node() throws -> TestNode {
        let node = try GroupNodeTests.node()
        let topicID = try #require(node.view.topic(named: "words")).id
        for (name, shard) in Self.names.map({ ($0, node.view.groupShard(of: $0)) }) {
            let key = OffsetCommitKey(group: name, topic: "words", partition: 0)
            let value = OffsetCommitValue(
                offset: 7, commitTimestamp: node.clock.now.wallMs, topicID: topicID)
            _ = shard?.run(on: node.loops[0], now: node.clock.now) { machine, _ in
                machine.write([.offsetCommit(key, value)])
            }
        }
        node.runTimers()
        return node
    }

    /// Sends a request, serves another client after each slice, and returns the response and the
    /// number of slices after the first.
    private func sliced<Request: KafkaRequest>(
        _ request: Request, on node: TestNode, between: () throws -> Void = {}
    ) throws -> (response: Request.Response, slices: Int) {
        let version = Request.apiKey.validVersions.upperBound
        let client = node.connect()
        let other = node.connect()
        node.holdsSlices = true
        defer { node.holdsSlices = false }
        try client.send(request, version: version)
        var count = 0
        while true {
            #expect(try other.call(MetadataRequest(topics: [])).brokers.count == 1)
            try between()
            guard node.runSlice() else { break }
            count += 1
        }
        return (
            try #require(try client.receive(Request.Response.self, version: version)).message, count
        )
    }

    @Test func groupsAreListedInSlicesWhileTheyChange() throws {
        let node = try node()
        var added = 0
        let (response, slices) = try sliced(ListGroupsRequest(), on: node) {
            added += 1
            try node.connect().commit(1, group: "new-\(added)")
        }
        #expect(slices == 2)
        #expect(response.groups.map(\.groupID).filter { $0.hasPrefix("g-") } == Self.names.sorted())
    }

    @Test func groupsAreDescribedFetchedAndDeletedInSlices() throws {
        let node = try node()
        let slices = (Self.names.count - 1) * WorkBudget.operation / WorkBudget.slice
        let described = try sliced(DescribeGroupsRequest(groups: Self.names), on: node)
        #expect(
            described.response.groups.map(\.groupID) == Self.names && described.slices == slices)
        let fetched = try sliced(
            OffsetFetchRequest(groups: Self.names.map { .init(groupID: $0, topics: nil) }), on: node
        )
        #expect(fetched.slices == slices && fetched.response.groups.map(\.groupID) == Self.names)
        #expect(
            fetched.response.groups.allSatisfy { $0.topics[0].partitions[0].committedOffset == 7 })
        let deleted = try sliced(DeleteGroupsRequest(groupsNames: Self.names), on: node)
        #expect(deleted.slices == 2 * slices)
        #expect(deleted.response.results.map(\.errorCode) == Self.names.map { _ in 0 })
        #expect(try node.connect().call(ListGroupsRequest()).groups.isEmpty)
    }

    @Test func deletingTopicsCostsWhatTheirOffsetsCost() throws {
        let node = try node()
        let unread = (0..<20).map { "unread-\($0)" }
        for name in unread { try node.connect().createTopic(name) }
        let request = DeleteTopicsRequest(topics: unread.map { .init(name: $0) }, timeoutMs: 1000)
        #expect(try sliced(request, on: node).slices == 0)
        #expect(try node.connect().committed(group: "g-9") == 7)
        let read = DeleteTopicsRequest(topics: [.init(name: "words")], timeoutMs: 1000)
        #expect(try sliced(read, on: node).slices > 20)
        try node.connect().createTopic("words")
        let fetched = try node.connect().call(
            OffsetFetchRequest(groups: Self.names.map { .init(groupID: $0, topics: nil) }))
        #expect(
            fetched.groups.count == Self.names.count && fetched.groups.allSatisfy(\.topics.isEmpty))
    }

    @Test(arguments: [false, true])
    func aRemovalThatARestartInterruptsIsFinished(isRecreated: Bool) throws {
        var node = try node()
        try node.connect().createTopic("kept")
        let kept = OffsetCommitRequest(
            groupID: "g-9", generationIDOrMemberEpoch: -1,
            topics: [
                .init(name: "kept", partitions: [.init(partitionIndex: 0, committedOffset: 3)])
            ])
        _ = try node.connect().call(kept, version: 9)
        func topics() -> [String] {
            node.view.coordinators.groups.values
                .flatMap { $0.read { $0.metricsSnapshot() }?.measures() ?? [] }
                .flatMap(\.positions).map(\.partition.topic)
        }
        node.holdsSlices = true
        _ = try node.connect().call(DeleteTopicsRequest(topics: [.init(name: "words")]))
        if isRecreated { try node.connect().createTopic("words") }
        #expect(topics().contains("words"))
        node = try node.restarted()
        node.runTimers()
        #expect(topics() == ["kept"])
    }

    @Test func aResumedRemovalKeepsOffsetsWithoutATopicID() throws {
        var node = try node()
        node.holdsSlices = true
        _ = try node.connect().call(DeleteTopicsRequest(topics: [.init(name: "words")]))
        try node.connect().createTopic("words")
        // An older coordinator commits without the id.
        for group in Self.names.suffix(20) {
            let key = OffsetCommitKey(group: group, topic: "words", partition: 0)
            let value = OffsetCommitValue(offset: 3, commitTimestamp: node.clock.now.wallMs)
            _ = node.view.groupShard(of: group)?.run(on: node.loops[0], now: node.clock.now) {
                machine, _ in machine.write([.offsetCommit(key, value)])
            }
        }
        node.runTimers()
        node = try node.restarted()
        node.runTimers()
        for group in Self.names.suffix(20) {
            #expect(try node.connect().committed(group: group) == 3)
        }
    }

    @Test func aListingOmitsAShardThatLeftBeforeIt() throws {
        let node = try node()
        let left = try #require(node.view.coordinators.groups.max { $0.key < $1.key }).value
        _ = left.deactivate()
        let (response, slices) = try sliced(ListGroupsRequest(), on: node)
        let kept = Self.names.filter { node.view.groupShard(of: $0) !== left }
        #expect(slices > 0 && response.errorCode == 0 && response.groups.count == kept.count)
    }

    @Test func aListingFailsIfAShardLeavesBetweenItsSlices() throws {
        let node = try node()
        let (response, _) = try sliced(ListGroupsRequest(), on: node) {
            for shard in node.view.coordinators.groups.values { _ = shard.deactivate() }
        }
        #expect(response.errorCode == KafkaError.coordinatorLoadInProgress.rawValue)
    }

    @Test func aProduceToManyPartitionsTakesSlicesAndKeepsItsOrder() throws {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("wide", partitions: 2)
        let batch = try TestRecords.batch(["first"])
        var request = TestClient.produceRequest(batch, to: "wide")
        // Partitions that do not exist fill the first slice, so that partition 1 is in the second.
        request.topicData[0].partitionData += (Array(2...Int32(WorkBudget.slice)) + [1]).map {
            .init(index: $0, records: .bytes(batch))
        }
        node.holdsSlices = true
        try client.send(request, version: 12)
        let next = try TestRecords.batch(["second"])
        try client.send(TestClient.produceRequest(next, to: "wide", partition: 1), version: 12)
        #expect(try node.connect().fetch("wide", partition: 1).isEmpty)
        #expect(node.runSlice() && !node.runSlice())
        let response = try #require(try client.receive(ProduceResponse.self, version: 12)).message
        let written = response.responses[0].partitionResponses.filter { $0.errorCode == 0 }
        #expect(written.map(\.index) == [0, 1])
        #expect(try node.connect().fetch("wide", partition: 1).map(\.text) == ["first", "second"])
    }

    @Test func aListingEndsWithItsConnection() throws {
        let node = try node()
        let client = node.connect()
        node.holdsSlices = true
        try client.send(ListGroupsRequest(), version: 5)
        client.disconnect()
        #expect(node.runSlice() && !node.runSlice())
    }

    @Test func readsOfManyItemsRunOffTheLoop() throws {
        let node = try GroupNodeTests.node()
        let client = node.connect()
        func jobs<Request: KafkaRequest>(_ request: (Int) -> Request) throws -> [Int] {
            try [1, WorkBudget.slice + 1].map { count in
                let before = node.backgroundJobCount
                _ = try client.call(request(count))
                return node.backgroundJobCount - before
            }
        }
        func names(_ count: Int) -> [String] { Array(Self.names.prefix(count)) }
        let counts = [
            try jobs {
                DescribeConfigsRequest(
                    resources: names($0).map { .init(resourceType: 32, resourceName: $0) })
            },
            try jobs { FindCoordinatorRequest(coordinatorKeys: names($0)) },
            try jobs { DescribeTopicPartitionsRequest(topics: names($0).map { .init(name: $0) }) },
            try jobs {
                DescribeUserScramCredentialsRequest(users: names($0).map { .init(name: $0) })
            },
            try jobs {
                ListOffsetsRequest(
                    topics: names($0).map { .init(name: $0, partitions: [.init(timestamp: -1)]) })
            },
            try jobs {
                OffsetForLeaderEpochRequest(
                    topics: names($0).map { .init(topic: $0, partitions: [.init()]) })
            },
        ]
        #expect(counts == counts.map { _ in [0, 1] })
    }

    @Test func topicsThatAreDescribedTogetherKeepTheirOwnConfigs() throws {
        let node = try GroupNodeTests.node()
        let client = node.connect()
        try client.createTopic("short", configs: ["retention.ms": "5"])
        try client.createTopic("compact", configs: ["cleanup.policy": "compact"])
        func describe(_ names: [String]) throws -> [DescribeConfigsResponse.DescribeConfigsResult] {
            let request = DescribeConfigsRequest(
                resources: names.map {
                    .init(resourceType: 2, resourceName: $0, configurationKeys: nil)
                },
                includeSynonyms: true)
            return try client.call(request).results
        }
        let names = ["short", "words", "compact", "missing"]
        let alone = try names.flatMap { try describe([$0]) }
        let repeats = 0..<WorkBudget.slice / WorkBudget.operation
        #expect(try describe(repeats.flatMap { _ in names }) == repeats.flatMap { _ in alone })
        let retention = alone.map { $0.configs.first { $0.name == "retention.ms" }?.value }
        #expect(retention == ["5", "604800000", "604800000", nil])
    }

    @Test func aPlanNamesItsChangesUpToALimit() throws {
        let node = try TestNode()
        let count = FetcherPlan.maxChanges + 1
        try node.connect().createTopic("wide", partitions: Int32(count))
        let cells = node.view.allCells
        var plans = FetcherPlans()
        for cell in cells { plans.follow(cell, leader: BrokerID(2), epoch: LeaderEpoch(0)) }
        let plan = try #require(plans.plans.values.first)
        #expect(plan.changedKeys(since: 0) == nil)
        #expect(plan.changedKeys(since: 1) == cells.dropFirst().map { ReplicaKey($0) })
        #expect(plan.changedKeys(since: plans.lastVersion) == [])
    }
}
