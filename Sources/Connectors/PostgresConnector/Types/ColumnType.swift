import ChangeCapture
import ConnectCore
import KafkaText
import PostgresWire

/// Maps a column's values to Connect values, with the same types, schema names and formats as
/// Debezium's connector.
struct ColumnType: Sendable {
    /// Parses a value from its text format. Throws if the field cannot represent it.
    typealias Reader = @Sendable (ArraySlice<UInt8>) throws(DataError) -> ConnectValue

    /// The column's Connect schema, before it is marked as optional.
    var schema: SchemaBuilder
    var read: Reader
    /// The value that is written for a NOT NULL column whose value is not in the WAL.
    var zero: ConnectValue
    /// The text of the schema's default if the column's default is computed; nil if the schema has
    /// no default at all.
    var computedDefault: String?
    /// Whether the type is `hstore`, whose placeholder is a key with a value.
    var isHStore = false

    /// Creates a type from its parts.
    init(_ schema: SchemaBuilder, zero: ConnectValue, _ read: @escaping Reader) {
        self.schema = schema
        self.read = read
        self.zero = zero
    }

    /// Creates a type that parses the text and converts the result as all databases do.
    init<Input>(
        _ field: FieldType<Input>,
        _ parse: @escaping @Sendable (ArraySlice<UInt8>) throws(DataError) -> Input
    ) {
        let convert = field.convert
        self.init(field.schema, zero: field.zero) { text throws(DataError) in
            try convert(try parse(text))
        }
    }

    /// Maps a PostgreSQL type to its Connect type. Returns nil for a type whose columns are omitted
    /// from records.
    init?(_ oid: UInt32, _ modifier: Int32, _ types: PostgresTypes, _ options: TypeOptions) {
        guard let (entry, modifier) = types.resolve(oid, modifier) else { return nil }
        if entry.element != 0 {
            guard let element = ColumnType(entry.element, modifier, types, options) else {
                return nil
            }
            self = .array(of: element, rejectsNested: options.rejectsNestedArrays)
            return
        }
        let known: ColumnType? =
            switch entry.kind {
            case "e": .text(SemanticTypes.enumeration(allowed: entry.labels))
            case "r": .text()
            case "b": ColumnType(base: entry.name, modifier, options)
            default: nil
            }
        guard let known else {
            guard options.includesUnknown else { return nil }
            self.init(options.modes.bytes) { Array($0) }
            return
        }
        self = known
        // As in Debezium, the schema of a domain has no default.
        guard types.declaredName(of: oid) == entry.name else { return }
        computedDefault = entry.kind == "e" ? "" : Self.computedDefaults[entry.name]
    }

    private init?(base name: String, _ modifier: Int32, _ options: TypeOptions) {
        switch name {
        case "bool": self = .boolean(true: "t")
        case "bit" where modifier == 1, "varbit" where modifier == 1: self = .boolean(true: "1")
        case "bit", "varbit":
            let schema = SemanticTypes.bits(length: Int(modifier < 0 ? .max : modifier))
            self.init(schema, zero: .bytes([])) { .bytes(ColumnText.bits($0)) }
        case "int2": self = .number(.int16, .int16(0)) { Int16($0).map { .int16($0) } }
        case "int4": self = .number(.int32, .int32(0)) { Int32($0).map { .int32($0) } }
        case "int8", "oid": self = .number(.int64, .int64(0)) { Int64($0).map { .int64($0) } }
        case "float4": self = .number(.float32, .float32(0)) { Float($0).map { .float32($0) } }
        case "float8": self = .number(.float64, .float64(0)) { Double($0).map { .float64($0) } }
        case "numeric":
            let type = options.modes.decimal(
                precision: Int((modifier - 4) >> 16),
                scale: modifier < 0 ? nil : Self.scale(modifier))
            self.init(type) { String(decoding: $0, as: UTF8.self) }
        case "money":
            self.init(options.modes.decimal(precision: nil, scale: 2)) { text in
                String(decoding: text.filter { !"$,".utf8.contains($0) }, as: UTF8.self)
            }
        case "bytea": self.init(options.modes.bytes) { ColumnText.bytes($0) }
        case "date", "time", "timetz", "timestamp", "timestamptz", "interval":
            self = .time(name, modifier, options)
        case "hstore": self = .hstore(options.hstores)
        case "point": self = .point
        case "geometry": self = .geometry("Geometry")
        case "geography": self = .geometry("Geography")
        case "vector": self = .vector("DoubleVector", .float64) { Double($0).map { .float64($0) } }
        case "halfvec": self = .vector("FloatVector", .float32) { Float($0).map { .float32($0) } }
        default:
            guard let name = Self.texts[name] else { return nil }
            self = name.map { .text(SemanticTypes.data($0)) } ?? .text()
        }
    }

    /// Returns the scale in the modifier of a `numeric` column, which has 11 bits with a sign.
    static func scale(_ modifier: Int32) -> Int32 { (((modifier - 4) & 0x7ff) ^ 1024) - 1024 }

    /// The types whose values remain strings, with their names in `io.debezium.data`.
    private static let texts: [String: String?] = [
        "bpchar": nil, "varchar": nil, "text": nil, "citext": nil, "name": nil, "char": nil,
        "inet": nil, "cidr": nil, "macaddr": nil, "macaddr8": nil, "isbn": nil, "json": "Json",
        "jsonb": "Json", "xml": "Xml", "uuid": "Uuid", "ltree": "Ltree", "tsvector": "Tsvector",
    ]

    /// The types whose schemas have defaults, each with the stand-in for a computed default.
    private static let computedDefaults = [
        "bool": "f", "bit": "00", "varbit": "0", "int2": "0", "int4": "0", "int8": "0",
        "float4": "0", "float8": "0", "numeric": "0.0", "bpchar": "", "varchar": "", "text": "",
        "json": "{}", "jsonb": "{}", "xml": "", "uuid": "00000000-0000-0000-0000-000000000000",
        "date": "1970-01-01", "time": "00:00:00", "timestamp": "1970-01-01 00:00:00",
        "timestamptz": "1970-01-01 00:00:00+00", "interval": "PT0S",
    ]

    private static func text(_ schema: SchemaBuilder = SchemaBuilder(SchemaType.string))
        -> ColumnType
    {
        ColumnType(schema, zero: .string("")) { .string(String(decoding: $0, as: UTF8.self)) }
    }

    private static func boolean(true letter: Unicode.Scalar) -> ColumnType {
        ColumnType(SchemaBuilder(SchemaType.boolean), zero: .boolean(false)) {
            .boolean($0.first == UInt8(ascii: letter))
        }
    }

    private static func number(
        _ type: SchemaType, _ zero: ConnectValue,
        _ read: @escaping @Sendable (String) -> ConnectValue?
    ) -> ColumnType {
        ColumnType(SchemaBuilder(type), zero: zero) { text throws(DataError) in
            if let value = read(String(decoding: text, as: UTF8.self)) { return value }
            throw DataError("it is not a valid \(type.rawValue)")
        }
    }

    // MARK: Collections

    private static func array(of element: ColumnType, rejectsNested: Bool) -> ColumnType {
        var items = element.schema
        items.isOptional = true
        let schema = (try? items.build()) ?? .optionalString
        let read = element.read
        return ColumnType(SchemaBuilder(array: schema), zero: .array([])) {
            text throws(DataError) in
            var values: [ConnectValue] = []
            for item in ColumnText.elements(text) {
                // Multidimensional arrays are not supported: their nested arrays become null.
                if let item, !item.isArray {
                    values.append(try read(item.text[...]).fitted(to: schema))
                } else if item != nil, rejectsNested {
                    throw DataError(
                        "the array has several dimensions; convert the column to jsonb, or add it "
                            + "to column.exclude.list")
                } else {
                    values.append(.null)
                }
            }
            return .array(values)
        }
    }

    private static func hstore(_ mode: TypeOptions.HStores) -> ColumnType {
        var type =
            switch mode {
            case .json:
                ColumnType(SemanticTypes.data("Json"), zero: "{}") {
                    .string(
                        String(
                            decoding: PlainJSON.bytes(.map(ConnectMap(hstore: $0))), as: UTF8.self))
                }
            case .map:
                ColumnType(SchemaBuilder(map: .string, .optionalString), zero: .map([:])) {
                    .map(ConnectMap(hstore: $0))
                }
            }
        type.isHStore = true
        return type
    }

    /// A vector of the extension pgvector, such as `[1,2.5]`.
    private static func vector(
        _ name: String, _ element: ConnectSchema,
        _ read: @escaping @Sendable (String) -> ConnectValue?
    ) -> ColumnType {
        var schema = SemanticTypes.data(name, .array)
        schema.valueSchema = element
        return ColumnType(schema, zero: .array([])) { text throws(DataError) in
            let parts = text.dropFirst().dropLast().split(separator: UInt8(ascii: ","))
            let values = parts.compactMap { read(String(decoding: $0, as: UTF8.self)) }
            guard values.count == parts.count else { throw DataError("it is not a valid vector") }
            return .array(values)
        }
    }

    // MARK: Geometry

    private static var point: ColumnType {
        ColumnType(SemanticTypes.point) { text throws(DataError) in
            let numbers = String(decoding: text.dropFirst().dropLast(), as: UTF8.self)
                .split(separator: ",").compactMap { Double($0) }
            guard numbers.count == 2 else { throw DataError("it is not a valid point") }
            return (numbers[0], numbers[1], nil)
        }
    }

    /// A value of the extension PostGIS, whose text is its extended WKB in hexadecimal digits.
    private static func geometry(_ name: String) -> ColumnType {
        ColumnType(SemanticTypes.geometry(name)) { text throws(DataError) in
            guard let wkb = Hex.decode(text), wkb.count >= 9 else {
                throw DataError("it is not valid extended WKB")
            }
            func word(at start: Int) -> UInt32 {
                let big = wkb[start..<start + 4].reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
                return wkb[0] == 0 ? big : big.byteSwapped
            }
            let hasReferenceSystem = word(at: 1) & 0x2000_0000 != 0
            return (wkb, hasReferenceSystem ? Int32(bitPattern: word(at: 5)) : nil)
        }
    }
}

extension ConnectMap {
    /// Parses an hstore. Its entries are in the order of the JDBC driver's hash map.
    fileprivate init(hstore text: ArraySlice<UInt8>) {
        let entries = ColumnText.hstore(text).map {
            Entry(.string($0.key), $0.value.map(ConnectValue.string) ?? .null)
        }
        self = JavaHashOrder.filled(entries)
    }
}
