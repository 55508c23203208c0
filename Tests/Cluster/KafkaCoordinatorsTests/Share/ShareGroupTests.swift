import KafkaProtocol
import KafkaWire
import Testing

@testable import KafkaCoordinators

extension GroupHarness {
    /// Sends a heartbeat to the share group "g". A joining member subscribes to "t" by default.
    @discardableResult
    fileprivate func beat(
        _ member: String, _ epoch: Int32, topics: [String]? = nil
    ) -> ShareGroupHeartbeatResponse {
        let request = ShareGroupHeartbeatRequest(
            groupID: "g", memberID: member, memberEpoch: epoch,
            subscribedTopicNames: topics ?? (epoch == 0 ? ["t"] : nil))
        let client = GroupClient(clientID: "client", host: "/127.0.0.1", apiVersion: 1)
        return run { $0.shareHeartbeat(request, from: client, $1, self.now) } ?? .init()
    }

    /// Completes the requested Initialize operations, and returns their partitions and offsets.
    @discardableResult
    fileprivate func finishInitializing(_ error: KafkaError? = nil) -> [[Int64]] {
        let operations = initializations
        initializations = []
        step { $0.shareStateInitialized(outcomes(operations, error), of: "g") }
        return operations.map { [Int64($0.key.partition), $0.state.startOffset] }
    }

    fileprivate func value<Value>(_ body: (GroupMachine) -> Value) throws -> Value {
        var value: Value?
        step { value = body($0) }
        return try #require(value)
    }

    fileprivate func described() -> ShareGroupDescribeResponse.DescribedGroup? {
        let response: ShareGroupDescribeResponse? = run { $0.describeShareGroup("g", $1) }
        return response?.groups.first
    }

    fileprivate func deleteGroup() -> KafkaError {
        let response: DeleteGroupsResponse? = run { $0.deleteGroup("g", $1) }
        return KafkaError(code: response?.results.first?.errorCode ?? -1)
    }
}

private func outcomes(
    _ operations: [ShareStateOperation], _ error: KafkaError? = nil
) -> [ShareStateOutcome] {
    operations.map { .init($0.key, error.map { .failure(.init(code: $0)) } ?? .success(.init())) }
}

extension ShareGroupHeartbeatResponse {
    fileprivate var error: KafkaError { KafkaError(code: errorCode) }
    fileprivate var partitions: [Int32]? { assignment?.topicPartitions.flatMap(\.partitions) }
}

/// Share groups in the group coordinator. The expected responses are those of Kafka 4.4.
@Suite struct ShareGroupTests {
    private let harness = GroupHarness(["t": 2])
    private let key = SharePartitionKey(groupID: "g", topicID: StubMetadata.id("t"), partition: 0)

    init() { harness.settings.share.assignmentIntervalMs = 0 }

    /// Makes "a" the only member, in epoch 3 with both partitions.
    private func join() {
        harness.beat("a", 0)
        harness.finishInitializing()
        #expect(harness.beat("a", 2).partitions == [0, 1])
    }

    @Test func assignsOnlyInitializedPartitions() {
        let first = harness.beat("a", 0)
        #expect(first.memberEpoch == 2 && first.partitions == [])
        #expect(first.heartbeatIntervalMs == 5000)
        #expect(harness.beat("a", 2).memberEpoch == 2)
        #expect(harness.finishInitializing() == [[0, -1], [1, -1]])
        let next = harness.beat("a", 2)
        #expect(next.memberEpoch == 3 && next.partitions == [0, 1])
        #expect(harness.described()?.groupState == "Stable")
        let end = harness.log.endOffset
        #expect(harness.beat("a", 3).assignment == nil && harness.log.endOffset == end)
        // The previous epoch shows that the response with the assignment was lost.
        #expect(harness.beat("a", 2).partitions == [0, 1])
    }

    @Test func rejectsInvalidHeartbeats() {
        #expect(harness.beat("a", 3).error == .groupIDNotFound)
        join()
        #expect(harness.beat("a", 4).error == .fencedMemberEpoch)
        #expect(harness.beat("a", 1).error == .fencedMemberEpoch)
        #expect(harness.beat("b", 3).error == .unknownMemberID)
        #expect(harness.beat("b", -1).error == .unknownMemberID)
        #expect(harness.beat("b", 0, topics: []).error == .invalidRequest)
        #expect(harness.beat("a", -2).error == .invalidRequest)
        #expect(harness.beat("", 0).error == .invalidRequest)
        #expect(harness.beat(String(repeating: "x", count: 37), 0).error == .invalidRequest)
        harness.settings.share.maxSize = 2
        #expect(harness.beat(String(repeating: "x", count: 36), 0).error == .none)
        #expect(harness.beat("c", 0).error == .groupMaxSizeReached)
    }

    @Test func doesNotReplaceAGroupThatOnlyHasOffsets() {
        harness.step {
            $0.write([.offsetCommit(.init(group: "g", topic: "t", partition: 0), .init(offset: 1))])
        }
        #expect(harness.beat("a", 0).error == .groupIDNotFound)
    }

    /// KAFKA-20742
    @Test func addedPartitionsStartAtZero() {
        join()
        harness.metadata.set("t", 3)
        let epoch = harness.beat("a", 3).memberEpoch
        #expect(harness.finishInitializing() == [[2, 0]])
        #expect(harness.beat("a", epoch).partitions == [0, 1, 2])
    }

    @Test func retriesInitializationAfterAFailureATimeoutAndAFailover() throws {
        harness.beat("a", 0)
        harness.finishInitializing(.coordinatorNotAvailable)
        #expect(harness.beat("a", 2).memberEpoch == 2 && harness.initializations.count == 2)
        harness.initializations = []
        harness.advance(29_999)
        harness.beat("a", 2)
        #expect(harness.initializations.isEmpty)
        harness.advance(1)
        harness.beat("a", 2)
        #expect(harness.initializations.count == 2)
        harness.initializations = []
        try harness.reload()
        harness.beat("a", 2)
        #expect(harness.finishInitializing() == [[0, -1], [1, -1]])
    }

    @Test func retriesAFencedInitializationWithAHigherEpoch() {
        harness.beat("a", 0)
        harness.finishInitializing(.fencedStateEpoch)
        harness.beat("a", 2)
        #expect(harness.initializations.map(\.state.stateEpoch) == [3, 3])
    }

    @Test func survivesAFailoverAndExpiresMembersButNotItself() throws {
        join()
        #expect(harness.beat("b", 0).partitions == [1])
        let before = harness.described()
        try harness.reload()
        #expect(harness.described() == before)
        #expect(harness.beat("a", 3).partitions == [0])
        harness.advance(44_999)
        harness.beat("a", 4)
        harness.advance(1)
        #expect(harness.beat("a", 4).partitions == [0, 1])
        harness.settings.offsetsRetentionMs = 1
        harness.advance(3_600_000)
        #expect(harness.described()?.groupState == "Empty")
        #expect(try harness.value { $0.sharePartitions(of: "g") }.count == 2)
    }

    /// KAFKA-20910
    @Test func eachResetRaisesTheStateEpoch() throws {
        func reset() throws -> Result<[Int32], ShareStateError> {
            try harness.value { $0.resetShareOffsets([(key, 5)], of: "g", harness.now) }
                .map { $0.map(\.state.stateEpoch) }
        }
        #expect(try reset() == .success([2]) && reset() == .success([3]))
        harness.beat("a", 0)
        #expect(try reset() == .failure(.init(code: .nonEmptyGroup)))
    }

    @Test func deletesTheStateBeforeTheGroup() throws {
        join()
        #expect(harness.deleteGroup() == .nonEmptyGroup)
        harness.beat("a", -1)
        let first = try harness.value { $0.deleteShareState(of: "g", topics: nil) }.get()
        harness.step { $0.shareStateDeleted(outcomes(first, .coordinatorNotAvailable), of: "g") }
        #expect(harness.deleteGroup() != .none)
        try harness.reload()
        let second = try harness.value { $0.deleteShareState(of: "g", topics: nil) }.get()
        #expect(second.map(\.key.partition) == [0, 1])
        harness.step { $0.shareStateDeleted(outcomes(second), of: "g") }
        #expect(harness.deleteGroup() == .none)
        try harness.reload()
        #expect(harness.machineGroup == nil)
    }

    @Test func initializesNothingWhileADeletionIsInFlight() throws {
        join()
        harness.beat("a", -1)
        let deletions = try harness.value { $0.deleteShareState(of: "g", topics: nil) }.get()
        let joined = harness.beat("a", 0)
        #expect(joined.partitions == [] && harness.initializations.isEmpty)
        harness.step { $0.shareStateDeleted(outcomes(deletions), of: "g") }
        harness.beat("a", joined.memberEpoch)
        #expect(harness.finishInitializing() == [[0, -1], [1, -1]])
    }

    @Test func forgetsADeletedTopic() throws {
        join()
        harness.metadata.set("t", nil)
        let end = harness.log.endOffset
        harness.step { $0.topicDeleted("t", key.topicID) }
        #expect(try harness.records(from: end) == [.sharePartitions(.init(groupID: "g"), .init())])
        #expect(harness.beat("a", 3).partitions == [])
    }
}

@Suite struct SimpleAssignorTests {
    private let topic = StubMetadata.id("t")

    private func assign(_ count: Int32, _ previous: [PartitionsByTopic]) -> [PartitionsByTopic] {
        SimpleAssignor.assign(
            [topic: Array(0..<count)],
            to: previous.map { .init(id: "", topics: [topic], previous: $0) })
    }

    @Test func isBalancedAndStableAsMembersAndPartitionsChange() {
        var random = SplitMix64(seed: 1)
        var result: [PartitionsByTopic] = []
        for _ in 0..<500 {
            let count = Int32.random(in: 1...7, using: &random)
            let members = Int.random(in: 1...16, using: &random)
            let previous = result.shuffled(using: &random) + Array(repeating: [:], count: members)
            result = assign(count, Array(previous.prefix(members)))
            let held = result.map { $0[topic] ?? [] }
            let sharing = (members + Int(count) - 1) / Int(count)
            #expect(held.allSatisfy { $0 == Set($0).sorted() })
            #expect(
                held.joined().sorted() == (0..<count).flatMap { repeatElement($0, count: sharing) })
            let counts: [Int] = held.map(\.count)
            let spread: Int = (counts.max() ?? 0) - (counts.min() ?? 0)
            #expect(spread <= 1)
            #expect(assign(count, result) == result)
        }
    }

    @Test func aNewMemberOnlyTakesPartitions() {
        let before = assign(9, [[:], [:]])
        let after = assign(9, before + [[:]])
        #expect(
            zip(after, before).allSatisfy { Set($0[topic] ?? []).isSubset(of: $1[topic] ?? []) })
    }

    @Test func assignsDifferingSubscriptionsTopicByTopic() {
        let other = StubMetadata.id("u")
        let result = SimpleAssignor.assign(
            [topic: [0], other: [0, 1]],
            to: [[topic], [topic, other]].map { .init(id: "", topics: $0, previous: [:]) })
        #expect(result == [[topic: [0]], [topic: [0], other: [0, 1]]])
    }
}
