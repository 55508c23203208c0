import BrokerMetrics
import KafkaText
import KafkaWire
import NIOHTTP1

/// The HTTP routes that every node serves.
struct NodeRoutes: Sendable {
    /// Returns the node's metrics.
    let metrics: @Sendable (NamingScheme, MetricsDetail) -> [MetricFamily]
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
    let catchUp = CatchUp()

    /// Returns the reply to a request, without blocking.
    @Sendable func reply(to request: HTTPRequestHead) -> AdminReply {
        let target = request.uri.split(
            separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        let path = target[0].split(separator: "/")
        let query = Self.parameters(in: target.dropFirst().first ?? "")
        guard request.method == .GET else { return .immediate(AdminResponse(.notFound)) }
        switch path {
        case ["metrics"]: return Self.reply(to: request, query, with: metrics)
        case ["metrics", "clients"]:
            return Self.reply(to: request, query) { _, _ in clientMetrics() }
        case ["health"]: return .immediate(.json("{\"status\":\"up\"}"))
        case ["ready"]:
            let needsController = query["quorum"] != nil || query["in-sync"] != nil
            return needsController ? .probe { readiness(query) } : .immediate(readiness(query))
        case _ where path.count == 4 && path[0] == "log-time":
            return .scrape { logTime(topic: path[1], partition: path[2], offset: path[3]) }
        default: return .immediate(AdminResponse(.notFound))
        }
    }

    private func readiness(_ query: [String: String]) -> AdminResponse {
        guard let obstacle = obstacle(query) else { return .json("{\"status\":\"ready\"}") }
        return .json("{\"status\":\"\(obstacle)\"}", .serviceUnavailable)
    }

    /// Returns the first value of each parameter, which is empty if it has none.
    private static func parameters(in query: Substring) -> [String: String] {
        let pairs = query.split(separator: "&").map { parameter in
            let parts = parameter.split(
                separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let value = parts.dropFirst().first ?? ""
            return (String(parts[0]), PercentEncoding.decodeLeniently(value))
        }
        return Dictionary(pairs) { first, _ in first }
    }

    /// Returns why the node is not ready in the sense of the query, if it is not.
    private func obstacle(_ query: [String: String]) -> String? {
        guard isServing() else { return "starting" }
        if isStalled() { return "disk-stalled" }
        if query["quorum"] != nil, !hasController() { return "no-controller" }
        guard query["in-sync"] != nil else { return nil }
        return catchUp.obstacle(hasController: hasController, isInSync: isInSync)?.rawValue
    }

    private func logTime(topic: Substring, partition: Substring, offset: Substring) -> AdminResponse
    {
        guard let partition = Int32(partition), let offset = Int64(offset) else {
            return .rejection("the partition and the offset must be numbers")
        }
        let time = readableSince(offset, TopicPartition(topic: String(topic), partition: partition))
        return .json(
            "{\"clusterId\":\"\(clusterID)\","
                + "\"readableSinceMs\":\(time.map(String.init) ?? "null")}")
    }

    /// Replies with the metrics, using the naming scheme and the level of detail in the query, and
    /// the format and the encoding that the headers accept.
    private static func reply(
        to request: HTTPRequestHead, _ query: [String: String],
        with families: @escaping @Sendable (NamingScheme, MetricsDetail) -> [MetricFamily]
    ) -> AdminReply {
        let names = query["names"] ?? NamingScheme.strimzi.rawValue
        guard let scheme = NamingScheme(rawValue: names) else {
            return rejection(of: "naming scheme names=\(names)", NamingScheme.allCases)
        }
        let level = query["detail"] ?? MetricsDetail.full.rawValue
        guard let detail = MetricsDetail(rawValue: level) else {
            return rejection(of: "level detail=\(level)", MetricsDetail.allCases)
        }
        let format = MetricsFormat(accept: request.headers["Accept"].joined(separator: ", "))
        let encodings = request.headers["Accept-Encoding"].joined(separator: ", ")
        return .scrape {
            let body = MetricsBody(
                MetricsText(families(scheme, detail), format, scheme),
                isCompressed: HeaderPreferences(encodings).acceptsGzip)
            return AdminResponse(.ok, contentType: format.contentType, body: .metrics(body))
        }
    }

    private static func rejection(
        of parameter: String, _ valid: [some RawRepresentable<String>]
    ) -> AdminReply {
        let known = valid.map(\.rawValue).joined(separator: ", ")
        return .immediate(.rejection("unknown \(parameter); valid values: \(known)"))
    }
}

extension AdminResponse {
    fileprivate static func json(_ text: String, _ status: HTTPResponseStatus = .ok) -> Self {
        Self(status, contentType: "application/json", body: .text(text + "\n"))
    }

    fileprivate static func rejection(_ reason: String) -> Self {
        Self(.badRequest, contentType: "text/plain; charset=utf-8", body: .text(reason + "\n"))
    }
}
