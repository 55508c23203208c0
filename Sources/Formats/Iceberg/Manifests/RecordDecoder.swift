import KafkaText
import SchemaLanguages

/// An Avro type reduced to its encoding, with Iceberg's field IDs in place of names.
indirect enum AvroShape {
    /// A field of a record. Its ID is -1 if the schema states none.
    typealias Field = (id: Int, shape: AvroShape)

    case null, boolean, varint, float, double, bytes
    case fixed(Int)
    case union([AvroShape])
    case array(AvroShape)
    case record([Field])

    /// Expands the named types of a schema, which therefore must not be recursive.
    init(_ schema: AvroSchema) throws(DataError) {
        var left = IcebergLimits.fields
        func shape(_ type: AvroType, _ depth: Int) throws(DataError) -> AvroShape {
            left -= 1
            guard left >= 0, depth <= IcebergLimits.depth else {
                throw DataError("the Avro schema is too large, too deep or recursive")
            }
            switch type {
            case .primitive(.null, _): return .null
            case .primitive(.boolean, _): return .boolean
            case .primitive(.int, _), .primitive(.long, _): return .varint
            case .primitive(.float, _): return .float
            case .primitive(.double, _): return .double
            case .primitive(.bytes, _), .primitive(.string, _): return .bytes
            case .array(let element, _): return .array(try shape(element, depth + 1))
            case .map(let value, _):
                return .array(.record([(-1, .bytes), (-1, try shape(value, depth + 1))]))
            case .union(let types):
                return .union(
                    try types.map { type throws(DataError) in try shape(type, depth + 1) })
            case .named(let name):
                switch schema.definitions[name]?.kind {
                case .fixed(let size): return .fixed(size)
                case .enumeration, nil: return .varint
                case .record(let fields, _):
                    return .record(
                        try fields.map { field throws(DataError) in
                            (
                                field.properties["field-id"]?.integer ?? -1,
                                try shape(field.type, depth + 1)
                            )
                        })
                }
            }
        }
        self = try shape(schema.root, 0)
    }
}

/// Decodes the records of a manifest or manifest list, whatever the order of their fields.
///
/// Each method takes the shape of the next value. It returns nil for null, and throws `DataError`
/// if the shape does not suit it or the data is corrupt.
struct RecordDecoder {
    private var cursor: AvroCursor
    /// The values that may still be visited. Null and empty records occupy no bytes, so the size of
    /// the input alone would not limit the work.
    private var steps: Int

    private static let corrupt = DataError("a record is truncated or corrupt")
    private static let mismatch = DataError("a field does not have the type that Iceberg specifies")

    private init(_ input: [UInt8]) {
        cursor = AvroCursor(input)
        steps = 8 * input.count + 64
    }

    /// Returns the records of a container file, each decoded by `read`.
    static func records<Record>(
        in file: [UInt8], byteLimit: Int = IcebergLimits.manifestBytes,
        _ read: (inout RecordDecoder, AvroShape) throws -> Record
    ) throws -> [Record] {
        var container = AvroContainer()
        let blocks = try container.blocks(in: file, isLast: true)
        guard let header = container.header else { throw corrupt }
        let shape = try AvroShape(try AvroSchema(header.schema, checks: .structure))
        var records: [Record] = []
        var left: Int = byteLimit
        for block in blocks {
            let input = try AvroFile.decompress(block.bytes, codec: header.codec, limit: left)
            left -= input.count
            guard left >= 0, block.count <= IcebergLimits.manifestEntries - records.count else {
                throw RecordEncoder.tooLarge
            }
            var decoder = RecordDecoder(input)
            for _ in 0..<block.count { records.append(try read(&decoder, shape)) }
            try decoder.cursor.expectEnd()
        }
        return records
    }

    /// Returns a value that must not be null or absent.
    static func required<Value>(_ value: Value?, _ name: StaticString) throws(DataError) -> Value {
        guard let value else { throw DataError("a record has no valid \(name)") }
        return value
    }

    /// Selects the branch of a union, and counts the step.
    private mutating func resolve(_ shape: AvroShape) throws(DataError) -> AvroShape {
        steps -= 1
        guard steps >= 0 else { throw Self.corrupt }
        guard case .union(let branches) = shape else { return shape }
        return branches[try cursor.branch(of: branches.count)]
    }

    private mutating func fixed(_ count: Int) throws(DataError) -> [UInt8] {
        let range = try cursor.fixed(count)
        return Array(cursor.bytes[range])
    }

    /// Reads a primitive value of any type.
    mutating func literal(_ shape: AvroShape) throws(DataError) -> IcebergLiteral? {
        switch try resolve(shape) {
        case .null: return nil
        case .varint: return .integer(Int64(try cursor.long()))
        case .boolean: return .boolean(try cursor.byte() != 0)
        case .float: return try IcebergLiteral(bytes: try fixed(4), type: .float)
        case .double: return try IcebergLiteral(bytes: try fixed(8), type: .double)
        case .bytes: return .bytes(Array(try cursor.content()))
        case .fixed(let size): return .bytes(try fixed(size))
        case .union, .array, .record: throw Self.mismatch
        }
    }

    /// Reads an int or a long.
    mutating func integer<Number: SignedInteger>(_ shape: AvroShape) throws(DataError) -> Number? {
        guard let value = try literal(shape) else { return nil }
        guard case .integer(let number) = value else { throw Self.mismatch }
        return Number(number)
    }

    /// Reads a boolean.
    mutating func boolean(_ shape: AvroShape) throws(DataError) -> Bool? {
        guard let value = try literal(shape) else { return nil }
        guard case .boolean(let flag) = value else { throw Self.mismatch }
        return flag
    }

    /// Reads bytes.
    mutating func bytes(_ shape: AvroShape) throws(DataError) -> [UInt8]? {
        guard let value = try literal(shape) else { return nil }
        guard case .bytes(let bytes) = value else { throw Self.mismatch }
        return bytes
    }

    /// Reads a string, which must be valid UTF-8.
    mutating func string(_ shape: AvroShape) throws(DataError) -> String? {
        guard let bytes = try bytes(shape) else { return nil }
        return try Self.required(String(validating: bytes, as: UTF8.self), "UTF-8")
    }

    /// Starts a record, and returns its fields, which the caller reads or skips in order.
    mutating func fields(_ shape: AvroShape) throws(DataError) -> [AvroShape.Field] {
        guard case .record(let fields) = try resolve(shape) else { throw Self.mismatch }
        return fields
    }

    /// Reads an array whose elements `read` decodes.
    mutating func array<Element>(
        _ shape: AvroShape, _ read: (inout Self, AvroShape) throws -> Element?
    ) throws -> [Element]? {
        switch try resolve(shape) {
        case .null: return nil
        case .array(let element):
            var elements: [Element] = []
            while let count = try blockCount() {
                for _ in 0..<count {
                    elements.append(try Self.required(try read(&self, element), "list element"))
                }
            }
            return elements
        default: throw Self.mismatch
        }
    }

    /// Reads a map with integer keys, which is an array of records with a key and a value.
    mutating func map<Value>(_ shape: AvroShape, _ read: (inout Self, AvroShape) throws -> Value?)
        throws -> [Int: Value]
    {
        let pairs = try array(shape) { decoder, shape -> (Int, Value)? in
            let fields = try decoder.fields(shape)
            guard fields.count == 2, let key: Int = try decoder.integer(fields[0].shape) else {
                return nil
            }
            return try read(&decoder, fields[1].shape).map { (key, $0) }
        }
        return Dictionary(pairs ?? []) { $1 }
    }

    /// Returns the number of elements in an array's next block, or nil at its end.
    private mutating func blockCount() throws(DataError) -> Int? {
        guard let count = try cursor.blockCount() else { return nil }
        guard count <= steps else { throw Self.corrupt }
        return count
    }

    /// Consumes a value of any shape.
    mutating func skip(_ shape: AvroShape) throws(DataError) {
        switch try resolve(shape) {
        case .null: break
        case .varint: _ = try cursor.long()
        case .boolean: _ = try cursor.fixed(1)
        case .float: _ = try cursor.fixed(4)
        case .double: _ = try cursor.fixed(8)
        case .bytes: _ = try cursor.lengthPrefixed()
        case .fixed(let size): _ = try cursor.fixed(size)
        case .union: throw Self.mismatch
        case .record(let fields): for field in fields { try skip(field.shape) }
        case .array(let element):
            while let count = try blockCount() { for _ in 0..<count { try skip(element) } }
        }
    }
}
