/// The logical type of a field. A field is required unless its type is `optional`.
package indirect enum ParquetType: Sendable, Equatable {
    /// A named member of a group.
    package struct Field: Sendable, Equatable {
        package let name: String
        package let type: ParquetType

        package init(_ name: String, _ type: ParquetType) {
            self.name = name
            self.type = type
        }
    }

    case boolean, int8, int16, int32, int64, float, double, string, bytes
    /// Days since 1970-01-01.
    case date
    /// Milliseconds since midnight. Finer units are rounded down when read.
    case time
    /// Milliseconds since 1970-01-01 UTC. Finer units are rounded down when read.
    case timestamp
    /// An unscaled number, as big-endian two's complement bytes or, when read, as an integer.
    case decimal(precision: Int, scale: Int)
    /// Microseconds since midnight, without a time zone. Only `ParquetScan` reads this type and the
    /// next four as such.
    case timeMicros
    /// Microseconds since 1970-01-01, in UTC or without a time zone.
    case timestampMicros(isUTC: Bool)
    /// This number of bytes.
    case fixed(Int)
    /// 16 bytes, big-endian.
    case uuid
    /// A decimal as Iceberg stores it: in INT32 up to 9 digits, in INT64 up to 18, and in the
    /// fewest fixed bytes up to 38.
    case compactDecimal(precision: Int, scale: Int)
    case group([Field])
    case list(ParquetType)
    /// A map with these key and value types. Its `ParquetValue` is a list of key-value groups.
    case map(ParquetType, ParquetType)
    case optional(ParquetType)
    /// The type of a field, element, key or value that has a field id.
    case id(Int, ParquetType)
}

/// The value of a field. Its `ParquetType` gives the meaning of integers and bytes.
package enum ParquetValue: Sendable, Equatable {
    case null
    case boolean(Bool)
    case integer(Int64)
    case float(Float)
    case double(Double)
    case string(String)
    case bytes([UInt8])
    /// One value for each field of the group.
    case group([ParquetValue])
    case list([ParquetValue])
}

/// How a column's values are stored. Raw values are the format's numbers.
enum PhysicalType: Int {
    case boolean, int32, int64, int96, float, double, bytes, fixedBytes

    /// Whether a value is a range of bytes rather than a number.
    var isBytes: Bool { self == .bytes || self == .fixedBytes || self == .int96 }

    /// Returns the number that has these bits.
    func value(_ bits: Int64) -> ParquetValue {
        switch self {
        case .boolean: .boolean(bits == 1)
        case .float: .float(Float(bitPattern: UInt32(truncatingIfNeeded: bits)))
        case .double: .double(Double(bitPattern: UInt64(bitPattern: bits)))
        default: .integer(bits)
        }
    }
}

/// The columns and levels of a field's cells. It has no references, so that copies are free.
package struct ParquetSlot: Sendable, Equatable {
    /// The columns of the field and its descendants.
    package let columns: Range<Int>
    /// The lowest definition level at which the value is not null.
    package let definition: Int
    /// The repetition level of the field or, for a list or a map, of its elements.
    package let repetition: Int
    /// Whether the field can be null.
    package internal(set) var isOptional = false
    /// Nil for a group, a list or a map.
    var storage: PhysicalType?
    /// The length of a `fixedBytes` value in a layout, otherwise 0.
    var fixedLength = 0
}

/// A field in the tree of a Parquet schema.
package struct ParquetNode: Sendable {
    /// The field's name in its group.
    package internal(set) var name = ""
    /// The field id.
    package internal(set) var id: Int?
    /// The names from the root to the field, for errors.
    var path = ""
    /// The type, without an outer `id` or `optional`.
    package internal(set) var type: ParquetType
    /// The location of the field's cells.
    package internal(set) var slot: ParquetSlot
    /// The fields of a group, the element of a list, or the entry of a map, which is a required
    /// group of the key and the value.
    package internal(set) var children: [ParquetNode] = []

    /// The type, with `optional` if the field can be null.
    var fieldType: ParquetType { slot.isOptional ? .optional(type) : type }
}
