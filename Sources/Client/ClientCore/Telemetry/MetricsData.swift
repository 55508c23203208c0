import KafkaWire

/// One data point of a metric.
struct MetricSeries: Sendable, Equatable {
    enum Kind: Sendable, Equatable {
        case gauge(Double)
        /// A monotonic sum: the total, and the delta since the last push, each with its start time
        /// in nanoseconds since the epoch.
        case sum(total: Double, since: Int64, delta: Double, sinceLast: Int64)
    }

    var name: String
    var labels: [String: String]
    /// Nanoseconds since the epoch.
    var time: Int64
    var kind: Kind
}

/// OpenTelemetry's `MetricsData` (metrics/v1), written as protobuf.
struct MetricsData {
    /// The attributes of the resource that all series belong to.
    var resource: [String: String]
    var series: [MetricSeries]
    /// Whether sums use delta temporality instead of cumulative.
    var isDelta: Bool

    func encoded() -> [UInt8] {
        var scope = ProtobufWriter()
        for one in series { scope.message(2, metric(one)) }
        var resourceMetrics = ProtobufWriter()
        resourceMetrics.message(1, attributes(resource, field: 1))
        resourceMetrics.message(2, scope)
        var data = ProtobufWriter()
        data.message(1, resourceMetrics)
        return data.bytes
    }

    private func metric(_ series: MetricSeries) -> ProtobufWriter {
        var metric = ProtobufWriter()
        metric.string(1, series.name)
        var value = ProtobufWriter()
        value.message(1, point(series))
        switch series.kind {
        case .gauge: metric.message(5, value)
        case .sum:
            // AggregationTemporality: 1 delta, 2 cumulative; then `is_monotonic`.
            value.varint(2, isDelta ? 1 : 2)
            value.varint(3, 1)
            metric.message(7, value)
        }
        return metric
    }

    private func point(_ series: MetricSeries) -> ProtobufWriter {
        var point = ProtobufWriter()
        let number: Double
        switch series.kind {
        case .gauge(let value): number = value
        case .sum(let total, let since, let delta, let sinceLast):
            point.fixed64(2, UInt64(bitPattern: isDelta ? sinceLast : since))
            number = isDelta ? delta : total
        }
        point.fixed64(3, UInt64(bitPattern: series.time))
        point.fixed64(4, number.bitPattern)
        point.append(attributes(series.labels, field: 7))
        return point
    }

    private func attributes(_ labels: [String: String], field: Int) -> ProtobufWriter {
        var all = ProtobufWriter()
        for (key, text) in labels.sorted(by: { $0.key < $1.key }) {
            var value = ProtobufWriter()
            value.string(1, text)
            var pair = ProtobufWriter()
            pair.string(1, key)
            pair.message(2, value)
            all.message(field, pair)
        }
        return all
    }
}
