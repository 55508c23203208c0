import BrokerMetrics
import ClusterController
import ClusterPeers
import KafkaCoordinators
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests the offset and state APIs of share groups, and the persister, on a complete node.
@Suite struct ShareCoordinatorNodeTests {
    private let node: TestNode
    private let client: TestClient
    /// Partition 0 of the topic `jobs`, which has ten records, for the group `a:b`.
    private let key: SharePartitionKey

    init() throws {
        node = try TestNode {
            $0.staticConfigs["offsets.topic.num.partitions"] = "1"
            $0.staticConfigs["share.coordinator.state.topic.num.partitions"] = "1"
            $0.staticConfigs["group.share.assignment.interval.ms"] = "0"
        }
        client = node.connect()
        key = .init(groupID: "a:b", topicID: try client.createTopic("jobs"), partition: 0)
        try client.produce((0..<10).map(String.init), to: "jobs")
        _ = try client.call(FindCoordinatorRequest(coordinatorKeys: ["a:b"]))
        _ = try client.call(FindCoordinatorRequest(keyType: 2, coordinatorKeys: ["\(key)"]))
    }

    @discardableResult
    private func reset(to offset: Int64, partition: Int32 = 0) throws -> KafkaError {
        let response = try client.call(
            AlterShareGroupOffsetsRequest(
                groupID: key.groupID,
                topics: [
                    .init(
                        topicName: "jobs",
                        partitions: [.init(partitionIndex: partition, startOffset: offset)])
                ]))
        return KafkaError(
            code: response.responses.first?.partitions[0].errorCode ?? response.errorCode)
    }

    /// Returns the start offset and lag of each partition: of `topic`, or of the whole group.
    private func offsets(_ topic: String? = "jobs", on other: TestClient? = nil) throws -> [[Int64]]
    {
        let request = DescribeShareGroupOffsetsRequest(groups: [
            .init(
                groupID: key.groupID, topics: topic.map { [.init(topicName: $0, partitions: [0])] })
        ])
        let group = try (other ?? client).call(request).groups[0]
        let partitions = group.topics.flatMap(\.partitions)
        #expect(group.errorCode == 0 && partitions.allSatisfy { $0.errorCode == 0 })
        return partitions.map { [$0.startOffset, $0.lag] }
    }

    private func deleteOffsets() throws -> KafkaError {
        let response = try client.call(
            DeleteShareGroupOffsetsRequest(groupID: key.groupID, topics: [.init(topicName: "jobs")])
        )
        return KafkaError(code: response.responses.first?.errorCode ?? response.errorCode)
    }

    private func beat(_ epoch: Int32) throws -> ShareGroupHeartbeatResponse {
        try client.call(
            ShareGroupHeartbeatRequest(
                groupID: key.groupID, memberID: "m", memberEpoch: epoch,
                subscribedTopicNames: ["jobs"]))
    }

    private var write: ShareStateWrite {
        let batch = ShareStateBatch(
            firstOffset: 5, lastOffset: 6, deliveryState: 2, deliveryCount: 1)
        return .init(stateEpoch: 2, startOffset: 3, deliveryCompleteCount: 2, batches: [batch])
    }

    private var storedCount: Int? { node.view.shareShard(of: key)?.read { $0.sharePartitionCount } }

    /// KAFKA-20034: the lag is known immediately after a reset.
    @Test func resetsDescribesAndDeletesOffsets() throws {
        #expect(
            try offsets() == [[-1, -1]] && offsets("none") == [[-1, -1]] && offsets(nil) == [])
        #expect(try deleteOffsets() == .groupIDNotFound)
        #expect(try reset(to: 11) == .offsetOutOfRange && reset(to: -2) == .offsetOutOfRange)
        #expect(try reset(to: 0, partition: 1) == .unknownTopicOrPartition)
        #expect(try reset(to: 10) == .none && offsets() == [[10, 0]])
        #expect(try reset(to: 4) == .none && offsets(nil) == [[4, 6]])
        #expect(try deleteOffsets() == .none && deleteOffsets() == .unknownTopicOrPartition)
        #expect(try offsets() == [[-1, -1]] && storedCount == 0)
    }

    @Test func onlyAnEmptyGroupCanBeChangedOrDeleted() throws {
        #expect(try beat(0).memberEpoch == 2)
        #expect(try beat(2).assignment?.topicPartitions.map(\.partitions) == [[0]])
        let listed = try client.call(ListGroupsRequest(typesFilter: ["Share"])).groups
        #expect(
            listed.map { [$0.groupID, $0.protocolType, $0.groupState, $0.groupType] }
                == [["a:b", "share", "Stable", "share"]])
        #expect(try reset(to: 0) == .nonEmptyGroup && deleteOffsets() == .nonEmptyGroup)
        let deletion = DeleteGroupsRequest(groupsNames: [key.groupID])
        #expect(try client.call(deletion).results[0].errorCode == KafkaError.nonEmptyGroup.rawValue)
        #expect(try beat(-1).errorCode == 0 && storedCount == 1)
        #expect(try client.call(deletion).results[0].errorCode == 0 && storedCount == 0)
        #expect(try client.call(ListGroupsRequest()).groups.isEmpty)
    }

    @Test(arguments: [(Int32(100_000), KafkaError.none), (100_001, .invalidRequest)])
    func limitsThePartitionsOfADescription(count: Int32, error: KafkaError) throws {
        let request = DescribeShareGroupOffsetsRequest(groups: [
            .init(groupID: "g", topics: [.init(topicName: "jobs", partitions: Array(0..<count))])
        ])
        #expect(try client.call(request).groups[0].errorCode == error.rawValue)
    }

    @Test func deletingATopicDeletesItsState() throws {
        try reset(to: 4)
        _ = try client.call(DeleteTopicsRequest(topics: [.init(name: "jobs")], timeoutMs: 1000))
        try client.createTopic("jobs")
        #expect(try offsets(nil) == [] && offsets() == [[-1, -1]] && storedCount == 0)
    }

    @Test func committedStateSurvivesPruningAndAPowerCut() throws {
        try reset(to: 0)
        let response = try client.call(WriteShareGroupStateRequest([.init(.write, key, write)]))
        #expect(response.outcomes.map(\.code) == [0])
        for _ in 0..<2 { node.advance(ms: 300_000) }
        #expect(
            node.view.shareShard(of: key)?.partition.locked { $0.log.logStartOffset } == Offset(2))
        let next = try node.restartedAfterPowerCut().connect()
        #expect(try offsets(on: next) == [[3, 5]])
        let read = try next.call(ReadShareGroupStateRequest([.init(.read, key)]))
        #expect(try read.outcomes[0].result.get().batches == write.batches)
    }

    @Test func aWriteThatIsNotCommittedTimesOut() throws {
        try reset(to: 0)
        node.holdsFlushes = true
        try client.send(WriteShareGroupStateRequest([.init(.write, key, write)]), version: 1)
        node.advance(ms: 4999)
        #expect(try client.receive(WriteShareGroupStateResponse.self, version: 1) == nil)
        node.advance(ms: 1)
        let response = try client.receive(WriteShareGroupStateResponse.self, version: 1)
        #expect(
            response?.message.outcomes.map(\.code) == [KafkaError.coordinatorNotAvailable.rawValue])
    }

    @Test func findsShareCoordinators() throws {
        func find(_ key: String, version: Int16 = 6) throws -> KafkaError {
            let request = FindCoordinatorRequest(keyType: 2, coordinatorKeys: [key])
            return KafkaError(
                code: try client.call(request, version: version).coordinators[0].errorCode)
        }
        #expect(try find("a:b") == .invalidRequest && find("\(key)", version: 5) == .invalidRequest)
        #expect(try find("\(key)") == .none)
    }

    @Test func levelZeroNamesTheCommandThatEnablesShareGroups() throws {
        let update = UpdateFeaturesRequest(featureUpdates: [
            .init(feature: "share.version", maxVersionLevel: 0, upgradeType: 2)
        ])
        #expect(try client.call(update).errorCode == 0)
        let response = try beat(0)
        #expect(response.errorCode == KafkaError.unsupportedVersion.rawValue)
        #expect(response.errorMessage?.contains("upgrade --feature share.version=1") == true)
        #expect(try reset(to: 0) == .unsupportedVersion)
        #expect(try node.restarted().view.image.features.level(of: .share) == 0)
    }

    @Test func lagMetricsExcludeFinishedRecords() throws {
        try reset(to: 0)
        _ = try client.call(WriteShareGroupStateRequest([.init(.write, key, write)]))
        var sampled = 0
        for group in node.view.shareGroupIDs() {
            node.loops[0].sampleShareGroup(group, now: node.clock.now) { sampled += 1 }
        }
        #expect(sampled == 1)
        let positions = GroupLags().scrape(node).flatMap(\.positions)
        #expect(positions.map { [$0.offset, $0.lag] } == [[3, 5]])
    }

    // MARK: Remote coordinators

    /// Makes broker 2 the coordinator, and starts a write for each of `count` partitions.
    private func writeRemotely(_ count: Int32, then: @escaping (KafkaError) -> Void) throws {
        try reset(to: 0)
        try node.showLeader(2, of: TopicName.shareGroupState, [0])
        for partition in 0..<count {
            let key = SharePartitionKey(groupID: "g", topicID: key.topicID, partition: partition)
            node.loops[0].writeShareState(key, write, now: node.clock.now) { error, _ in
                then(error?.code ?? .none)
            }
        }
        node.runTimers()
    }

    /// Responds to the pending writes, and returns the number of partitions in each request.
    @discardableResult private func respond(_ error: KafkaError) throws -> [Int] {
        try node.takePeerRequests().compactMap { sent in
            guard let request = sent.request.message as? WriteShareGroupStateRequest else {
                return nil
            }
            let response = WriteShareGroupStateResponse(
                request.operations.map { .init($0.key, .failure(.init(code: error))) })
            node.respondAsPeer(sent, .answered(version: 1, body: try response.encoded(version: 1)))
            return request.operations.count
        }
    }

    @Test func joinsTheWritesThatWaitForOneBroker() throws {
        var results: [KafkaError] = []
        try writeRemotely(9) { results.append($0) }
        #expect(try respond(.none) == [1, 1, 1, 1, 1])
        #expect(try respond(.fencedLeaderEpoch) == [4])
        #expect(
            results == Array(repeating: .none, count: 5)
                + repeatElement(.fencedLeaderEpoch, count: 4))
    }

    @Test func reportsTheCauseOfRepeatedFailuresOnce() throws {
        var results: [KafkaError] = []
        try writeRemotely(1) { results.append($0) }
        for failures in 1...FailureThrottle.quietFailures + 2 {
            for sent in node.takePeerRequests()
            where sent.request.message is WriteShareGroupStateRequest {
                node.respondAsPeer(sent, .failed(.unreachable("no route")))
            }
            node.advance(ms: 500)
            let reports = node.reports.all.filter {
                $0.contains("share coordinator on broker 2") && $0.contains("no route")
            }
            #expect(reports.count == (failures < FailureThrottle.quietFailures ? 0 : 1))
        }
        try respond(.none)
        #expect(results == [.none])
    }

    @Test func retriesForALimitedTime() throws {
        var results: [KafkaError] = []
        try writeRemotely(1) { results.append($0) }
        for _ in 0..<SharePersister.retryTimeoutMs / 500 {
            #expect(try respond(.notCoordinator) == [1] && results.isEmpty)
            node.advance(ms: 500)
        }
        try respond(.notCoordinator)
        #expect(results == [.coordinatorNotAvailable])
    }
}
