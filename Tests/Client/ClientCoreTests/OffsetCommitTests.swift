import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// Tests committing and fetching offsets, with manual assignment and with group membership.
@Suite struct OffsetCommitTests {
    private let cluster = ScriptedCluster()
    private let id = TopicPartition(topic: "t", partition: 0)

    init() {
        cluster.serveConsumers()
        cluster.add("t", leaders: [0])
    }

    private func driver(
        _ configure: (inout ConsumerSettings) -> Void = { _ in }
    ) throws -> ConsumerDriver {
        let driver = ConsumerDriver(cluster) {
            $0.group = GroupSettings(id: "g")
            $0.group?.commitsAutomatically = false
            $0.apiTimeout = .seconds(5)
            configure(&$0)
        }
        return driver
    }

    /// Returns a group member that owns the partition and has a position in it.
    private func member() throws -> ConsumerDriver {
        let driver = try driver()
        try driver.core.subscribe(.topics(["t"]), now: driver.now)
        try driver.run { try driver.core.assignment == [id] && driver.core.position(id) != nil }
        try #require(driver.core.assignment == [id])
        return driver
    }

    private func commit(_ driver: ConsumerDriver, metadata: String = "") throws -> ClientError? {
        try driver.core.commit(
            [id: CommittedOffset(Offset(5), metadata: metadata)], waiter: 1, now: driver.now)
        try driver.run { driver.committed(1) != nil }
        return try #require(driver.committed(1))
    }

    // MARK: Commits

    @Test func autoCommitsManuallyAssignedPartitionsPeriodically() throws {
        let driver = try driver {
            $0.group?.commitsAutomatically = true
            $0.group?.commitInterval = .seconds(1)
        }
        try driver.core.assign([id], now: driver.now)
        try driver.run { driver.core.positions[id] != nil }
        try driver.core.seek(id, to: Offset(5))
        func committed() -> [Offset?] {
            driver.outputs.compactMap { output -> Offset?? in
                guard case .hasCommitted(let offsets) = output else { return nil }
                return .some(offsets[id]?.offset)
            }
        }
        try driver.run { !committed().isEmpty }
        #expect(committed() == [Offset(5)])
    }

    @Test(arguments: [false, true], [false, true])
    func autoCommitsOnceOnClose(isSubscribed: Bool, isEnabled: Bool) throws {
        let driver = try driver {
            $0.group?.commitsAutomatically = isEnabled
            $0.group?.commitInterval = .seconds(600)
        }
        if isSubscribed {
            try driver.core.subscribe(.topics(["t"]), now: driver.now)
        } else {
            try driver.core.assign([id], now: driver.now)
        }
        try driver.run { driver.core.positions[id] != nil }
        try driver.core.seek(id, to: Offset(5))
        driver.core.leave(now: driver.now)
        try driver.run { driver.outputs.contains { if case .left = $0 { true } else { false } } }
        var committed: [Offset?] = []
        for case .hasCommitted(let offsets) in driver.outputs {
            committed.append(offsets[id]?.offset)
        }
        #expect(committed == (isEnabled ? [Offset(5)] : []))
        #expect(driver.core.hasLeft)
    }

    @Test(arguments: [
        KafkaError.coordinatorLoadInProgress, .coordinatorNotAvailable, .notCoordinator,
        .requestTimedOut, .unknownTopicOrPartition, .staleMemberEpoch,
    ])
    func retriesCommitAfterRetriableError(error: KafkaError) throws {
        cluster.securityFailures[.offsetCommit] = [error, error]
        let driver = try driver()
        #expect(try commit(driver) == nil)
        #expect(cluster.count(.offsetCommit) == 3)
        #expect(driver.now.nanoseconds >= 200_000_000, "each retry follows a backoff")
    }

    @Test(arguments: [
        KafkaError.offsetMetadataTooLarge, .invalidCommitOffsetSize, .groupAuthorizationFailed,
        .topicAuthorizationFailed, .unknownMemberID, .illegalGeneration,
    ])
    func commitFailsOnNonRetriableError(error: KafkaError) throws {
        cluster.securityFailures[.offsetCommit] = [error]
        let driver = try driver()
        #expect(try commit(driver)?.kafkaError == error)
        #expect(cluster.count(.offsetCommit) == 1)
        #expect(driver.core.takeError() == nil, "who committed is told, and nobody else")
        cluster.securityFailures = [:]
        try driver.core.commit([id: CommittedOffset(Offset(6))], waiter: 2, now: driver.now)
        try driver.run { driver.committed(2) != nil }
        #expect(driver.committed(2) == .some(nil))
    }

    /// The member's id or generation is stale, so it rejoins.
    @Test(arguments: [KafkaError.illegalGeneration, .unknownMemberID, .rebalanceInProgress])
    func rejoinsAfterRejectedCommit(error: KafkaError) throws {
        let driver = try member()
        let joined = cluster.count(.joinGroup)
        cluster.securityFailures[.offsetCommit] = [error]
        #expect(try commit(driver)?.kafkaError == error)
        try driver.run {
            driver.isStable && cluster.count(.joinGroup) > joined
        }
        #expect(cluster.count(.joinGroup) == joined + 1 && driver.core.assignment == [id])
    }

    @Test func callsAfterShutDownFail() throws {
        let driver = try driver()
        driver.core.shutDown(now: driver.now)
        #expect(throws: ClientError.closed) {
            try driver.core.commit([id: CommittedOffset(Offset(5))], waiter: 1, now: driver.now)
        }
        #expect(throws: ClientError.closed) {
            try driver.core.fetchCommitted([id], waiter: 2, now: driver.now)
        }
        driver.core.lookUp([id: -1], waiter: 3, now: driver.now)
        driver.core.findPartitions(of: "t", waiter: 4, now: driver.now)
        var failed: [UInt64] = []
        for output in driver.core.takeOutputs() {
            if case .offsets(let waiter, .failure(.closed)) = output { failed.append(waiter) }
            if case .partitions(let waiter, .failure(.closed)) = output { failed.append(waiter) }
        }
        #expect(failed == [3, 4])
    }

    @Test func fencedCommitEndsMembership() throws {
        let driver = try member()
        cluster.securityFailures[.offsetCommit] = [.fencedInstanceID]
        #expect(try commit(driver)?.kafkaError == .fencedInstanceID)
        #expect(driver.core.takeError() == .fenced("group.instance.id is used by another member"))
        #expect(driver.hasFailed && driver.core.assignment == [])
    }

    @Test func emptyCommitSucceedsImmediately() throws {
        let driver = try driver()
        try driver.core.commit([:], waiter: 1, now: driver.now)
        try driver.run { driver.committed(1) != nil }
        #expect(driver.committed(1) == .some(nil) && cluster.count(.offsetCommit) == 0)
    }

    /// The protocol limits offset metadata to 32 KiB.
    @Test func reportsUnencodableCommitMetadata() throws {
        let driver = try driver()
        let metadata = String(repeating: "x", count: Int(Int16.max) + 1)
        guard case .invalidRecord(let reason)? = try commit(driver, metadata: metadata) else {
            Issue.record("unexpected outcome")
            return
        }
        #expect(reason.hasPrefix("OffsetCommit v9"))
    }

    @Test func reportsUnsupportedRequestToCaller() throws {
        cluster.off(.offsetCommit)
        let driver = try driver()
        #expect(
            try commit(driver) == .unsupportedRequest(.offsetCommit, broker: "broker 0"))
        cluster.off(.offsetFetch)
        driver.drop(0)
        try driver.core.fetchCommitted([id], waiter: 2, now: driver.now)
        try driver.run { driver.fetched(2) != nil }
        #expect(
            driver.fetched(2)
                == .failure(.unsupportedRequest(.offsetFetch, broker: "broker 0")))
    }

    // MARK: Offset fetches

    @Test(arguments: [
        KafkaError.coordinatorLoadInProgress, .notCoordinator, .unstableOffsetCommit,
        .unknownMemberID, .staleMemberEpoch,
    ])
    func retriesOffsetFetchAfterRetriableError(error: KafkaError) throws {
        cluster.securityFailures[.offsetFetch] = [error, error]
        let driver = try driver()
        try driver.core.fetchCommitted([id], waiter: 1, now: driver.now)
        try driver.run { driver.fetched(1) != nil }
        #expect(driver.fetched(1) == .success([:]))
        #expect(driver.now.nanoseconds >= 200_000_000, "each retry follows a backoff")
    }

    @Test func offsetFetchFailsOnNonRetriableError() throws {
        cluster.securityFailures[.offsetFetch] = [.groupAuthorizationFailed]
        let driver = try driver()
        try driver.core.fetchCommitted([id], waiter: 1, now: driver.now)
        try driver.run { driver.fetched(1) != nil }
        #expect(throws: ClientError.self) { try driver.fetched(1)?.get() }
        #expect(driver.core.takeError() == nil)
    }

    /// An unauthorized client gets the error, and retries FindCoordinator only once a second.
    @Test func groupAuthorizationFailureFailsPendingCalls() throws {
        cluster.securityFailures[.findCoordinator] = Array(
            repeating: .groupAuthorizationFailed, count: 999)
        let driver = try driver()
        try driver.core.assign([id], now: driver.now)
        try driver.core.commit([id: CommittedOffset(Offset(5))], waiter: 1, now: driver.now)
        try driver.core.fetchCommitted([id], waiter: 2, now: driver.now)
        #expect(try driver.error().kafkaError == .groupAuthorizationFailed)
        try driver.run(for: .seconds(3)) { false }
        #expect(driver.committed(1)??.kafkaError == .groupAuthorizationFailed)
        guard case .failure(let error)? = driver.fetched(2) else {
            Issue.record("the call did not complete")
            return
        }
        #expect(error.kafkaError == .groupAuthorizationFailed)
        #expect((2...5).contains(cluster.count(.findCoordinator)))
    }

    /// A group member loses its partitions, but a manual assignment is kept.
    @Test func manualAssignmentSurvivesGroupFailure() throws {
        cluster.securityFailures[.offsetFetch] = [.groupAuthorizationFailed]
        let other = TopicPartition(topic: "t", partition: 1)
        cluster.add("t", leaders: [0, 0])
        let driver = try driver()
        try driver.core.assign([id, other], now: driver.now)
        try driver.core.seek(other, to: Offset(3))
        #expect(try driver.error().kafkaError == .groupAuthorizationFailed)
        #expect(driver.core.assignment == [id, other])
        try driver.run { cluster.count(.fetch) > 0 }
        #expect(try driver.core.position(other) == Offset(3))
        #expect(try driver.core.position(id) == nil, "the committed offset was expected to apply")
        try driver.core.seek(id, to: Offset(9))
        #expect(try driver.core.position(id) == Offset(9))
        #expect(try commit(driver) == nil)
    }

    @Test func callsTimeOutWithoutCoordinator() throws {
        cluster.securityFailures[.findCoordinator] = Array(
            repeating: .coordinatorNotAvailable, count: 999)
        let driver = try driver()
        let began = driver.now
        try driver.core.commit([id: CommittedOffset(Offset(5))], waiter: 1, now: driver.now)
        try driver.core.fetchCommitted([id], waiter: 2, now: driver.now)
        try driver.run { driver.committed(1) != nil && driver.fetched(2) != nil }
        #expect((driver.committed(1) ?? nil) == .timedOut("committing offsets"))
        #expect(driver.fetched(2) == .failure(.timedOut("fetching committed offsets")))
        #expect(driver.now - began >= .seconds(5) && driver.now - began < .seconds(6))
        #expect(cluster.count(.findCoordinator) < 20)
    }

    /// A seek during the lookup of the committed offset takes precedence.
    @Test func committedOffsetDoesNotOverrideSeek() throws {
        let driver = try driver()
        try driver.core.assign([id], now: driver.now)
        cluster.on(OffsetFetchRequest.self) { [unowned driver, id = self.id] request, _ in
            try driver.core.seek(id, to: Offset(9))
            return OffsetFetchResponse(groups: [
                .init(
                    groupID: "g",
                    topics: [
                        .init(
                            name: "t", partitions: [.init(partitionIndex: 0, committedOffset: 3)])
                    ])
            ])
        }
        try driver.run { cluster.count(.fetch) > 0 }
        #expect(try driver.core.position(id) == Offset(9))
    }
}
