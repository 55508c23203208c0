import BrokerMetrics
import KafkaText
import KafkaWire
import NIOHTTP1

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
    let catchUp = CatchUp()

    /// Returns the response to a request.
    @Sendable func response(to request: HTTPRequestHead) -> AdminResponse {
        let target = request.uri.split(
            separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        let path = target[0].split(separator: "/")
        let query = Self.parameters(in: target.dropFirst().first ?? "")
        guard request.method == .GET else { return AdminResponse(.notFound) }
        switch path {
        case ["metrics"]: return Self.response(to: request, query, with: metrics)
        case ["metrics", "clients"]:
            return Self.response(to: request, query) { _ in clientMetrics() }
        case ["health"]: return .json("{\"status\":\"up\"}")
        case ["ready"]:
            guard let obstacle = obstacle(query) else { return .json("{\"status\":\"ready\"}") }
            return .json("{\"status\":\"\(obstacle)\"}", .serviceUnavailable)
        case _ where path.count == 4 && path[0] == "log-time":
            return logTime(topic: path[1], partition: path[2], offset: path[3])
        default: return AdminResponse(.notFound)
        }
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

    /// Responds with the metrics, using the naming scheme in the query and the format in the
    /// `Accept` header.
    private static func response(
        to request: HTTPRequestHead, _ query: [String: String],
        with families: (NamingScheme) -> [MetricFamily]
    ) -> AdminResponse {
        let names = query["names"] ?? NamingScheme.strimzi.rawValue
        guard let scheme = NamingScheme(rawValue: names) else {
            let known = NamingScheme.allCases.map(\.rawValue).joined(separator: ", ")
            return .rejection("unknown naming scheme names=\(names); valid values: \(known)")
        }
        let format = MetricsFormat(accept: request.headers["Accept"].joined(separator: ", "))
        return AdminResponse(
            .ok, contentType: format.contentType,
            body: .metrics(MetricsText(families(scheme), format, scheme)))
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
