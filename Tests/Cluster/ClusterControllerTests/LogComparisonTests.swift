import KafkaProtocol
import KafkaWire
import Testing

@testable import ClusterController

/// Partition `t-0` on brokers 1, 2 and 3, which are fenced in the order 3, 2, 1.
private struct Outage {
    static let flushed = [SupportedFeatures.logReports, SupportedFeatures.flushed]
    static let replicated = [SupportedFeatures.logReports]

    var cluster: TestCluster
    var logs = ReportedLogs()
    var now: Int64 = 0
    var waiting: [[Int32]] = []
    var uncleanElections = 0

    init(
        minISR: Int = 2, hasELR: Bool = true, features: [String] = flushed,
        isUnclean: Bool = false, fenced: [Int32] = [3, 2, 1]
    ) throws {
        cluster = try TestCluster(
            brokers: 0, features: [Feature.eligibleLeaderReplicas.rawValue: hasELR ? 1 : 0])
        for id: Int32 in 1...4 { try restart(id, features: features) }
        try cluster.create(
            "t", partitions: -1, replicas: -1,
            configs: [
                "min.insync.replicas": "\(minISR)",
                "unclean.leader.election.enable": "\(isUnclean)",
            ], assignments: [[1, 2, 3]])
        for id in fenced { try cluster.apply(cluster.controller.fenceBroker(id)) }
    }

    mutating func restart(
        _ id: Int32, features: [String] = flushed, cleanAt epoch: Int64 = -1, serves: Bool = true
    ) throws {
        var request = TestCluster.registration(id, incarnation: UInt64(cluster.nextOffset))
        request.features += features.map {
            .init(name: $0, minSupportedVersion: 0, maxSupportedVersion: 1)
        }
        request.previousBrokerEpoch = epoch
        // The second request repeats one whose response was lost.
        for _ in 0..<2 { try cluster.register(request) }
        if serves { try cluster.heartbeat(id) }
    }

    func epoch(_ id: Int32) -> Int64 { cluster.image.brokers[id]?.epoch ?? -1 }

    func request(
        _ id: Int32, end: Int64, committed: Int64 = 0,
        epochs: [LogReport.Epoch] = [.init(0, start: 0)],
        _ condition: LogReport.Condition = [.restarted, .brokerIntact]
    ) throws -> AlterPartitionRequest {
        let report = LogReport(
            leaderEpoch: try cluster.partition("t").leaderEpoch, end: end, highWatermark: committed,
            epochs: epochs, condition: condition)
        var request = AlterPartitionRequest(brokerID: id, brokerEpoch: epoch(id))
        let topicID = try #require(cluster.image.topics.id(of: "t"))
        request.topics = [.init(topicID: topicID, partitions: [report.encoded(partition: 0)])]
        return try AlterPartitionRequest(decoding: request.encoded(version: 3), version: 3)
    }

    @discardableResult
    mutating func send(_ request: AlterPartitionRequest) throws -> KafkaError {
        let decision = logs.receive(request, cluster.controller, now: now)
        return KafkaError(code: try cluster.apply(decision).errorCode)
    }

    /// Restarts a broker after a crash, and sends its report.
    mutating func recover(_ id: Int32, end: Int64, committed: Int64 = 0, isShort: Bool = false)
        throws
    {
        try restart(id)
        let condition: LogReport.Condition = [.restarted, isShort ? .shortened : .brokerIntact]
        try send(request(id, end: end, committed: committed, condition))
    }

    /// Returns the leader after `ms`, by default the grace period.
    mutating func leader(after ms: Int64 = 4500, starting: Int32? = nil) throws -> Int32 {
        for step in [0, ms] {
            now += step
            let pass = logs.compare(cluster.controller, now: now) { $0 == starting }
            try cluster.append(pass.records)
            uncleanElections += cluster.delta.uncleanElections
            try cluster.append(cluster.controller.expiredRestartFlags())
            waiting = Array(pass.waiting.keys)
        }
        return try cluster.partition("t").leader
    }

    mutating func electUnclean() throws -> Int32 {
        var request = ElectLeadersRequest()
        request.electionType = 1
        request.topicPartitions = nil
        try cluster.apply(cluster.controller.electLeaders(request, logs: logs, now: now))
        return try cluster.partition("t").leader
    }

    /// Replaces the controller with one that starts from a snapshot.
    mutating func failOver() throws {
        let records = cluster.image.snapshotRecords()
        cluster.controller.image = .empty
        logs = ReportedLogs()
        try cluster.append(records)
    }

    mutating func setMinISR(_ value: Int) throws {
        let record = ConfigRecord(.topic("t"), "min.insync.replicas", "\(value)")
        try cluster.append(cluster.controller.withClearedELR([.configRecord(record)]))
    }
}

/// Tests the rules of ADR 57.
@Suite struct LogComparisonTests {
    @Test(arguments: [[1, 2], [2, 1], [1, 3], [3, 1], [2, 3], [3, 2]] as [[Int32]])
    func anyTwoResumeAfterTheGracePeriod(order: [Int32]) throws {
        var outage = try Outage()
        try outage.recover(order[0], end: 10)
        #expect(try outage.leader() == -1)
        #expect(outage.waiting == [[1, 2, 3].filter { $0 != order[0] }])
        try outage.recover(order[1], end: 11)
        #expect(try outage.leader(after: 4499) == -1)
        #expect(try outage.leader(after: 1) == order[1])
        #expect(outage.uncleanElections == 0 && outage.waiting.isEmpty)
        #expect(outage.cluster.image.brokers[order[1]]?.restart == [])
    }

    @Test(arguments: [1, 2], [true, false])
    func shortLastLeaderLoses(minISR: Int, hasELR: Bool) throws {
        var outage = try Outage(minISR: minISR, hasELR: hasELR)
        try outage.recover(1, end: 0, isShort: true)
        try outage.recover(3, end: 7)
        #expect(try outage.leader() == -1 && outage.waiting == [[2]])
        try outage.recover(2, end: 10)
        #expect(try outage.leader(after: 0) == 2)
        #expect(outage.uncleanElections == (minISR == 2 && hasELR ? 0 : 1))
        #expect(try outage.cluster.partition("t").eligibleLeaderReplicas.isEmpty)
    }

    @Test(arguments: [true, false], [true, false])
    func secondRestartDoesNotHideALoss(isClean: Bool, hasELR: Bool) throws {
        var outage = try Outage(minISR: 1, hasELR: hasELR)
        try outage.recover(1, end: 0, isShort: true)
        try outage.failOver()
        try outage.restart(1, cleanAt: isClean ? outage.epoch(1) : -1)
        try outage.send(outage.request(1, end: 0))
        try outage.recover(3, end: 7)
        #expect(try outage.leader() == -1)
        try outage.recover(2, end: 10)
        #expect(try outage.leader() == 2)
    }

    @Test(arguments: [true, false]) func intactReplicaMayRestartAgain(hasELR: Bool) throws {
        var outage = try Outage(hasELR: hasELR)
        try outage.recover(1, end: 10)
        try outage.failOver()
        try outage.recover(1, end: 10)
        try outage.recover(3, end: 7)
        #expect(try outage.leader() == 1 && outage.uncleanElections == 0)
    }

    @Test func crashWhileOpeningCleanLogsProvesNothing() throws {
        var outage = try Outage()
        try outage.restart(2, cleanAt: outage.epoch(2), serves: false)
        #expect(try outage.leader() == -1)
        try outage.recover(2, end: 0)
        try outage.recover(3, end: 7)
        #expect(try outage.leader() == -1)
    }

    @Test func cleanShutdownNeedsNoComparison() throws {
        var outage = try Outage()
        try outage.restart(2, cleanAt: outage.epoch(2))
        #expect(try outage.cluster.partition("t").leader == 2)
    }

    @Test func cleanShutdownDoesNotCoverAMissingDirectory() throws {
        let outage = try Outage()
        var request = TestCluster.registration(2)
        request.features.append(.init(name: SupportedFeatures.logReports))
        request.logDirs = [TestCluster.directory(of: 9)]
        #expect(
            outage.cluster.controller.restartFlags(for: request, isClean: true).contains(.crashed))
    }

    @Test(arguments: [true, false]) func rolledBackReplicaProvesNothing(hasMarker: Bool) throws {
        var outage = try Outage()
        try outage.restart(1, cleanAt: hasMarker ? 0 : -1)
        try outage.send(outage.request(1, end: 5))
        try outage.recover(3, end: 7, committed: hasMarker ? 5 : 6)
        #expect(try outage.leader() == -1 && outage.waiting == [[2]])
    }

    @Test(arguments: [[SupportedFeatures.logReports], []])
    func previousIncarnationMustHaveSynced(features: [String]) throws {
        var outage = try Outage(features: features)
        for id: Int32 in [1, 3, 1] { try outage.recover(id, end: 7) }
        #expect(try outage.leader() == -1 && outage.waiting == [[2]])
        try outage.recover(2, end: 10)
        #expect(try outage.leader() == 2 && outage.uncleanElections == 1)
    }

    @Test func lastLeaderWaitsOnlyForStartingBrokers() throws {
        var outage = try Outage(minISR: 1, features: Outage.replicated)
        try outage.recover(1, end: 7)
        #expect(try outage.leader(starting: 2) == -1)
        #expect(try outage.leader() == 1 && outage.uncleanElections == 1)
    }

    @Test func laterEpochOfADeposedLeaderLoses() throws {
        var outage = try Outage()
        try outage.recover(2, end: 10)
        try outage.restart(3)
        try outage.send(
            outage.request(3, end: 12, epochs: [.init(0, start: 0), .init(1, start: 9)]))
        #expect(try outage.leader() == 2)
    }

    @Test func logThatRetentionEmptiedBeatsAnOlderOne() throws {
        var outage = try Outage(minISR: 1)
        try outage.recover(2, end: 5)
        try outage.restart(3)
        try outage.send(outage.request(3, end: 10, committed: 10, epochs: []))
        #expect(try outage.electUnclean() == 3)
    }

    /// Broker 3 has missed an unclean election, after which the offsets restarted below its own.
    @Test func staleEmptiedLogDoesNotBeatAnEligibleOne() throws {
        var outage = try Outage()
        for id: Int32 in [1, 2] { try outage.recover(id, end: 5, committed: 5) }
        try outage.restart(3)
        try outage.send(outage.request(3, end: 10, committed: 10, epochs: []))
        #expect(try outage.leader() == 1 && outage.uncleanElections == 0)
    }

    @Test func outdatedReportsAreIgnored() throws {
        var outage = try Outage()
        try outage.recover(2, end: 10)
        let stale = try outage.request(2, end: 10)
        try outage.restart(2)
        #expect(try outage.send(stale) == .staleBrokerEpoch)
        var earlier = try outage.request(2, end: 10)
        earlier.topics[0].partitions[0].leaderEpoch -= 1
        try outage.send(earlier)
        try outage.recover(3, end: 7)
        #expect(try outage.leader() == -1 && outage.waiting == [[1, 2]])
    }

    @Test func raisedMinimumProvesNothingAboutThePast() throws {
        var outage = try Outage(minISR: 1, fenced: [3, 2])
        try outage.setMinISR(2)
        try outage.cluster.apply(outage.cluster.controller.fenceBroker(1))
        for id: Int32 in [2, 3] { try outage.recover(id, end: 7) }
        #expect(try outage.leader() == -1 && outage.waiting == [[1]])
    }

    @Test func minimumMayFallDuringAnOutage() throws {
        var outage = try Outage()
        try outage.setMinISR(1)
        for id: Int32 in [2, 3] { try outage.recover(id, end: 7) }
        #expect(try outage.leader() == 2)
        // Broker 2 now commits alone.
        #expect(try outage.cluster.partition("t").eligibleLeaderReplicas.isEmpty)
    }

    @Test func addedReplicaProvesNothing() throws {
        var outage = try Outage()
        var request = AlterPartitionReassignmentsRequest()
        request.topics = [
            .init(name: "t", partitions: [.init(partitionIndex: 0, replicas: [4, 3])])
        ]
        try outage.cluster.apply(outage.cluster.controller.alterPartitionReassignments(request))
        try outage.send(outage.request(4, end: 0, []))
        try outage.recover(3, end: 7)
        #expect(try outage.leader() == -1 && outage.waiting == [[1, 2]])
        try outage.recover(2, end: 10)
        #expect(try outage.leader() == 2)
    }

    @Test(arguments: [true, false])
    func successorOfARemovedLeaderIsCleanIfItCaughtUp(hasCaughtUp: Bool) throws {
        var outage = try Outage(features: [], isUnclean: true, fenced: [3, 2])
        let move = AlterPartitionReassignmentsRequest(topics: [
            .init(name: "t", partitions: [.init(partitionIndex: 0, replicas: [4])])
        ])
        try outage.cluster.apply(outage.cluster.controller.alterPartitionReassignments(move))
        let topic = try #require(outage.cluster.image.topics["t"])
        let rules = ElectionRules(outage.cluster.controller, excluding: hasCaughtUp ? [] : [1])
        var change = rules.changes(in: topic)(try outage.cluster.partition("t"))
        change.isr = hasCaughtUp ? [1, 4] : []
        try outage.cluster.append([.partitionChangeRecord(try #require(change.record()))])
        #expect(try outage.cluster.partition("t").leader == 4)
        #expect(outage.cluster.delta.uncleanElections == (hasCaughtUp ? 0 : 1))
    }

    @Test(arguments: [true, false], [true, false])
    func uncleanElectionPicksTheMostComplete(byConfig: Bool, hasELR: Bool) throws {
        var outage = try Outage(minISR: 1, hasELR: hasELR, isUnclean: byConfig)
        try outage.recover(2, end: 7)
        try outage.restart(3)
        #expect(try (byConfig ? outage.leader(after: 0) : outage.electUnclean()) == -1)
        try outage.send(outage.request(3, end: 9))
        #expect(try (byConfig ? outage.leader() : outage.electUnclean()) == 3)
        #expect(try outage.cluster.partition("t").isRecovering)
    }

    @Test func shortLeaderDoesNotBeatApacheKafka() throws {
        var outage = try Outage()
        for id: Int32 in [2, 3] { try outage.restart(id, features: []) }
        try outage.recover(1, end: 3, isShort: true)
        #expect(try outage.leader() == -1 && outage.waiting == [[]])
        #expect(try outage.electUnclean() == 2)
    }

    @Test func downgradedBrokerLeavesTheELR() throws {
        var outage = try Outage()
        try outage.recover(2, end: 0, isShort: true)
        try outage.restart(2, features: [], cleanAt: outage.epoch(2))
        #expect(try outage.leader() == -1)
    }

    @Test func olderControllerFindsNoCrashedBrokerInTheELR() throws {
        var outage = try Outage()
        var record = RegisterControllerRecord()
        record.controllerID = 7
        try outage.cluster.append([.registerControllerRecord(record)])
        try outage.recover(2, end: 10)
        #expect(try outage.cluster.partition("t").eligibleLeaderReplicas == [1])
    }

    @Test func reportHasAtMostSixteenEpochs() throws {
        let epochs = (0..<20).map { LogReport.Epoch(Int32($0), start: Int64($0)) }
        var data = try Outage().request(1, end: 19, epochs: epochs).topics[0].partitions[0]
        #expect(LogReport(data)?.epochs == Array(epochs[3..<19]))
        data.newIsrWithEpochs.append(.init())
        #expect(LogReport(data) == nil)
    }
}
