import KafkaWire

/// The metrics that a client pushed (KIP-714): data points with names and labels.
public struct ClientMetrics: Sendable {
    /// One data point.
    struct Point: Sendable {
        var name: String
        /// Whether the value only increases until the client restarts.
        var isCounter: Bool
        var labels: [(name: String, value: String)]
        var value: Double
    }

    /// The labels common to all points, which identify the client.
    var labels: [(name: String, value: String)] = []
    var points: [Point] = []

    /// The number of data points.
    public var pointCount: Int { points.count }

    /// The maximum number of data points per push; a Kafka client has a few hundred.
    public static let pointLimit = 10_000
}

/// The reason why a push cannot be parsed.
public enum ClientMetricsError: Error, Equatable, Sendable {
    /// The data is not a valid OpenTelemetry `MetricsData` message.
    case malformed
    /// The push has more than `ClientMetrics.pointLimit` data points.
    case tooMany
}

extension ClientMetrics {
    /// Parses the gauges and sums of OpenTelemetry's `MetricsData` (metrics/v1). Kafka clients send
    /// no other kinds.
    ///
    /// - Parameter labels: labels that identify the client, in addition to those that it sends.
    public init(
        _ bytes: [UInt8], labels: [(name: String, value: String)]
    ) throws(ClientMetricsError) {
        self.labels = labels
        do {
            try read(bytes)
        } catch {
            throw error as? ClientMetricsError ?? .malformed
        }
    }

    private mutating func read(_ bytes: [UInt8]) throws {
        var data = ProtobufReader(bytes)
        while let field = try data.next() {
            guard field.number == 1 else { continue }
            var resourceMetrics = try data.message(field.value)
            while let field = try resourceMetrics.next() {
                switch field.number {
                case 1:
                    self.labels += try Self.attributes(
                        resourceMetrics.message(field.value), field: 1)
                case 2: try read(scope: resourceMetrics.message(field.value))
                default: break
                }
            }
        }
    }

    private mutating func read(scope: ProtobufReader) throws {
        var scope = scope
        while let field = try scope.next() {
            if field.number == 2 { try read(metric: scope.message(field.value)) }
        }
    }

    private mutating func read(metric: ProtobufReader) throws {
        var metric = metric
        var name = ""
        while let field = try metric.next() {
            switch field.number {
            case 1: name = try metric.string(field.value)
            case 5: try read(points: metric.message(field.value), of: name, isCounter: false)
            case 7:
                let sum = try metric.message(field.value)
                try read(points: sum, of: name, isCounter: Self.isCounter(sum))
            default: break
            }
        }
    }

    /// Returns whether a sum is cumulative and monotonic.
    private static func isCounter(_ sum: ProtobufReader) throws -> Bool {
        var sum = sum
        var isCumulative = false
        var isMonotonic = false
        while let field = try sum.next() {
            if field.number == 2 { isCumulative = field.value.integer == 2 }
            if field.number == 3 { isMonotonic = field.value.integer == 1 }
        }
        return isCumulative && isMonotonic
    }

    private mutating func read(
        points: ProtobufReader, of name: String, isCounter: Bool
    ) throws {
        var points = points
        while let field = try points.next() {
            guard field.number == 1 else { continue }
            guard self.points.count < Self.pointLimit else { throw ClientMetricsError.tooMany }
            var reader = try points.message(field.value)
            var point = Point(name: name, isCounter: isCounter, labels: [], value: 0)
            while let field = try reader.next() {
                switch field.number {
                case 4: point.value = Double(bitPattern: field.value.integer ?? 0)
                case 6: point.value = Double(Int64(bitPattern: field.value.integer ?? 0))
                case 7: point.labels += try Self.attribute(reader.message(field.value))
                default: break
                }
            }
            self.points.append(point)
        }
    }

    private static func attributes(
        _ message: ProtobufReader, field number: Int
    ) throws -> [(name: String, value: String)] {
        var message = message
        var labels: [(name: String, value: String)] = []
        while let field = try message.next() {
            if field.number == number { labels += try attribute(message.message(field.value)) }
        }
        return labels
    }

    /// Returns an attribute's key and its value as a string, or an empty array unless the value is
    /// a string, Boolean or number.
    private static func attribute(
        _ pair: ProtobufReader
    ) throws -> [(name: String, value: String)] {
        var pair = pair
        var key = ""
        var text: String?
        while let field = try pair.next() {
            if field.number == 1 { key = try pair.string(field.value) }
            guard field.number == 2 else { continue }
            var value = try pair.message(field.value)
            while let field = try value.next() {
                switch field.number {
                case 1: text = try value.string(field.value)
                case 2: text = field.value.integer == 1 ? "true" : "false"
                case 3: text = "\(Int64(bitPattern: field.value.integer ?? 0))"
                case 4: text = "\(Double(bitPattern: field.value.integer ?? 0))"
                default: break
                }
            }
        }
        return text.map { [(key, $0)] } ?? []
    }
}
