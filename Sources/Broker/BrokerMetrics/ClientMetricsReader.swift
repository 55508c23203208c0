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
        var data = ProtobufReader(bytes[...])
        while let field = try data.next() {
            guard field.number == 1 else { continue }
            var resourceMetrics = try field.message
            while let field = try resourceMetrics.next() {
                switch field.number {
                case 1: self.labels += try Self.attributes(field.message, field: 1)
                case 2: try read(scope: field.message)
                default: break
                }
            }
        }
    }

    private mutating func read(scope: ProtobufReader) throws(ClientMetricsError) {
        var scope = scope
        while let field = try scope.next() {
            if field.number == 2 { try read(metric: field.message) }
        }
    }

    private mutating func read(metric: ProtobufReader) throws(ClientMetricsError) {
        var metric = metric
        var name = ""
        while let field = try metric.next() {
            switch field.number {
            case 1: name = try field.text
            case 5: try read(points: field.message, of: name, isCounter: false)
            case 7:
                let sum = try field.message
                try read(points: sum, of: name, isCounter: Self.isCounter(sum))
            default: break
            }
        }
    }

    /// Returns whether a sum is cumulative and monotonic.
    private static func isCounter(_ sum: ProtobufReader) throws(ClientMetricsError) -> Bool {
        var sum = sum
        var isCumulative = false
        var isMonotonic = false
        while let field = try sum.next() {
            if field.number == 2 { isCumulative = field.integer == 2 }
            if field.number == 3 { isMonotonic = field.integer == 1 }
        }
        return isCumulative && isMonotonic
    }

    private mutating func read(
        points: ProtobufReader, of name: String, isCounter: Bool
    ) throws(ClientMetricsError) {
        var points = points
        while let field = try points.next() {
            guard field.number == 1 else { continue }
            guard self.points.count < Self.pointLimit else { throw .tooMany }
            var reader = try field.message
            var point = Point(name: name, isCounter: isCounter, labels: [], value: 0)
            while let field = try reader.next() {
                switch field.number {
                case 4: point.value = Double(bitPattern: field.integer)
                case 6: point.value = Double(Int64(bitPattern: field.integer))
                case 7: point.labels += try Self.attribute(field.message)
                default: break
                }
            }
            self.points.append(point)
        }
    }

    private static func attributes(
        _ message: ProtobufReader, field number: Int
    ) throws(ClientMetricsError) -> [(name: String, value: String)] {
        var message = message
        var labels: [(name: String, value: String)] = []
        while let field = try message.next() {
            if field.number == number { labels += try attribute(field.message) }
        }
        return labels
    }

    /// Returns an attribute's key and its value as a string, or an empty array unless the value is
    /// a string, Boolean or number.
    private static func attribute(
        _ pair: ProtobufReader
    ) throws(ClientMetricsError) -> [(name: String, value: String)] {
        var pair = pair
        var key = ""
        var text: String?
        while let field = try pair.next() {
            if field.number == 1 { key = try field.text }
            guard field.number == 2 else { continue }
            var value = try field.message
            while let field = try value.next() {
                switch field.number {
                case 1: text = try field.text
                case 2: text = field.integer == 1 ? "true" : "false"
                case 3: text = "\(Int64(bitPattern: field.integer))"
                case 4: text = "\(Double(bitPattern: field.integer))"
                default: break
                }
            }
        }
        return text.map { [(key, $0)] } ?? []
    }
}

/// Reads the fields of a protobuf message in sequence, never past its end.
struct ProtobufReader {
    struct Field {
        var number: Int
        /// A varint, or the bits of a fixed number.
        var integer: UInt64 = 0
        /// The payload of a string or message field; `nil` for a number.
        var bytes: ArraySlice<UInt8>?

        var message: ProtobufReader {
            get throws(ClientMetricsError) {
                guard let bytes else { throw .malformed }
                return ProtobufReader(bytes)
            }
        }
        var text: String {
            get throws(ClientMetricsError) {
                guard let bytes else { throw .malformed }
                return String(decoding: bytes, as: UTF8.self)
            }
        }
    }
    private var rest: ArraySlice<UInt8>

    init(_ bytes: ArraySlice<UInt8>) { rest = bytes }

    /// The next field; `nil` at the end.
    mutating func next() throws(ClientMetricsError) -> Field? {
        guard !rest.isEmpty else { return nil }
        let tag = try varint()
        var field = Field(number: Int(truncatingIfNeeded: tag >> 3))
        switch tag & 7 {
        case 0: field.integer = try varint()
        case 1: field.integer = try fixed(8)
        case 2:
            let count = try varint()
            guard count <= UInt64(rest.count) else { throw .malformed }
            field.bytes = rest.prefix(Int(count))
            rest = rest.dropFirst(Int(count))
        case 5: field.integer = try fixed(4)
        default: throw .malformed
        }
        return field
    }

    private mutating func varint() throws(ClientMetricsError) -> UInt64 {
        var value: UInt64 = 0
        for shift in stride(from: UInt64(0), to: 70, by: 7) {
            guard let byte = rest.popFirst() else { throw .malformed }
            value |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 { return value }
        }
        throw .malformed
    }

    private mutating func fixed(_ count: Int) throws(ClientMetricsError) -> UInt64 {
        guard rest.count >= count else { throw .malformed }
        defer { rest = rest.dropFirst(count) }
        return rest.prefix(count).reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }
}
