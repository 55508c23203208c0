/// Events about a node's HTTP listener and the collector to which it sends metrics.
public enum HTTPEvent: Sendable {
    case listenerNotOpened(address: String, reason: String)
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
