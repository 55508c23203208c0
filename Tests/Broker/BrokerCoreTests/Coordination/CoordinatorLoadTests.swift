import KafkaCoordinators
import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests coordinator logs that fail to load, completely or in part.
@Suite struct CoordinatorLoadTests {
    /// Reloads a shard's log. Returns whether that produced a task, and the reported messages.
    private func load(_ cell: ShardCell<GroupMachine>) -> (hasTask: Bool, reports: [String]) {
        let reports = Reports()
        let work = cell.loading(LeaderEpoch(99), report: { reports.add($0.words.text) }) {
            GroupMachine(random: SplitMix64(seed: 1))
        }
        return (work.load() != nil, reports.all)
    }

    @Test func skipsRecordsOfNewerVersions() throws {
        let node = try GroupNodeTests.node()
        let client = node.connect()
        try client.commit(3, group: "g-1")
        let cell = try #require(node.view.groupShard(of: "g-1"))
        #expect(load(cell) == (true, []))
        // A key of type 99.
        let batch = try TestRecords.batch([(key: "\u{0}c...", value: "?")])
        var log = CellLog(cell.partition, durability: .flushed, now: node.clock.now.wallMs)
        guard case .success = log.append(batch, transactionVersion: 0) else {
            Issue.record("the log accepts coordinator records")
            return
        }
        let reported = load(cell)
        #expect(reported.hasTask && reported.reports.count == 1)
        #expect(
            reported.reports.first?.contains("skipped 1 unreadable records while loading") == true)
        let next = try node.restarted()
        #expect(next.reports.all.contains { $0.contains("skipped 1 unreadable records") })
        #expect(try next.connect().committed(group: "g-1") == 3)
    }

    @Test func reportsUnreadableLog() throws {
        let node = try GroupNodeTests.node()
        try node.connect().commit(3, group: "g-1")
        let cell = try #require(node.view.groupShard(of: "g-1"))
        node.fileSystem.fail(.init(operation: "read", suffix: ".log", code: 12, isPermanent: true))
        let reported = load(cell)
        #expect(reported.reports.first?.contains("cannot load coordinator state") == true)
        _ = cell.deactivate()
        node.controller.reloadCoordinator(cell.partition)
        node.runControllerTimers()
        let late = try node.connect().call(TestClient.commitRequest(4, group: "g-1"), version: 9)
        let error = KafkaError(rawValue: late.topics[0].partitions[0].errorCode)
        #expect(error == .coordinatorLoadInProgress)
        node.fileSystem.fail(nil)
        #expect(load(cell) == (true, []))
    }

    /// A commit that could not be written has no effect, not even in memory.
    @Test func diskFailureUnloadsGroups() throws {
        let node = try GroupNodeTests.node()
        let client = node.connect()
        try client.commit(3, group: "g-1")
        let cell = try #require(node.view.groupShard(of: "g-1"))
        node.fileSystem.fail(.init(operation: "write", suffix: ".log"))
        let late = try client.call(TestClient.commitRequest(4, group: "g-1"), version: 9)
        #expect(late.topics[0].partitions[0].errorCode == KafkaError.notCoordinator.rawValue)
        #expect(!cell.serves(LeaderEpoch(0)))
        let next = try node.restartedAfterKill()
        #expect(try next.connect().committed(group: "g-1") == 3)
    }
}
