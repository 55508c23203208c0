import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// Tests that a consumer's `readErrors` last exactly as long as their causes.
@Suite struct ReadErrorTests {
    private let cluster = ScriptedCluster()
    private let id = TopicPartition(topic: "t", partition: 0)

    init() {
        cluster.serveConsumers()
        cluster.add("t", leaders: [0])
    }

    private func assigned() throws -> ConsumerDriver {
        let driver = ConsumerDriver(cluster)
        try driver.core.assign([id], now: driver.now)
        return driver
    }

    /// Checks that every step from the first error on has `error`, for longer than a retry takes.
    private func expectLasting(_ error: KafkaError, _ driver: ConsumerDriver) throws {
        try driver.run { !driver.core.readErrors.isEmpty }
        var seen: Set<KafkaError?> = []
        try driver.run(for: .seconds(4)) {
            _ = driver.core.takeError()
            seen.insert(driver.core.readErrors.first { $0.kafkaError == error }?.kafkaError)
            return false
        }
        #expect(seen == [error])
    }

    private func expectRecovery(_ driver: ConsumerDriver) throws {
        try driver.run { driver.core.readErrors.isEmpty }
        #expect(driver.core.readErrors == [])
    }

    @Test(arguments: [KafkaError.topicAuthorizationFailed, .corruptMessage])
    func aFetchErrorLastsUntilAFetchSucceeds(error: KafkaError) throws {
        cluster.read { part, _ in .init(partitionIndex: part.partition, errorCode: error.code) }
        let driver = try assigned()
        try expectLasting(error, driver)
        // An incremental response omits an idle partition.
        cluster.on(FetchRequest.self) { _, _ in FetchResponse() }
        try expectRecovery(driver)
    }

    @Test func aDeniedDescribeLastsUntilTheMetadataArrives() throws {
        cluster.topics = [.init(errorCode: KafkaError.topicAuthorizationFailed.code, name: "t")]
        let driver = try assigned()
        try expectLasting(.topicAuthorizationFailed, driver)
        cluster.add("t", leaders: [0])
        try expectRecovery(driver)
    }

    @Test func aDeniedGroupLastsUntilTheMemberJoins() throws {
        cluster.securityFailures[.joinGroup] = Array(repeating: .groupAuthorizationFailed, count: 8)
        let driver = ConsumerDriver(cluster) { $0.group = GroupSettings(id: "g") }
        try driver.core.subscribe(.topics(["t"]), now: driver.now)
        try driver.run { cluster.count(.joinGroup) == 2 }
        try expectLasting(.groupAuthorizationFailed, driver)
        try expectRecovery(driver)
        #expect(cluster.hasRefused)
    }

    @Test func aSecurityFailureLastsUntilAConnectionSucceeds() throws {
        let driver = try assigned()
        let failure = SecurityFailure.noCredentials("the token has expired")
        driver.distrust = failure
        try driver.run { driver.core.readErrors == [.security(failure)] }
        #expect(driver.core.readErrors == [.security(failure)])
        driver.distrust = nil
        try expectRecovery(driver)
    }

    @Test func aRetriableErrorIsReportedOnlyOnceItHasLasted() {
        var filter = ReadErrorFilter<ContinuousClock.Instant>()
        let start = ContinuousClock.now
        let outage = ClientError.disconnected("away")
        let denial = ClientError.broker(.topicAuthorizationFailed, message: nil)
        let found = [
            (0, [outage]), (9_999, [outage]), (10_000, [outage]), (11_000, []), (12_000, [outage]),
            (12_001, [outage, denial]),
        ].map { filter.error(among: $1, now: start + .milliseconds($0 as Int)) }
        #expect(found == [nil, nil, outage, nil, nil, denial])
    }
}
