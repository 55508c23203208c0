import KafkaProtocol
import KafkaText
import KafkaWire
import Testing

@testable import KafkaCoordinators

private let composed = "Jos\u{E9}"
private let decomposed = "Jose\u{301}"

/// Identifiers within groups are bytes, and logs in which Martlet 0.1.0 merged them still load.
@Suite struct UnicodeGroupTests {
    @Test func consumerMembersAndInstancesAreDistinct() throws {
        let harness = GroupHarness(["t": 2])
        var members = [composed, decomposed].map { StubConsumer($0) }
        for index in members.indices { members[index].instanceID = members[index].id }
        for _ in 0..<4 {
            for index in members.indices { #expect(members[index].beat(harness).errorCode == 0) }
        }
        try harness.reload()
        let ids = harness.describe("g")?.members.map(\.memberID)
        #expect(ids.hasSameBytes(as: [decomposed, composed]))
        #expect(members.map(\.owned.count) == [1, 1] && members[0].owned != members[1].owned)
    }

    @Test func sessionsOfEquivalentMembersExpireSeparately() {
        let harness = GroupHarness(["t": 2])
        var silent = StubConsumer(composed)
        var active = StubConsumer(decomposed)
        silent.beat(harness)
        for _ in 0..<3 {
            active.beat(harness)
            harness.advance(Int64(harness.settings.consumer.sessionTimeoutMs) / 2)
        }
        #expect(harness.describe("g")?.members.map(\.memberID.utf8Keys) == [UTF8Key(decomposed)])
    }

    @Test func classicProtocolNamesMustHaveTheSameBytes() {
        let harness = GroupHarness()
        harness.settings.initialRebalanceDelayMs = 0
        func join(type: String, name: String) -> KafkaError? {
            let request = JoinGroupRequest(
                groupID: "g", sessionTimeoutMs: 30_000, rebalanceTimeoutMs: 60_000,
                protocolType: type, protocols: [.init(name: name, metadata: [])])
            let client = GroupClient(clientID: "c", host: "/h", apiVersion: 3)
            let sent = harness.send { $0.joinGroup(request, from: client, $1, harness.now) }
            harness.advance(1)
            let response: JoinGroupResponse? = harness.answer(to: sent)
            return response.map { KafkaError(code: $0.errorCode) }
        }
        #expect(join(type: composed, name: composed) == KafkaError.none)
        #expect(join(type: decomposed, name: composed) == .inconsistentGroupProtocol)
        #expect(join(type: composed, name: decomposed) == .inconsistentGroupProtocol)
    }

    @Test func streamsProcessesAndSubtopologiesAreDistinct() throws {
        let harness = GroupHarness(["a": 1, "b": 1])
        harness.settings.streamsTasks.standbys = 1
        var threads = [composed, decomposed].map { StubThread($0) }
        for index in threads.indices {
            threads[index].topology = .init(
                subtopologies: zip([composed, decomposed], ["a", "b"]).map {
                    .init(
                        subtopologyID: $0, sourceTopics: [$1],
                        stateChangelogTopics: [.init(name: "\($1)-log")])
                })
        }
        for _ in 0..<8 {
            for index in threads.indices { #expect(threads[index].beat(harness).errorCode == 0) }
        }
        // One process would get no standby of its own tasks.
        #expect(threads.map(\.owned.active.count) == [1, 1])
        #expect(threads[0].owned.active == threads[1].owned.standby)
        #expect(threads[0].owned.active != threads[1].owned.active)
    }

    @Test func patternStoredUnderAnotherSpellingIsResolved() throws {
        let harness = GroupHarness(["t": 2])
        var member = StubConsumer("m", topics: nil)
        member.regex = "t|\(composed)"
        member.beat(harness)
        let state = ConsumerGroupState("g")
        _ = harness.send { machine, _ in
            machine.write([
                state.patternRecord("t|\(composed)", nil),
                state.patternRecord(
                    "t|\(decomposed)", .init(topics: ["t"], version: 1, timestamp: harness.nowMs)),
            ])
        }
        try harness.reload()
        #expect(member.beat(harness).errorCode == 0)
        guard case .consumer(let group) = harness.machineGroup else {
            Issue.record("the group is not a consumer group")
            return
        }
        #expect(group.state.details.patterns["t|\(composed)"]?.topics == ["t"])
        #expect(member.owned.count == 2)
    }

    @Test func offsetsThatOutliveTheirGroupRecordGetAGroup() throws {
        let harness = GroupHarness(["t": 1])
        // What 0.1.0 wrote when a group was deleted under another spelling.
        _ = harness.send { machine, _ in
            machine.write([
                .offsetCommit(.init(group: composed, topic: "t"), .init(offset: 5)),
                .tombstone(decomposed, "t", 0), .groupMetadata(.init(group: composed), nil),
            ])
        }
        try harness.reload()
        let deleted: DeleteGroupsResponse? = harness.run { $0.deleteGroup(composed, $1) }
        #expect(deleted?.results.map(\.errorCode) == [0])
        try harness.reload()
        #expect(
            harness.shard.read { $0.groups.count + $0.offsets.committed.sortedGroups.count } == 0)
    }
}

/// Transactional ids are bytes, and logs in which Martlet 0.1.0 merged them still load.
@Suite struct UnicodeTransactionTests {
    private func record(
        _ id: String, _ state: TransactionState, producer: Int64, topic: String = "t"
    ) -> TransactionRecord {
        var transaction = Transaction(id: ProducerID(producer), timeoutMs: 1000, now: 0)
        transaction.state = state
        transaction.partitions = [TopicPartition(topic: topic, partition: 0)]
        return TransactionRecord(id, transaction, level: 2)
    }

    /// Loads `records`. Returns the machine and the keys of the tombstones that it wrote.
    private func load(_ records: [TransactionRecord]) -> (TransactionMachine, [String]) {
        let machine = TransactionMachine(coordinatorEpoch: LeaderEpoch(1))
        for record in records { machine.replay(record, at: .zero, by: .coordinator) }
        machine.loaded(ClockReading(wallMs: 0, monotonicMs: 0))
        var tombstones: [String] = []
        for case .append(let written, _) in machine.outbox.takeItems() {
            tombstones += written.filter { $0.value == nil }.map(\.key.transactionalID)
        }
        return (machine, tombstones)
    }

    @Test func idsWithTheirOwnProducersBothLoad() {
        let (machine, tombstones) = load([
            record(composed, .ongoing, producer: 1), record(decomposed, .ongoing, producer: 2),
        ])
        #expect(machine.open == [composed, decomposed] && tombstones.isEmpty)
    }

    @Test(arguments: [TransactionState.ongoing, .prepareCommit])
    func continuationUnderAnotherSpellingSupersedes(_ outdated: TransactionState) {
        let (machine, tombstones) = load([
            record(composed, .empty, producer: 1), record(decomposed, outdated, producer: 1),
            record(composed, .completeCommit, producer: 1),
        ])
        #expect(machine.transactions.map(\.key.string).hasSameBytes(as: [composed]))
        #expect(machine.open.isEmpty && machine.completions.isEmpty)
        #expect(tombstones.hasSameBytes(as: [decomposed]))
    }

    @Test func supersededIDCanBeUsedAgain() {
        let (machine, tombstones) = load([
            record(decomposed, .ongoing, producer: 1), record(composed, .empty, producer: 1),
            TransactionRecord(decomposed, nil, level: 2), record(decomposed, .empty, producer: 2),
        ])
        #expect(machine.transactions.count == 2 && tombstones.isEmpty)
    }

    @Test func markersOfAKelvinSignTopicGoToTheRealTopic() {
        let (machine, _) = load([record("id", .prepareAbort, producer: 1, topic: "\u{212A}afka")])
        #expect(machine.completions["id"]?.remaining == [.init(topic: "Kafka", partition: 0)])
    }
}
