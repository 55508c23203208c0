/// The logical type of a field. A field is required unless its type is `optional`.
package indirect enum ParquetType: Sendable, Equatable {
    /// A named member of a group.
    package struct Field: Sendable, Equatable {
        package let name: String
        package let type: ParquetType

        package init(_ name: String, _ type: ParquetType) { (self.name, self.type) = (name, type) }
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
    case group([Field])
    case list(ParquetType)
    /// A map with these key and value types. Its `ParquetValue` is a list of key-value groups.
    case map(ParquetType, ParquetType)
    case optional(ParquetType)

    var isOptional: Bool { if case .optional = self { true } else { false } }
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
enum PhysicalType: Int { case boolean, int32, int64, int96, float, double, bytes, fixedBytes }

/// A field in the tree of a Parquet schema, with the leaf columns that store its values.
struct ParquetNode {
    indirect enum Kind {
        case column(Int)
        case group([ParquetNode])
        case list(ParquetNode)
    }

    var type: ParquetType
    let kind: Kind
    /// The columns of the field and its descendants.
    let columns: Range<Int>
    /// The lowest definition level at which the value is not null.
    let definition: Int
    /// The repetition level of the field or, for a list, of its elements.
    let repetition: Int
}
