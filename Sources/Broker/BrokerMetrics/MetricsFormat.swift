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
        let types = HeaderPreferences(accept)
        let openMetrics = types.quality(of: ["application/openmetrics-text"]) ?? 0
        let text = types.quality(of: ["text/plain", "text/*", "*/*"]) ?? 0
        self = openMetrics > text ? .openMetrics : .text
    }
}

/// The values of an `Accept` or `Accept-Encoding` header with their weights (RFC 9110, 12.4.2).
package struct HeaderPreferences {
    private let values: [(name: String, quality: Double)]

    /// Parses the header's value. A missing or invalid weight is 1.
    package init(_ header: String) {
        values = header.lowercased().split(separator: ",").map { range in
            let parts = range.split(separator: ";").map { $0.filter { !$0.isWhitespace } }
            let quality = parts.dropFirst().first { $0.hasPrefix("q=") }
                .flatMap { Double($0.dropFirst(2)) }
            return (parts.first ?? "", quality ?? 1)
        }
    }

    /// Returns the highest weight of any of `names`; `nil` if the header has none of them.
    func quality(of names: [String]) -> Double? {
        values.filter { names.contains($0.name) }.map(\.quality).max()
    }

    /// Whether an `Accept-Encoding` header allows gzip, and does not prefer no compression.
    package var acceptsGzip: Bool {
        let gzip = quality(of: ["gzip", "x-gzip"]) ?? quality(of: ["*"]) ?? 0
        return gzip > 0 && gzip >= quality(of: ["identity"]) ?? 0
    }
}
