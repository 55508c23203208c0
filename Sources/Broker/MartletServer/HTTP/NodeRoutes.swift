import BrokerMetrics
import Hummingbird
import KafkaWire
import NIOCore

/// The HTTP routes that every node serves.
struct NodeRoutes: Sendable {
    /// Returns the node's metrics.
    let metrics: @Sendable (NamingScheme) -> [MetricFamily]
    /// Returns the metrics that clients have pushed.
    let clientMetrics: @Sendable () -> [MetricFamily]
    /// Whether clients can connect.
    let isServing: @Sendable () -> Bool
    /// Whether the node is the active controller or in contact with it.
    let hasController: @Sendable () -> Bool
    /// Whether the node is in the ISR of its partitions (`CatchUp.isInSync`).
    let isInSync: @Sendable () -> Bool
    let clusterID: String
    /// Whether a log directory has stalled.
    let isStalled: @Sendable () -> Bool
    /// Returns when an offset first became readable by consumers, in ms since the epoch; `nil` if
    /// that was not tracked.
    let readableSince: @Sendable (Int64, TopicPartition) -> Int64?

    func add(to router: Router<BasicRequestContext>) {
        router.get("metrics") { request, _ in answer(request) { metrics($0) } }
        router.get("metrics/clients") { request, _ in answer(request) { _ in clientMetrics() } }
        router.get("health") { _, _ in Self.state("up", isGood: true) }
        let catchUp = CatchUp()
        router.get("ready") { request, _ in
            guard isServing() else { return Self.state("starting", isGood: false) }
            if isStalled() { return Self.state("disk-stalled", isGood: false) }
            let needsQuorum = request.uri.queryParameters["quorum"] != nil
            guard !needsQuorum || hasController() else {
                return Self.state("no-controller", isGood: false)
            }
            if request.uri.queryParameters["in-sync"] != nil,
                let obstacle = catchUp.obstacle(hasController: hasController, isInSync: isInSync)
            {
                return Self.state(obstacle.rawValue, isGood: false)
            }
            return Self.state("ready", isGood: true)
        }
        router.get("log-time/:topic/:partition/:offset") { _, context in
            let parameters = context.parameters
            let partition = TopicPartition(
                topic: try parameters.require("topic"),
                partition: try parameters.require("partition", as: Int32.self))
            let time = readableSince(try parameters.require("offset", as: Int64.self), partition)
            return Self.json(
                "{\"clusterId\":\"\(clusterID)\","
                    + "\"readableSinceMs\":\(time.map(String.init) ?? "null")}")
        }
    }

    private static func state(_ state: String, isGood: Bool) -> Response {
        json("{\"status\":\"\(state)\"}", isGood ? .ok : .serviceUnavailable)
    }

    private static func json(
        _ text: String, _ status: HTTPResponse.Status = .ok
    ) -> Response {
        Response(
            status: status, headers: [.contentType: "application/json"],
            body: .init(byteBuffer: ByteBuffer(string: text + "\n")))
    }

    /// Responds with the metrics, using the naming scheme in the query and the format in the
    /// `Accept` header.
    private func answer(
        _ request: Request, with families: (NamingScheme) -> [MetricFamily]
    ) -> Response {
        let names = request.uri.queryParameters.get("names") ?? NamingScheme.strimzi.rawValue
        guard let scheme = NamingScheme(rawValue: names) else {
            let known = NamingScheme.allCases.map(\.rawValue).joined(separator: ", ")
            return Response(
                status: .badRequest, headers: [.contentType: "text/plain; charset=utf-8"],
                body: .init(
                    byteBuffer: ByteBuffer(
                        string: "unknown naming scheme names=\(names); valid values: \(known)\n")))
        }
        let format = MetricsFormat(accept: request.headers[.accept] ?? "")
        let text = MetricsText(families(scheme), format, scheme)
        return Response(
            status: .ok, headers: [.contentType: format.contentType],
            body: ResponseBody { writer in
                for piece in text { try await writer.write(ByteBuffer(bytes: piece)) }
                try await writer.finish(nil)
            })
    }
}
