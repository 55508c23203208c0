import BrokerMetrics
import KafkaProtocol
import KafkaRecords
import KafkaWire
import Testing

@testable import BrokerCore

/// GetTelemetrySubscriptions and PushTelemetry (KIP-714).
@Suite struct TelemetryAPITests {
    /// Returns a node that subscribes to the metrics of clients named `test`, every ten seconds.
    private func node(maxBytes: Int? = nil) throws -> TestNode {
        let node = try TestNode {
            if let maxBytes { $0.staticConfigs["telemetry.max.bytes"] = "\(maxBytes)" }
        }
        try subscribe(
            node, "own",
            [
                "metrics": "kafka.a,kafka.b", "interval.ms": "10000",
                "match": "client_id=te.*",
            ])
        return node
    }

    private func subscribe(_ node: TestNode, _ name: String, _ configs: [String: String]) throws {
        let response = try node.connect().call(
            IncrementalAlterConfigsRequest(resources: [
                .init(
                    resourceType: 16, resourceName: name,
                    configs: configs.sorted { $0.key < $1.key }.map {
                        .init(name: $0.key, configOperation: 0, value: $0.value)
                    })
            ]))
        #expect(response.responses.map(\.errorCode) == [0])
    }

    private func push(
        _ subscription: GetTelemetrySubscriptionsResponse, _ metrics: [UInt8] = [],
        compression: Int8 = 0, isLast: Bool = false
    ) -> PushTelemetryRequest {
        PushTelemetryRequest(
            clientInstanceID: subscription.clientInstanceID,
            subscriptionID: subscription.subscriptionID, terminating: isLast,
            compressionType: compression, metrics: metrics)
    }

    @Test func clientGetsItsSubscription() throws {
        let node = try node()
        let response = try node.connect().call(GetTelemetrySubscriptionsRequest())
        #expect(response.errorCode == 0 && response.clientInstanceID != .zero)
        #expect(response.requestedMetrics == ["kafka.a", "kafka.b"])
        #expect(response.pushIntervalMs == 10_000 && response.telemetryMaxBytes == 1_048_576)
        #expect(response.acceptedCompressionTypes == [4, 3, 1, 2])
        // A client that does not match gets no requested metrics and a five-minute interval.
        try subscribe(node, "own", ["match": "client_id=other"])
        let none = try node.connect().call(GetTelemetrySubscriptionsRequest())
        #expect(none.requestedMetrics == [] && none.pushIntervalMs == 300_000)
    }

    /// The APIs are advertised only when a subscription exists.
    @Test func hidesAPIsWithoutSubscription() throws {
        func offered(_ node: TestNode) throws -> Bool {
            try node.connect().call(ApiVersionsRequest(), version: 2).apiKeys
                .contains { $0.apiKey == APIKey.pushTelemetry.rawValue }
        }
        let idlest = try TestNode()
        #expect(try !offered(idlest))
        try subscribe(idlest, "own", ["metrics": "*"])
        #expect(try offered(idlest))
    }

    @Test func mergesMatchingSubscriptions() throws {
        let node = try node()
        try subscribe(node, "all", ["metrics": "*", "interval.ms": "60000"])
        let response = try node.connect().call(GetTelemetrySubscriptionsRequest())
        #expect(response.requestedMetrics == ["*"] && response.pushIntervalMs == 10_000)
    }

    @Test func enforcesPushInterval() throws {
        let node = try node()
        let client = node.connect()
        let subscription = try client.call(GetTelemetrySubscriptionsRequest())
        let again = GetTelemetrySubscriptionsRequest(
            clientInstanceID: subscription.clientInstanceID)
        #expect(try client.call(again).errorCode == KafkaError.throttlingQuotaExceeded.rawValue)
        #expect(try client.call(push(subscription)).errorCode == 0)
        let early = try client.call(push(subscription))
        #expect(early.errorCode == KafkaError.throttlingQuotaExceeded.rawValue)
        node.advance(ms: 10_000)
        #expect(try client.call(push(subscription)).errorCode == 0)
        // The terminating push is accepted, and any later push is rejected.
        #expect(try client.call(push(subscription, isLast: true)).errorCode == 0)
        node.advance(ms: 10_000)
        let late = try client.call(push(subscription))
        #expect(late.errorCode == KafkaError.invalidRequest.rawValue)
    }

    /// A client can fetch a changed subscription immediately.
    @Test func detectsSubscriptionChanges() throws {
        let node = try node()
        let client = node.connect()
        let old = try client.call(GetTelemetrySubscriptionsRequest())
        try subscribe(node, "own", ["metrics": "kafka.c"])
        let rejected = try client.call(push(old))
        #expect(rejected.errorCode == KafkaError.unknownSubscriptionID.rawValue)
        let new = try client.call(
            GetTelemetrySubscriptionsRequest(clientInstanceID: old.clientInstanceID))
        #expect(new.errorCode == 0 && new.requestedMetrics == ["kafka.c"])
        #expect(try client.call(push(new)).errorCode == 0)
    }

    /// Covers the limit and one byte more, both as sent and after decompression.
    @Test(arguments: [(1000, KafkaError.none), (1001, .telemetryTooLarge)])
    func rejectsOversizedPush(size: Int, expected: KafkaError) throws {
        let client = try node(maxBytes: 1000).connect()
        let subscription = try client.call(GetTelemetrySubscriptionsRequest())
        let response = try client.call(push(subscription, padding(size)))
        #expect(response.errorCode == expected.rawValue)
    }

    @Test(arguments: [
        (1000, KafkaError.none), (1001, .invalidRecord), (100_000_000, .invalidRecord),
    ])
    func limitsDecompressedSize(size: Int, expected: KafkaError) throws {
        let client = try node(maxBytes: 1000).connect()
        let subscription = try client.call(GetTelemetrySubscriptionsRequest())
        let packed = try Compression.compress(padding(size).span.bytes, as: .zstd)
        let sent = size > 1_000_000 ? Array(packed.prefix(1000)) : packed
        let response = try client.call(push(subscription, sent, compression: 4))
        #expect(response.errorCode == expected.rawValue)
    }

    /// Returns a protobuf message of `size` bytes that has one unknown field.
    private func padding(_ size: Int) -> [UInt8] {
        var message = ProtobufWriter()
        let head = size - 3 < 128 ? 2 : 3
        message.string(9, String(repeating: "x", count: size - head))
        precondition(message.bytes.count == size || size > 16_000)
        return message.bytes
    }

    @Test func rejectsMalformedMetrics() throws {
        let client = try node().connect()
        let subscription = try client.call(GetTelemetrySubscriptionsRequest())
        let response = try client.call(push(subscription, [10, 200, 1]))
        #expect(response.errorCode == KafkaError.invalidRecord.rawValue)
        let stranger = try client.call(PushTelemetryRequest(metrics: [1]))
        #expect(stranger.errorCode == KafkaError.invalidRequest.rawValue)
    }
}
