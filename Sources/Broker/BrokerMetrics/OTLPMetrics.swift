import KafkaWire

/// Encodes metrics as a sequence of OTLP ExportMetricsServiceRequest bodies (metrics/v1). Each has
/// a few thousand samples, so that neither side buffers much at once.
public struct OTLPMetrics: Sendable, Sequence, IteratorProtocol {
    /// The resource that the metrics describe, and their time range.
    public struct Origin: Sendable {
        /// Attributes of the resource: `service.name`.
        public var attributes: [(name: String, value: String)]
        /// When counting began, and now: milliseconds since 1970.
        public var startMs: Int64
        public var nowMs: Int64

        public init(
            attributes: [(name: String, value: String)], startMs: Int64, nowMs: Int64
        ) {
            self.attributes = attributes
            self.startMs = startMs
            self.nowMs = nowMs
        }
    }
    private let families: [MetricFamily]
    private let origin: Origin
    private let scheme: NamingScheme
    private var family = 0
    private var row = 0

    /// The maximum number of samples per body.
    static let samplesPerBody = 5000

    /// Creates an encoder that yields the OTLP request bodies for `families`, in their order.
    public init(_ families: [MetricFamily], _ scheme: NamingScheme, of origin: Origin) {
        self.families = families
        self.scheme = scheme
        self.origin = origin
    }

    /// The next body; `nil` after the last one.
    public mutating func next() -> [UInt8]? {
        var scope = ProtobufWriter()
        var left = Self.samplesPerBody
        while family < families.count, left > 0 {
            let current = families[family]
            let rows = row..<Swift.min(current.labels.count, row + left)
            if !rows.isEmpty { scope.message(2, metric(current, rows)) }
            left -= rows.count
            row = rows.upperBound
            if row >= current.labels.count {
                family += 1
                row = 0
            }
        }
        guard left < Self.samplesPerBody else { return nil }
        var resource = ProtobufWriter()
        for (name, value) in origin.attributes { resource.attribute(1, name, value) }
        var resourceMetrics = ProtobufWriter()
        resourceMetrics.message(1, resource)
        resourceMetrics.message(2, scope)
        var body = ProtobufWriter()
        body.message(1, resourceMetrics)
        return body.bytes
    }

    private func metric(_ family: MetricFamily, _ rows: Range<Int>) -> ProtobufWriter {
        var metric = ProtobufWriter()
        metric.string(1, family.name.text(scheme))
        metric.string(2, family.help)
        var data = ProtobufWriter()
        for row in rows { data.message(1, point(family, row)) }
        switch family.kind {
        case .gauge: metric.message(5, data)
        case .counter:
            // Mark the OTLP sum as cumulative (`aggregation_temporality`) and monotonic
            // (`is_monotonic`).
            data.varint(2, 2)
            data.varint(3, 1)
            metric.message(7, data)
        case .summary: metric.message(11, data)
        }
        return metric
    }

    private func point(_ family: MetricFamily, _ row: Int) -> ProtobufWriter {
        var point = ProtobufWriter()
        for (name, value) in family.labels.labels(of: row) { point.attribute(7, name, value) }
        if family.kind != .gauge {
            point.fixed64(2, UInt64(clamping: origin.startMs) &* 1_000_000)
        }
        point.fixed64(3, UInt64(clamping: origin.nowMs) &* 1_000_000)
        switch family.values {
        case .whole(let values): point.fixed64(6, UInt64(bitPattern: Int64(values[row])))
        case .real(let values): point.fixed64(4, values[row].bitPattern)
        case .summaries(let summaries):
            let summary = summaries[row]
            point.fixed64(4, UInt64(clamping: summary.count))
            point.fixed64(5, summary.sum.bitPattern)
            for (quantile, value) in zip(MetricFamily.Summary.quantiles, summary.recent) {
                var one = ProtobufWriter()
                one.fixed64(1, quantile.bitPattern)
                one.fixed64(2, value.bitPattern)
                point.message(6, one)
            }
        }
        return point
    }
}

extension ProtobufWriter {
    /// Writes a `KeyValue` with a string value.
    fileprivate mutating func attribute(_ field: Int, _ name: String, _ value: String) {
        var text = ProtobufWriter()
        text.string(1, value)
        var pair = ProtobufWriter()
        pair.string(1, name)
        pair.message(2, text)
        message(field, pair)
    }
}

extension LabelTable {
    /// Returns a row's labels, decoded to their original names and values.
    func labels(of row: Int) -> [(name: String, value: String)] {
        var rest = self[row]
        var labels: [(name: String, value: String)] = []
        while let equals = rest.firstIndex(of: UInt8(ascii: "=")) {
            let name = String(decoding: rest[..<equals], as: UTF8.self)
            rest = rest[equals...].dropFirst(2)
            var value: [UInt8] = []
            while let byte = rest.popFirst(), byte != UInt8(ascii: "\"") {
                guard byte == UInt8(ascii: "\\"), let escaped = rest.popFirst() else {
                    value.append(byte)
                    continue
                }
                value.append(escaped == UInt8(ascii: "n") ? UInt8(ascii: "\n") : escaped)
            }
            labels.append((name, String(decoding: value, as: UTF8.self)))
            // The comma.
            rest = rest.dropFirst()
        }
        return labels
    }
}
