import MartletConnect

/// The Parquet columns for a Connect schema, laid out as in parquet-avro. Lists have three levels,
/// as the specification requires.
struct ParquetLayout {
    /// The physical type. Raw values are the format's numbers.
    enum Storage: Int {
        case boolean = 0
        case int32 = 1
        case int64 = 2
        case float = 4
        case double = 5
        case bytes = 6
    }

    /// The logical type.
    enum Meaning {
        case text, list, map, date, time, timestamp
        case decimal(precision: Int, scale: Int)
    }

    /// A schema element. Elements are listed depth-first, parents before children.
    struct Element {
        /// Raw values are the format's numbers.
        enum Repetition: Int { case required, optional, repeated }

        let name: String
        let repetition: Repetition
        var storage: Storage?
        /// The number of children of a group.
        var childCount = 0
        var meaning: Meaning?
    }

    struct Column {
        let path: [String]
        let storage: Storage
        /// Whether the column holds strings, which often repeat.
        let isText: Bool
        /// The maximum definition and repetition levels.
        let definition: Int
        let repetition: Int
    }

    /// Maps a value to its columns.
    struct Node {
        indirect enum Kind {
            case column(Int, precision: Int?)
            case group([Node])
            case list(Node)
            case map(Node, Node)
        }

        let schema: ConnectSchema
        /// The columns of the value and its descendants.
        let columns: Range<Int>
        /// The repetition level of a list's elements.
        let repetition: Int
        let kind: Kind
    }

    private(set) var elements: [Element] = []
    private(set) var columns: [Column] = []
    /// The nodes of the record's top-level fields.
    private(set) var fields: [Node] = []

    /// The precision of decimals whose schema specifies none: the maximum that query engines can
    /// read.
    private static let usualPrecision = 38

    /// - Throws: `DataError` if the schema is not a struct, or has a struct without fields.
    init(_ schema: ConnectSchema) throws(DataError) {
        guard schema.type == .struct else {
            throw DataError(
                "ParquetFormat writes structs, the value's schema is \(schema); the transform "
                    + "HoistField makes one of it")
        }
        let name = schema.name ?? "ConnectDefault"
        elements.append(Element(name: name, repetition: .required))
        fields = try nodes(schema, at: 0, path: [], definition: 0, repetition: 0)
    }

    /// Lays out the fields of the struct whose element is at index `place`.
    private mutating func nodes(
        _ schema: ConnectSchema, at place: Int, path: [String], definition: Int, repetition: Int
    ) throws(DataError) -> [Node] {
        guard !schema.fields.isEmpty else {
            throw DataError(
                "Parquet has no structs without fields, such as "
                    + (path.isEmpty ? "the value" : path.joined(separator: ".")))
        }
        elements[place].childCount = schema.fields.count
        var nodes: [Node] = []
        for field in schema.fields {
            nodes.append(try node(field.name, field.schema, path, definition, repetition))
        }
        return nodes
    }

    private mutating func node(
        _ name: String, _ schema: ConnectSchema, _ outerPath: [String], _ outerDefinition: Int,
        _ repetition: Int
    ) throws(DataError) -> Node {
        let path = outerPath + [name]
        let definition = outerDefinition + (schema.isOptional ? 1 : 0)
        let (firstColumn, place) = (columns.count, elements.count)
        elements.append(
            Element(name: name, repetition: schema.isOptional ? .optional : .required))
        let kind: Node.Kind
        var inner = repetition
        switch schema.type {
        case .struct:
            kind = .group(
                try nodes(
                    schema, at: place, path: path, definition: definition, repetition: repetition))
        case .array:
            inner += 1
            elements[place].childCount = 1
            elements[place].meaning = .list
            elements.append(Element(name: "list", repetition: .repeated, childCount: 1))
            kind = .list(
                try node(
                    "element", schema.valueSchema ?? .optionalString, path + ["list"],
                    definition + 1, inner))
        case .map:
            inner += 1
            kind = try map(schema, at: place, path, definition + 1, inner)
        default:
            let (storage, meaning) = try Self.storage(schema)
            elements[place].storage = storage
            elements[place].meaning = meaning
            var precision: Int?
            if case .decimal(let digits, _)? = meaning { precision = digits }
            var isText = false
            if case .text? = meaning { isText = true }
            kind = .column(columns.count, precision: precision)
            columns.append(
                Column(
                    path: path, storage: storage, isText: isText, definition: definition,
                    repetition: repetition))
        }
        return Node(
            schema: schema, columns: firstColumn..<columns.count, repetition: inner, kind: kind)
    }

    /// Lays out a map. With non-string keys, it becomes a list of entries, as in Avro.
    private mutating func map(
        _ schema: ConnectSchema, at place: Int, _ path: [String], _ definition: Int,
        _ repetition: Int
    ) throws(DataError) -> Node.Kind {
        let keys = schema.keySchema ?? .string
        let values = schema.valueSchema ?? .optionalString
        let isMap = keys.type == .string && !keys.isOptional
        elements[place].childCount = 1
        elements[place].meaning = isMap ? .map : .list
        var names = [isMap ? "key_value" : "list"]
        elements.append(Element(name: names[0], repetition: .repeated, childCount: isMap ? 2 : 1))
        if !isMap {
            names.append("element")
            elements.append(Element(name: "element", repetition: .required, childCount: 2))
        }
        return .map(
            try node("key", keys, path + names, definition, repetition),
            try node("value", values, path + names, definition, repetition))
    }

    private static func storage(
        _ schema: ConnectSchema
    ) throws(DataError) -> (Storage, Meaning?) {
        switch schema.logicalType {
        case .decimal?:
            let digits = schema.parameter("connect.decimal.precision").flatMap { Int($0) }
            let scale = Int(try schema.decimalScale)
            guard scale >= 0 else {
                throw DataError("Parquet has no decimals with a negative scale (\(scale))")
            }
            return (.bytes, .decimal(precision: max(digits ?? usualPrecision, scale), scale: scale))
        case .date?: return (.int32, .date)
        case .time?: return (.int32, .time)
        case .timestamp?: return (.int64, .timestamp)
        case nil: break
        }
        switch schema.type {
        case .boolean: return (.boolean, nil)
        case .int64: return (.int64, nil)
        case .float32: return (.float, nil)
        case .float64: return (.double, nil)
        case .string: return (.bytes, .text)
        case .bytes: return (.bytes, nil)
        default: return (.int32, nil)
        }
    }
}
