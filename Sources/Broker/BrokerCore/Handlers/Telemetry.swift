import BrokerMetrics
import KafkaConfig
import KafkaProtocol
import KafkaRecords
import KafkaWire

extension API {
    static let getTelemetrySubscriptions = API(
        GetTelemetrySubscriptionsRequest.self, needs: .open
    ) { TelemetryHandler(loop: $0).telemetrySubscription($1, $2) }
    static let pushTelemetry = API(PushTelemetryRequest.self, needs: .open) {
        TelemetryHandler(loop: $0).pushTelemetry($1, $2)
    }
}

/// GetTelemetrySubscriptions (71) and PushTelemetry (72): clients push their own metrics to the
/// cluster (KIP-714), and the node exposes them with its metrics.
private struct TelemetryHandler {
    unowned let loop: BrokerLoop

    func telemetrySubscription(
        _ request: GetTelemetrySubscriptionsRequest, _ context: RequestContext
    ) {
        let id =
            request.clientInstanceID == .zero
            ? KafkaUUID.random(using: &loop.random) : request.clientInstanceID
        let subscription = self.subscription(of: id, context)
        let error = loop.telemetry.subscribe(id, to: subscription, now: context.now.monotonicMs)
        guard error == .none else {
            return loop.respond(
                GetTelemetrySubscriptionsResponse(errorCode: error.rawValue), to: context)
        }
        loop.respond(
            GetTelemetrySubscriptionsResponse(
                clientInstanceID: id, subscriptionID: subscription.id(for: id),
                acceptedCompressionTypes: CompressionIDs.preferred,
                pushIntervalMs: subscription.intervalMs,
                telemetryMaxBytes: Int32(clamping: telemetryMaxBytes),
                // Use cumulative values, so that a lost push loses no counts.
                deltaTemporality: false, requestedMetrics: subscription.metrics), to: context)
    }

    func pushTelemetry(_ request: PushTelemetryRequest, _ context: RequestContext) {
        let id = request.clientInstanceID
        let subscription = self.subscription(of: id, context)
        let limit = telemetryMaxBytes
        let error = loop.telemetry.push(
            request, subscription, maxBytes: limit, now: context.now.monotonicMs)
        guard error == .none, !request.metrics.isEmpty || request.terminating else {
            return loop.respond(PushTelemetryResponse(errorCode: error.rawValue), to: context)
        }
        let labels = [
            ("client_id", context.clientID ?? ""), ("client_source_address", context.clientAddress),
        ]
        loop.inBackground(context) { effects in
            do {
                effects.clientMetrics = ClientPush(
                    client: id.description,
                    metrics: try request.read(limit: limit, labels: labels),
                    keptMs: 3 * Int64(subscription.intervalMs))
            } catch {
                return PushTelemetryResponse(errorCode: KafkaError.invalidRecord.rawValue)
            }
            return PushTelemetryResponse()
        }
    }

    /// Returns the client's current subscription.
    private func subscription(
        of id: KafkaUUID, _ context: RequestContext
    ) -> TelemetrySubscription {
        let software = loop.connections[context.connection]?.software
        let client = TelemetryClientTraits(
            instanceID: id, clientID: context.clientID ?? "", softwareName: software?.name ?? "",
            softwareVersion: software?.version ?? "", address: context.clientAddress)
        return loop.telemetry.subscription(for: client, in: loop.view)
    }

    /// `telemetry.max.bytes`: the maximum size of a push, both as received and after decompression.
    private var telemetryMaxBytes: Int {
        Int(clamping: loop.view.controller.brokerConfigs.number(.telemetryMaxBytes))
    }
}

/// The compression types accepted for pushes.
enum CompressionIDs {
    /// The types advertised to clients, in order of preference.
    static let preferred: [Int8] = [
        CompressionType.zstd, .lz4, .gzip, .snappy,
    ].map(\.rawValue)

    static func isKnown(_ id: Int8) -> Bool { CompressionType(rawValue: id) != nil }
}

/// Metrics that a client pushed, to be handed to the metrics store.
public struct ClientPush: Sendable {
    /// The client's instance id.
    public var client: String
    public var metrics: ClientMetrics
    /// How long the metrics remain valid, in ms.
    public var keptMs: Int64
}

extension PushTelemetryRequest {
    /// Decompresses the metrics to at most `limit` bytes and parses them.
    fileprivate func read(
        limit: Int, labels: [(name: String, value: String)]
    ) throws -> ClientMetrics {
        // Bytes have no padding.
        let bytes = try unsafe Compression.decompress(
            metrics.span.bytes, from: CompressionType(rawValue: compressionType) ?? .none,
            limit: limit)
        return try ClientMetrics(bytes, labels: labels)
    }
}
