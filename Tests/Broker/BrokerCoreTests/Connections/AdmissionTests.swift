import BrokerMetrics
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests how a node handles malformed and unsupported requests.
@Suite struct AdmissionTests {
    private func versions(
        _ client: TestClient, version: Int16 = 5, name: String = "test",
        cluster: String? = nil, nodeID: Int32 = -1
    ) throws -> ApiVersionsResponse {
        try client.call(
            ApiVersionsRequest(
                clientSoftwareName: name, clientSoftwareVersion: "1.0", clusterID: cluster,
                nodeID: nodeID), version: version)
    }

    @Test func advertisesEveryServedAPI() throws {
        let client = try TestNode().connect()
        for version in APIKey.apiVersions.validVersions {
            let response = try versions(client, version: version)
            #expect(response.errorCode == 0)
            // No client metrics subscription exists, so the telemetry APIs are not advertised.
            let hidden = API.telemetry.count
            #expect(response.apiKeys.count == API.served(on: .broker).count - hidden)
            let produce = try #require(response.apiKeys.first { $0.apiKey == 0 })
            #expect(produce.minVersion == 0 && produce.maxVersion >= 13)
        }
    }

    @Test func controllerListenerServesControllerAPIs() throws {
        let client = try TestNode().connect(listener: "CONTROLLER", serves: .controller)
        let served = try versions(client).apiKeys.compactMap { APIKey(rawValue: $0.apiKey) }
        #expect(served == API.served(on: .controller).map(\.key))
        #expect(served.contains(.createTopics) && !served.contains(.produce))
        _ = try client.send(MetadataRequest(), version: 12)
        #expect(client.closeReason?.contains("API key 3 is not supported") == true)
    }

    @Test(arguments: [99, -1, Int16.min, .max])
    func newerApiVersionsGetsSupportedVersions(version: Int16) throws {
        let node = try TestNode()
        let client = node.connect()
        let header = RequestHeader(
            requestAPIKey: 18, requestAPIVersion: version, correlationID: 7, clientID: "new")
        client.send(raw: try header.encoded(version: 1) + [1, 2, 3])
        let response = try #require(
            try client.receive(ApiVersionsResponse.self, version: 0, correlation: 7))
        #expect(response.message.errorCode == KafkaError.unsupportedVersion.rawValue)
        let only = try #require(response.message.apiKeys.first)
        #expect(only.apiKey == 18 && only.maxVersion == APIKey.apiVersions.validVersions.upperBound)
        #expect(response.message.apiKeys.count == 1)
        #expect(client.closeReason == nil)
        node.loops[0].sent(now: node.clock.now.monotonicNs)
        let counted = node.loops[0].meter.metrics[RequestKind(apiKey: 18)]
        #expect(counted?.countsByVersion == [1])
    }

    /// KIP-1242.
    @Test func misroutedClientMustRebootstrap() throws {
        let node = try TestNode()
        let client = node.connect()
        let here = node.clusterID
        #expect(try versions(client, cluster: here, nodeID: 1).errorCode == 0)
        let elsewhere = KafkaError.rebootstrapRequired.rawValue
        #expect(try versions(client, cluster: "other", nodeID: 1).errorCode == elsewhere)
        #expect(try versions(client, cluster: here, nodeID: 2).errorCode == elsewhere)
        let invalid = KafkaError.invalidRequest.rawValue
        #expect(try versions(client, cluster: here).errorCode == invalid)
        #expect(try versions(client, nodeID: 1).errorCode == invalid)
        #expect(try versions(client, version: 3, name: "-bad").errorCode == invalid)
        #expect(try versions(client, version: 3, name: "").errorCode == invalid)
    }

    /// Only the offending connection is closed.
    @Test(
        arguments: [
            [], [0], [0, 18, 0], [0, 18, 0, 4, 0, 0],
            // An unknown API key, an API that is not served, and versions outside the supported
            // range.
            [0x7F, 0xFF, 0, 0, 0, 0, 0, 1, 0xFF, 0xFF], [0, 52, 0, 0, 0, 0, 0, 1, 0xFF, 0xFF],
            [0, 0, 0, 2, 0, 0, 0, 1, 0xFF, 0xFF], [0, 3, 0, 99, 0, 0, 0, 1, 0xFF, 0xFF],
            [0, 3, 0xFF, 0xFF, 0, 0, 0, 1, 0xFF, 0xFF],
            // A truncated body, and an array of 2^31 - 1 topics.
            [0, 3, 0, 1, 0, 0, 0, 1, 0xFF, 0xFF, 0, 0],
            [0, 3, 0, 1, 0, 0, 0, 1, 0xFF, 0xFF, 0x7F, 0xFF, 0xFF, 0xFF],
        ] as [[UInt8]])
    func garbageClosesItsConnection(frame: [UInt8]) throws {
        let node = try TestNode()
        let bad = node.connect()
        let good = node.connect()
        bad.send(raw: frame)
        #expect(bad.closeReason?.contains("malformed") == true)
        #expect(good.closeReason == nil)
        #expect(try good.call(MetadataRequest()).brokers.count == 1)
    }

    /// A flexible version can encode a longer group id than an offset commit record can hold.
    @Test(arguments: [Int(Int16.max), Int(Int16.max) + 1])
    func rejectsOverlongNames(_ length: Int) throws {
        let node = try GroupNodeTests.node()
        let client = node.connect()
        let count = UInt32(length + 1)
        let varint = [
            UInt8(count & 0x7F | 0x80), UInt8(count >> 7 & 0x7F | 0x80), UInt8(count >> 14),
        ]
        let header: [UInt8] = [0, 8, 0, 9, 0, 0, 0, 1, 0, 1, 0x61, 0]
        // Commits offset 5 for `words`-0 without group membership.
        let rest: [UInt8] =
            [0xFF, 0xFF, 0xFF, 0xFF, 1, 0, 2, 6] + Array("words".utf8)
            + [2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 5, 0xFF, 0xFF, 0xFF, 0xFF, 0, 0, 0, 0]
        client.send(raw: header + varint + Array(repeating: 0x67, count: length) + rest)
        if length <= Int(Int16.max) {
            let response = try #require(
                try client.receive(OffsetCommitResponse.self, version: 9, correlation: 1))
            #expect(response.message.topics[0].partitions.map(\.errorCode) == [0])
        } else {
            #expect(client.closeReason?.contains("malformed") == true)
        }
        #expect(try node.connect().call(ListGroupsRequest()).errorCode == 0)
    }

    @Test func requestsAfterGarbageAreNotRead() throws {
        let node = try TestNode()
        let client = node.connect()
        client.send(raw: [1, 2, 3])
        try client.send(MetadataRequest(), version: 12)
        #expect(try client.receive(MetadataResponse.self, version: 12) == nil)
    }

    @Test func inFlightLimitPausesConnection() throws {
        var limits = LoopLimits()
        limits.outstandingPerConnection = 3
        let node = try TestNode(limits: limits)
        let client = node.connect()
        try client.createTopic("words")
        let waiting = TestClient.fetchRequest("words", maxWaitMs: 1000)
        for _ in 0..<2 { try client.send(waiting, version: 12) }
        #expect(node.paused.isEmpty)
        try client.send(waiting, version: 12)
        #expect(node.paused == [client.id])
        node.advance(ms: 1000)
        #expect(node.paused.isEmpty)
    }

    @Test func idleConnectionsAreClosed() throws {
        let node = try TestNode()
        let idle = node.connect()
        let busy = node.connect()
        let waiting = node.connect()
        try busy.createTopic("words")
        node.advance(ms: 300_000)
        _ = try busy.call(MetadataRequest())
        try waiting.send(TestClient.fetchRequest("words", maxWaitMs: 400_000), version: 12)
        node.advance(ms: 299_999)
        #expect(idle.closeReason == nil)
        node.advance(ms: 1)
        #expect(idle.closeReason?.contains("connections.max.idle.ms") == true)
        #expect(busy.closeReason == nil && waiting.closeReason == nil)
        node.advance(ms: 300_000)
        #expect(busy.closeReason != nil)
        // A connection that waits for a response is not idle.
        #expect(waiting.closeReason == nil)
        #expect(try waiting.receive(FetchResponse.self, version: 12) != nil)
        // A new connection schedules the idle check again.
        let late = node.connect()
        node.advance(ms: 600_000)
        #expect(late.closeReason != nil && waiting.closeReason != nil)
        var limits = LoopLimits()
        limits.idleNs = nil
        let untimed = try TestNode(limits: limits).connect()
        untimed.node.advance(ms: 1 << 40)
        #expect(untimed.closeReason == nil)
    }

    @Test func disconnectDropsDelayedRequests() throws {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("words")
        try client.send(TestClient.fetchRequest("words", maxWaitMs: 1000), version: 12)
        client.disconnect()
        #expect(node.loops[0].delayed.isEmpty)
        try node.connect().produce(["a"], to: "words")
        node.advance(ms: 2000)
    }
}
