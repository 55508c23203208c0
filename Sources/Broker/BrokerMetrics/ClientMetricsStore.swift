/// Stores each client's latest push for the metrics endpoint. Its size is bounded regardless of the
/// pushes.
public struct ClientMetricsStore: Sendable {
    private struct Entry: Sendable {
        var metrics: ClientMetrics
        /// Monotonic, in ms.
        var until: Int64
        /// A sequence number that increases with each push.
        var turn: UInt64
    }
    private var entries: [String: Entry] = [:]
    private(set) var pointCount = 0
    private var turns: UInt64 = 0

    /// The maximum number of data points over all clients. Beyond it, the oldest pushes are
    /// evicted.
    public static let pointLimit = 500_000

    public init() {}

    /// Stores a client's push, replacing its previous one.
    ///
    /// - Parameters:
    ///   - client: the client's instance id.
    ///   - now: monotonic, in ms.
    ///   - keptMs: how long the push remains valid, so that the metrics of a departed client
    ///     expire.
    public mutating func take(
        _ metrics: ClientMetrics, of client: String, now: Int64, keptMs: Int64
    ) {
        remove(client)
        for gone in entries.filter({ $0.value.until <= now }).keys { remove(gone) }
        guard !metrics.points.isEmpty else { return }
        while pointCount + metrics.points.count > Self.pointLimit,
            let oldest = entries.min(by: { $0.value.turn < $1.value.turn })
        {
            remove(oldest.key)
        }
        turns += 1
        pointCount += metrics.points.count
        entries[client] = Entry(metrics: metrics, until: now + keptMs, turn: turns)
    }

    /// Removes the metrics of a client that has terminated.
    public mutating func remove(_ client: String) {
        pointCount -= entries.removeValue(forKey: client)?.metrics.points.count ?? 0
    }

    /// Returns all unexpired metrics, ordered by name and client.
    ///
    /// - Parameter now: monotonic, in ms.
    public func families(now: Int64) -> [MetricFamily] {
        struct Column {
            var isCounter = true
            var labels = LabelTable()
            var values: [Double] = []
        }
        // Keyed by UTF-8, because `String` would merge canonically equivalent names.
        var columns: [[UInt8]: Column] = [:]
        for (client, entry) in entries.sorted(by: { $0.key < $1.key }) where entry.until > now {
            let own = [("client_instance_id", client)] + entry.metrics.labels
            for point in entry.metrics.points {
                let name = Array(point.name.utf8)
                columns[name, default: Column()].labels.add(named: own + point.labels)
                columns[name]?.values.append(point.value)
                if !point.isCounter { columns[name]?.isCounter = false }
            }
        }
        return columns.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map { bytes, column in
            let name = String(decoding: bytes, as: UTF8.self)
            return MetricFamily(
                MetricName(measured: name, isCounter: column.isCounter),
                column.isCounter ? .counter : .gauge, name, column.labels, column.values)
        }
    }
}

extension MetricName {
    /// Creates the Prometheus name of an OpenTelemetry metric.
    init(measured name: String, isCounter: Bool) {
        let words = Self.sanitized(name)
        self.init(isCounter && !words.hasSuffix("_total") ? words + "_total" : words)
    }

    /// Returns `name` restricted to letters, digits and underscores, and not starting with a digit.
    static func sanitized(_ name: String) -> String {
        let bytes = name.utf8.map { byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "_"):
                byte
            default: UInt8(ascii: "_")
            }
        }
        let text = String(decoding: bytes, as: UTF8.self)
        return text.first.map { $0.isNumber } ?? true ? "_" + text : text
    }
}

extension LabelTable {
    /// Adds a row with externally supplied label names. Among labels with the same name, the first
    /// wins.
    mutating func add(named labels: [(name: String, value: String)]) {
        var seen = Set<String>()
        add(
            written: labels.compactMap { label in
                let name = MetricName.sanitized(label.name)
                return seen.insert(name).inserted ? (name, label.value) : nil
            })
    }
}
