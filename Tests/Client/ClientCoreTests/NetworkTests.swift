import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// Tests the connection, version and metadata handling that all clients share.
@Suite struct NetworkTests {
    private let long = String(repeating: "x", count: Int(Int16.max) + 1)

    /// Looks up a topic's partitions through a consumer and returns the result.
    private func partitions(of topic: String, _ driver: ConsumerDriver) throws -> Result<
        [Int32], ClientError
    > {
        let waiter = UInt64(driver.outputs.count)
        driver.core.findPartitions(of: topic, waiter: waiter, now: driver.now)
        var end: Result<[Int32], ClientError>?
        try driver.run {
            for case .partitions(waiter, let result) in driver.outputs { end = result }
            return end != nil
        }
        return try #require(end)
    }

    /// Such brokers reject an unknown ApiVersions version with a version 0 response.
    @Test func downgradesApiVersionsForBrokersBeforeKIP511() throws {
        let cluster = ScriptedCluster()
        cluster.isOld = true
        cluster.add("t", leaders: [0, 1])
        let driver = ConsumerDriver(cluster)
        #expect(try partitions(of: "t", driver) == .success([0, 1]))
        #expect(cluster.calls.prefix(2).map(\.version) == [3, 0])
        #expect(cluster.calls.prefix(2).map(\.key) == [.apiVersions, .apiVersions])
    }

    @Test func reportsBrokersWithoutMetadataSupport() throws {
        let cluster = ScriptedCluster()
        cluster.off(.metadata)
        let end = try partitions(of: "t", ConsumerDriver(cluster))
        guard case .failure(.unsupportedRequest(.metadata, _)) = end else {
            Issue.record("\(end)")
            return
        }
    }

    @Test func reportsLastFailureWhileReconnecting() throws {
        let cluster = ScriptedCluster()
        cluster.on(MetadataRequest.self) { _, _ in nil }
        let driver = ConsumerDriver(cluster) {
            $0.network.requestTimeout = .seconds(3)
            $0.apiTimeout = .seconds(11)
        }
        let end = try partitions(of: "t", driver)
        #expect(driver.core.network.nodes.values.contains { $0.isReady })
        guard case .failure(.timedOut(let what)) = end else {
            Issue.record("\(end)")
            return
        }
        #expect(what.hasPrefix("waiting for the metadata of topic t; bootstrap server"), "\(what)")
    }

    /// A broker that no longer belongs to the cluster returns `REBOOTSTRAP_REQUIRED` (KIP-1102).
    @Test(arguments: [true, false])
    func rebootstrapsWhenBrokerRequiresIt(rebootstraps: Bool) throws {
        let cluster = ScriptedCluster()
        cluster.add("t", leaders: [0])
        let driver = ConsumerDriver(cluster) { $0.network.rebootstraps = rebootstraps }
        #expect(try partitions(of: "t", driver) == .success([0]))
        #expect(driver.core.network.nodes.keys.sorted() == [0, 1].map { .broker(BrokerID($0)) })
        cluster.securityFailures[.metadata] = [.rebootstrapRequired]
        driver.core.network.refresh.request()
        try driver.run { cluster.hasRefused }
        let bootstrap = [NodeKey.bootstrap(0), .bootstrap(1)]
        let known = driver.core.network.nodes.keys.sorted()
        #expect(known == (rebootstraps ? bootstrap : [0, 1].map { .broker(BrokerID($0)) }))
        let asked = cluster.count(.metadata)
        try driver.run { cluster.count(.metadata) > asked }
        #expect(cluster.count(.metadata) == asked + 1)
    }

    /// Users can pass names of any length, but the protocol limits a string to 32 KiB.
    @Test func invalidTopicNameDoesNotAffectOtherTopics() throws {
        let cluster = ScriptedCluster()
        cluster.add("t", leaders: [0])
        let driver = ConsumerDriver(cluster)
        let end = try partitions(of: long, driver)
        #expect(end == .failure(.broker(.invalidTopicException, message: long)))
        #expect(driver.now.nanoseconds < 1_000_000_000)
        #expect(try partitions(of: "t", driver) == .success([0]))
        let limit = String(long.dropFirst())
        cluster.add(limit, leaders: [1])
        #expect(try partitions(of: limit, driver) == .success([0]))
    }

    @Test func reportsUnencodableClientID() throws {
        let cluster = ScriptedCluster()
        let driver = ConsumerDriver(cluster) { $0.network.clientID = long }
        let end = try partitions(of: "t", driver)
        guard case .failure(.invalidSetting("client.id", let value, _)) = end else {
            Issue.record("\(end)")
            return
        }
        #expect(value.count < 30 && cluster.calls.isEmpty)
    }

    /// The certificate may be renewed later, but pending calls fail immediately.
    @Test(arguments: [
        SecurityFailure.untrustedCertificate("expired"), .wrongHostName("b"), .tls("no version"),
    ])
    func reportsTLSFailure(failure: SecurityFailure) throws {
        let cluster = ScriptedCluster()
        cluster.add("t", leaders: [0])
        let driver = ConsumerDriver(cluster)
        driver.distrust = failure
        #expect(try partitions(of: "t", driver) == .failure(.security(failure)))
        #expect(driver.now.nanoseconds < 1_000_000_000 && cluster.calls.isEmpty)
        #expect(driver.core.takeStatistics(now: driver.now, timestamp: 0).securityFailures >= 2)
        driver.distrust = nil
        #expect(try partitions(of: "t", driver) == .success([0]))
    }

    /// A SASL listener drops requests just as a failing broker does.
    @Test(arguments: [KafkaError.unsupportedSaslMechanism, .illegalSaslState])
    func probesForSASLAfterDroppedRequests(response: KafkaError) throws {
        let cluster = ScriptedCluster()
        cluster.add("t", leaders: [0])
        cluster.on(SaslHandshakeRequest.self) { _, _ in
            SaslHandshakeResponse(errorCode: response.rawValue, mechanisms: ["PLAIN"])
        }
        let driver = ConsumerDriver(cluster)
        cluster.on(MetadataRequest.self) { [unowned cluster, unowned driver] _, call in
            guard cluster.count(.saslHandshake) == 0 else { return cluster.metadata }
            driver.drop(call.node)
            return nil
        }
        let end = try partitions(of: "t", driver)
        if response == .illegalSaslState {
            #expect(end == .success([0]) && cluster.count(.saslHandshake) == 1)
        } else {
            #expect("\(end)".contains("requires SASL") && cluster.count(.metadata) >= 3)
        }
    }

    /// Socket events may arrive after the client has discarded the connection.
    @Test func ignoresEventsOfClosedConnections() throws {
        let cluster = ScriptedCluster()
        cluster.add("t", leaders: [0])
        let driver = ConsumerDriver(cluster)
        #expect(try partitions(of: "t", driver) == .success([0]))
        let gone = ConnectionID(rawValue: 999)
        let events: [ConnectionEvent] = [
            .connected(gone), .closed(gone, reason: "late"), .received(gone, [1, 2, 3]),
            .securityFailed(gone, .tls("late")),
            .credentials(gone, .failure(.security(.noCredentials("late")))),
        ]
        for event in events { driver.core.handle(event, now: driver.now) }
        driver.core.advance(now: driver.now)
        #expect(driver.core.takeEffects().isEmpty && driver.core.takeError() == nil)
        #expect(driver.core.takeStatistics(now: driver.now, timestamp: 0).securityFailures == 0)
    }

    @Test func frameSizeIsSumOfItsPieces() throws {
        var writer = WireWriter()
        writer.write(Int16(1))
        try writer.write(.external(token: 1, count: 2), compact: false)
        writer.write(Int16(2))
        try writer.write(.external(token: 0, count: 3), compact: false)
        let frame = OutgoingFrame(
            fields: writer.toArray(), splices: writer.splices, payloads: [[8, 8, 8], [9, 9]])
        #expect(frame.bytes == [0, 1, 0, 0, 0, 2, 9, 9, 0, 2, 0, 0, 0, 3, 8, 8, 8])
        #expect(frame.byteCount == frame.bytes.count)
    }
}
