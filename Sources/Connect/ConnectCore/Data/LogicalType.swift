/// Connect's built-in logical types, which are primitive schemas with a special name.
public enum LogicalType: String, Sendable {
    /// An integer with a scale, stored as bytes. Values are `ConnectValue.decimal`.
    case decimal = "org.apache.kafka.connect.data.Decimal"
    /// Days since 1970-01-01, stored as int32. Values are `ConnectValue.date`, as for `time` and
    /// `timestamp`.
    case date = "org.apache.kafka.connect.data.Date"
    /// Milliseconds since midnight, stored as int32.
    case time = "org.apache.kafka.connect.data.Time"
    /// Milliseconds since 1970-01-01 UTC, stored as int64.
    case timestamp = "org.apache.kafka.connect.data.Timestamp"

    static let millisecondsPerDay: Int64 = 86_400_000
}

extension ConnectSchema {
    public static let date = logical(.date, on: .int32)
    public static let time = logical(.time, on: .int32)
    public static let timestamp = logical(.timestamp, on: .int64)

    /// Returns a Decimal schema with `scale` digits after the point. A negative scale adds zeros
    /// before the point.
    public static func decimal(scale: Int32) -> ConnectSchema {
        logical(.decimal, on: .bytes, [Parameter("scale", String(scale))])
    }

    private static func logical(
        _ logicalType: LogicalType, on type: SchemaType, _ parameters: [Parameter] = []
    ) -> ConnectSchema {
        var builder = SchemaBuilder(type)
        builder.name = logicalType.rawValue
        builder.version = 1
        builder.parameters = parameters
        return builder.unchecked
    }
}
