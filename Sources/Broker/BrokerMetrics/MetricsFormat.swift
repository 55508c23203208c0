/// The two exposition formats that Prometheus reads.
public enum MetricsFormat: Sendable {
    /// Prometheus' text format 0.0.4.
    case text
    /// OpenMetrics 1.0.0.
    case openMetrics

    /// The response's `Content-Type`.
    public var contentType: String {
        switch self {
        case .text: "text/plain; version=0.0.4; charset=utf-8"
        case .openMetrics: "application/openmetrics-text; version=1.0.0; charset=utf-8"
        }
    }

    /// Selects the format that a request's `Accept` header prefers, defaulting to plain text.
    public init(accept: String) {
        var openMetrics = 0.0
        var text = 0.0
        for range in accept.lowercased().split(separator: ",") {
            let parts = range.split(separator: ";").map { $0.filter { $0 != " " } }
            let quality = parts.dropFirst().first { $0.hasPrefix("q=") }
                .flatMap { Double($0.dropFirst(2)) }
            switch parts.first {
            case "application/openmetrics-text": openMetrics = max(openMetrics, quality ?? 1)
            case "text/plain", "text/*", "*/*": text = max(text, quality ?? 1)
            default: break
            }
        }
        self = openMetrics > text ? .openMetrics : .text
    }
}
