import Iceberg
import KafkaText
import SchemaLanguages

/// A compiled schema of records, with its plan for the table's current schema.
final class RecordFormat {
    /// The part of a record that has the format.
    enum Role: String {
        case key, value
        /// A value that is a Debezium envelope.
        case change
    }

    let shapes: Shapes
    /// The type of the whole value.
    let root: Shapes.Field
    /// The shape whose fields are the columns: Debezium's `after`, the root, or a record that has
    /// the root as its field `key` or `value`.
    let row: Int
    /// Whether `row` is that last kind.
    let isWrapped: Bool
    /// The plan; nil if the table lacks columns that `row` declares.
    var plan: SharedPlan?
    /// The version of the table's schema that `plan` was compiled for.
    var version = -1
    /// How keys of this format are compared; nil until the first one.
    var keyFields: KeyFields?

    init(_ shapes: Shapes, root: Shapes.Field, role: Role = .value, isJSON: Bool = false) {
        let isChange = role == .change
        var shapes = shapes
        shapes.isJSON = isJSON
        let isRecord = { (shape: Shape) in
            [.record, .union, .any].contains(shape.kind) && shape.meaning == .plain
        }
        if shapes[root.shape].meaning == .presence { shapes[root.shape].meaning = .plain }
        isWrapped = !isChange && !isRecord(shapes[root.shape])
        if isChange {
            let after = shapes.member(named: "after", of: shapes[root.shape])
            row = isRecord(shapes[after]) ? after : Shapes.any
        } else {
            row = isWrapped ? shapes.add(.record, of: [(role.rawValue, root)]) : root.shape
        }
        self.shapes = shapes
        self.root = root
    }

    /// Creates the format of the values that the mapper itself supplies for these columns.
    convenience init(columns: some Sequence<IcebergField>) {
        var shapes = Shapes()
        let root = shapes.add(.structure(Array(columns)))
        self.init(shapes, root: .init(shape: root))
    }
}

/// Recognizes the format of each value, decodes it, and caches the compiled schemas.
struct RecordFormats {
    /// Why a value was not decoded.
    enum Failure: Error {
        case bad(DataError)
        /// The registry has no usable schema with the ID.
        case unknown(DataError)
        case unavailable(String)
    }

    private final class Registered {
        let schema: ParsedSchema
        /// The formats by Protobuf's message indexes, and the one for none or for `[0]`.
        var formats: [[Int]: Result<RecordFormat, DataError>] = [:]
        var first: RecordFormat?

        init(_ schema: ParsedSchema) { self.schema = schema }
    }

    private let role: RecordFormat.Role
    private let plain: RecordFormat
    private var registered: [SchemaID: Registered] = [:]
    /// The formats of JsonConverter's schemas, by their text; nil for other text.
    private var connect: [[UInt8]: RecordFormat?] = [:]
    /// The bytes before the payload of JsonConverter's last value, and its format.
    private var lastEnvelope: (prefix: [UInt8], format: RecordFormat)?
    /// The number of cached formats, where each 64 KiB of JsonConverter's schemas counts as one.
    private(set) var count = 0

    init(_ role: RecordFormat.Role) {
        self.role = role
        plain = RecordFormat(Shapes(), root: .init(shape: Shapes.any), isJSON: true)
    }

    /// Decodes a key or value. Returns nil for JsonConverter's form of a tombstone.
    ///
    /// - Parameter header: the content of the header with the schema's ID, if there is one.
    mutating func decode(
        _ input: [UInt8], header: [UInt8]?, schemas: some SchemaLookup, into values: inout Values
    ) throws(Failure) -> (Value, RecordFormat)? {
        if count > RowLimits.schemas { self = RecordFormats(role) }
        values.reset(to: input)
        guard header != nil || input.first == 0 else {
            do { return try json(input, &values) } catch { throw .bad(error) }
        }
        guard let id = SchemaID(prefixOf: header ?? input) else {
            let reason =
                header == nil
                ? "the value ends within its schema ID"
                : "the header \(SchemaID.valueHeader) has no valid schema ID"
            throw .bad(DataError(reason))
        }
        let entry = try lookUp(id, schemas)
        do { return try decode(input, header, after: id.length, entry, &values) } catch {
            throw .bad(DataError("schema ID \(id): \(error)"))
        }
    }

    private mutating func lookUp(_ id: SchemaID, _ schemas: some SchemaLookup) throws(Failure)
        -> Registered
    {
        if let known = registered[id] { return known }
        switch schemas.schema(id, isKey: role == .key) {
        case .invalid(let reason): throw .unknown(DataError("schema ID \(id): \(reason)"))
        case .unrelated: throw .bad(DataError("schema ID \(id) is not one of the topic's"))
        case .unavailable(let reason): throw .unavailable(reason)
        case .found(let schema):
            let entry = Registered(schema)
            registered[id] = entry
            if schema.language == .protobuf { count += 1 }
            return entry
        }
    }

    /// - Parameter length: the bytes of the schema's ID, which Protobuf's message indexes follow.
    private mutating func decode(
        _ input: [UInt8], _ header: [UInt8]?, after length: Int, _ entry: Registered,
        _ values: inout Values
    ) throws(DataError) -> (Value, RecordFormat) {
        let language = entry.schema.language
        let prefix = header ?? input
        var start = language == .protobuf ? length + 1 : length
        var known = entry.first
        if language == .protobuf, prefix.count <= length || prefix[length] != 0 {
            let padded = MessagePrefix(schemaID: 0).bytes + prefix[length...].prefix(1024)
            guard let (read, count) = MessagePrefix.read(padded, hasIndexes: true) else {
                throw DataError("the value has no valid Protobuf message indexes")
            }
            start = count
            known = try format(entry, read.messageIndexes)
        }
        if header != nil { start = 0 }
        let format = if let known { known } else { try format(entry, [0]) }
        if language == .avro {
            var decoder = AvroValueDecoder(input, from: start, format.shapes)
            return (try decoder.decode(format.root, into: &values), format)
        }
        if language == .protobuf {
            var decoder = ProtobufValueDecoder(input, from: start, format.shapes)
            return (try decoder.decode(format.root, into: &values), format)
        }
        var reader = JSONReader(input.span)
        var schemaText = Range<Int>?.none
        reader.position = start
        reader.skipByteOrderMark()
        let value = try values.json(&reader, schemaText: &schemaText)
        try reader.end()
        return (value, format)
    }

    private mutating func format(_ entry: Registered, _ indexes: [Int]) throws(DataError)
        -> RecordFormat
    {
        if let known = entry.formats[indexes] { return try known.get() }
        count += 1
        let result = Result { () throws(DataError) in try compile(entry.schema, indexes) }
        entry.formats[indexes] = result
        if indexes == [0] { entry.first = try result.get() }
        return try result.get()
    }

    private func compile(_ schema: ParsedSchema, _ indexes: [Int]) throws(DataError) -> RecordFormat
    {
        switch schema {
        case .avro(let schema):
            var compiler = AvroShapes(schema)
            let root = try compiler.field(schema.root)
            return RecordFormat(compiler.shapes, root: root, role: role)
        case .json(let schema):
            var compiler = JSONShapes(schema)
            let root = Shapes.Field(shape: try compiler.shape())
            return RecordFormat(compiler.shapes, root: root, role: role, isJSON: true)
        case .protobuf(let schema):
            guard let name = schema.message(at: indexes) else {
                throw DataError("the schema has no message at the indexes \(indexes)")
            }
            var compiler = ProtobufShapes(schema)
            let root = Shapes.Field(shape: try compiler.shape("." + name, in: ""))
            return RecordFormat(compiler.shapes, root: root, role: role)
        }
    }

    // MARK: JSON without a registry

    private mutating func json(_ input: [UInt8], _ values: inout Values) throws(DataError)
        -> (Value, RecordFormat)?
    {
        var reader = JSONReader(input.span)
        var schemaText = Range<Int>?.none
        // JsonConverter repeats the schema in each value, where it is most of the bytes.
        if let (prefix, format) = lastEnvelope,
            input.span.extracting(first: prefix.count).equals(prefix.span)
        {
            reader.position = prefix.count
            let payload = try values.json(&reader, depth: 1, schemaText: &schemaText)
            if reader.peek() == .closingBrace, reader.position == input.count - 1 {
                return payload.kind == .null ? nil : (payload, format)
            }
            values.reset(to: input)
            reader.position = 0
        }
        reader.skipByteOrderMark()
        guard reader.peek() == .brace else {
            let head = Hex.encode(input.prefix(values.hidesContent ? 1 : 8))
            let start = input.isEmpty ? "is empty" : "starts with 0x\(head)"
            throw DataError(
                "the value \(start), and is neither a JSON object nor in the schema registry's "
                    + "wire format; martlet.table.format=raw stores any bytes")
        }
        let object = try values.json(&reader, schemaText: &schemaText)
        try reader.end()
        guard let schemaText, object.count == 4,
            let key = values.children(of: object).enumerated().first(where: {
                $0 % 2 == 0 && values.equals(values[$1], "payload")
            }), let format = format(connectSchema: Array(input[schemaText]))
        else { return (object, plain) }
        let payload = values[values[key.element].next]
        let opening = Array(#"{"schema":"#.utf8) + input[schemaText] + #","payload":"#.utf8
        if input.starts(with: opening) { lastEnvelope = (opening, format) }
        return payload.kind == .null ? nil : (payload, format)
    }

    private mutating func format(connectSchema text: [UInt8]) -> RecordFormat? {
        if let known = connect[text] { return known }
        // Text that is not a Connect schema is an ordinary field, whose column reports any error.
        guard let json = try? JSONValue(parsing: text) else { return nil }
        var shapes = Shapes()
        let format = shapes.add(connectSchema: json).map {
            RecordFormat(shapes, root: .init(shape: $0), role: role, isJSON: true)
        }
        count += 1 + text.count >> 16
        connect[text] = json == .null ? plain : format
        return json == .null ? plain : format
    }
}

extension JSONReader {
    /// Skips UTF-8's byte order mark, which .NET and PowerShell write by default.
    fileprivate mutating func skipByteOrderMark() {
        if peek() == 0xef, starts(with: [0xef, 0xbb, 0xbf]) { position += 3 }
    }
}
