/// Events about a node's HTTP listener and the collector to which it sends metrics.
public enum HTTPEvent: Sendable {
    case listenerNotOpened(address: String, reason: String)
    case connectionLimitReached(Int)
    case collectorNotReached(String, reason: String)
    case collectorReached(String)

    var message: EventMessage {
        switch self {
        case .listenerNotOpened(let address, let reason):
            EventMessage(
                "http-listener-not-opened", .http, .warn,
                "metrics are unavailable because this node cannot listen on \(address): "
                    + "\(reason); set another port in martlet.admin.listener, or leave it empty",
                [("address", address), ("reason", reason)])
        case .connectionLimitReached(let count):
            EventMessage(
                "http-connection-limit", .http, .warn,
                "the admin listener (martlet.admin.listener) is at its limit of \(count) "
                    + "connections, and closes the least recently used one for each new one; "
                    + "look for a client that leaks connections", [("limit", "\(count)")])
        case .collectorNotReached(let endpoint, let reason):
            EventMessage(
                "collector-not-reached", .http, .warn,
                "cannot export metrics to \(endpoint) (martlet.otlp.endpoint), retrying: "
                    + "\(reason)",
                [("endpoint", endpoint), ("reason", reason)])
        case .collectorReached(let endpoint):
            EventMessage(
                "collector-reached", .http, .info, "resumed exporting metrics to \(endpoint)",
                [("endpoint", endpoint)])
        }
    }
}
