import Iceberg

/// The unit of a number that is a date or a time. The raw values are stored in `ColumnNote`.
enum NumberUnit: String {
    case days
    case timeMillis = "time-millis"
    case timeMicros = "time-micros"
    case timeNanos = "time-nanos"
    case timestampMillis = "timestamp-millis"
    case timestampMicros = "timestamp-micros"
    case timestampNanos = "timestamp-nanos"

    /// Returns the unit in which Iceberg stores a time or a timestamp.
    init?(of type: IcebergType) {
        switch type {
        case .time: self = .timeMicros
        case .timestamp, .timestamptz: self = .timestampMicros
        default: return nil
        }
    }

    /// The length of the unit.
    var nanoseconds: Int64 {
        switch self {
        case .days: 86_400_000_000_000
        case .timeMillis, .timestampMillis: 1_000_000
        case .timeMicros, .timestampMicros: 1000
        case .timeNanos, .timestampNanos: 1
        }
    }

    private var isTimeOfDay: Bool {
        self == .timeMillis || self == .timeMicros || self == .timeNanos
    }

    /// Returns the same date or time in another unit; nil if that has no such number.
    func convert(_ number: Int64, to other: NumberUnit) -> Int64? {
        guard isTimeOfDay == other.isTimeOfDay else { return nil }
        let (result, rest) = (Int128(number) * Int128(nanoseconds))
            .quotientAndRemainder(dividingBy: Int128(other.nanoseconds))
        return rest == 0 ? Int64(exactly: result) : nil
    }
}
