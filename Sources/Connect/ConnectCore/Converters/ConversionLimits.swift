/// Bounds the work of turning a registered schema into a Connect schema.
///
/// Connect has no named types, so each use of one is written out in full: a short schema in which
/// every level uses the previous one twice grows exponentially.
struct SchemaBudget {
    /// Maximum size in bytes of a schema after all references to named types are expanded, as
    /// estimated by `ConnectSchema.expandedSize`.
    static let maxSize = 8 << 20
    /// Maximum nesting depth of a schema, and of a schemaless value.
    static let maxDepth = 200

    private var used = 0

    /// Adds the size of a newly built schema to the total for this conversion, and returns the
    /// schema.
    ///
    /// - Throws: `DataError` if the total exceeds `maxSize` or the nesting exceeds `maxDepth`.
    mutating func admit(_ schema: ConnectSchema) throws(DataError) -> ConnectSchema {
        try Self.check(depth: schema.depth)
        try charge(schema.expandedSize > Self.maxSize ? schema.expandedSize : schema.ownSize)
        return schema
    }

    /// Adds `size` to the total for this conversion, and throws if it exceeds `maxSize`. Steps that
    /// build no schema also count, which bounds the conversion's time.
    mutating func charge(_ size: Int) throws(DataError) {
        used += size
        guard used <= Self.maxSize else {
            throw DataError(
                "the schema exceeds \(Self.maxSize) bytes when all references to named types are "
                    + "expanded; simplify it"
            )
        }
    }

    /// - Throws: `DataError` beyond `maxDepth`.
    static func check(depth: Int) throws(DataError) {
        guard depth <= maxDepth else {
            throw DataError("the schema or value is nested deeper than \(maxDepth) levels")
        }
    }
}

/// Bounds the number of values that a converter creates from one record.
///
/// Absent fields, defaults and empty Avro records take no bytes, so the input's size alone does not
/// bound the result.
struct ValueBudget {
    /// The number of values that a record may decode to, regardless of its size.
    static let baseCount = 1_000_000
    /// The number of additional values that a record may decode to for each of its bytes.
    static let countPerByte = 16

    private let limit: Int
    private var used = 0

    /// Creates the budget for a record of `byteCount` bytes.
    init(byteCount: Int) { limit = Self.baseCount + Self.countPerByte * byteCount }

    /// Counts `count` values against the record's limit. Call it before allocating them.
    ///
    /// - Throws: `DataError` beyond the limit.
    mutating func charge(_ count: Int) throws(DataError) {
        guard count <= limit - used else {
            throw DataError(
                "the record expands to more than \(limit) values (\(Self.baseCount), plus "
                    + "\(Self.countPerByte) for each byte): split it")
        }
        used += count
    }
}

extension ConnectValue {
    /// The value's cost against the limit on decoded values: 1 for itself and for each nested
    /// value, plus 1 for every 64 bytes of a string or byte array.
    var weight: Int {
        switch self {
        case .string(let text): 1 + text.utf8.count / 64
        case .bytes(let bytes): 1 + bytes.count / 64
        case .array(let elements): elements.reduce(1) { $0 + $1.weight }
        case .struct(let fields): fields.values.reduce(1) { $0 + $1.weight }
        case .map(let map): map.entries.reduce(1) { $0 + $1.key.weight + $1.value.weight }
        default: 1
        }
    }
}

extension SchemaBuilder {
    /// The approximate size in bytes of the schema's text, excluding nested schemas and the default
    /// value.
    var textSize: Int {
        let text = (name?.utf8.count ?? 0) + (doc?.utf8.count ?? 0)
        let ofParameters = parameters.reduce(0) {
            $0 + 8 + $1.name.utf8.count + $1.value.utf8.count
        }
        return 32 + text + ofParameters + fields.reduce(0) { $0 + 32 + $1.name.utf8.count }
    }
}
