import BrokerMetrics
import KafkaProtocol
import KafkaRecords
import KafkaWire

extension API {
    static let getTelemetrySubscriptions = API(
        GetTelemetrySubscriptionsRequest.self, needs: .open
    ) { $0.telemetrySubscription($1, $2) }
    static let pushTelemetry = API(PushTelemetryRequest.self, needs: .open) {
        $0.pushTelemetry($1, $2)
    }
}

/// GetTelemetrySubscriptions (71) and PushTelemetry (72): clients push their own metrics to the
/// cluster (KIP-714), and the node exposes them with its metrics.
extension BrokerLoop {
    func telemetrySubscription(
        _ request: GetTelemetrySubscriptionsRequest, _ context: RequestContext
    ) {
        let id =
            request.clientInstanceID == .zero
            ? KafkaUUID.random(using: &random) : request.clientInstanceID
        let subscription = telemetrySubscription(of: id, context)
        let error = telemetryClients.ask(id, for: subscription, now: context.now.monotonicMs)
        guard error == .none else {
            return answer(
                GetTelemetrySubscriptionsResponse(errorCode: error.rawValue), to: context)
        }
        answer(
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
        let subscription = telemetrySubscription(of: id, context)
        let limit = telemetryMaxBytes
        let error = telemetryClients.push(
            request, subscription, maxBytes: limit, now: context.now.monotonicMs)
        guard error == .none, !request.metrics.isEmpty || request.terminating else {
            return answer(PushTelemetryResponse(errorCode: error.rawValue), to: context)
        }
        let labels = [
            ("client_id", context.clientID ?? ""), ("client_source_address", context.clientAddress),
        ]
        inBackground(context) {
            var result = BackgroundResult(message: PushTelemetryResponse())
            do {
                result.clientMetrics = ClientPush(
                    client: id.description,
                    metrics: try request.read(limit: limit, labels: labels),
                    keptMs: 3 * Int64(subscription.intervalMs))
            } catch {
                result.message = PushTelemetryResponse(errorCode: KafkaError.invalidRecord.rawValue)
            }
            return result
        }
    }

    /// Returns the client's current subscription.
    private func telemetrySubscription(
        of id: KafkaUUID, _ context: RequestContext
    ) -> TelemetrySubscription {
        if telemetrySubscriptions?.imageOffset != view.imageOffset {
            telemetrySubscriptions = TelemetrySubscriptions(view)
        }
        let software = connections[context.connection]?.software
        let client = TelemetryClientTraits(
            instanceID: id, clientID: context.clientID ?? "", softwareName: software?.name ?? "",
            softwareVersion: software?.version ?? "", address: context.clientAddress)
        return telemetrySubscriptions?.subscription(for: client) ?? TelemetrySubscription()
    }

    /// `telemetry.max.bytes`: the maximum size of a push, both as received and after decompression.
    private var telemetryMaxBytes: Int {
        Int(clamping: view.controller.brokerConfigs.number("telemetry.max.bytes"))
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
