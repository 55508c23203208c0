import MartletConnect

/// A file's schema: its columns, and how records are assembled from them.
struct ParquetSchema {
    struct Column {
        let path: [String]
        let type: ColumnType
        /// The maximum definition and repetition levels.
        let definition: Int
        let repetition: Int
    }

    /// A part of a record.
    struct Node {
        indirect enum Kind {
            case column(Int)
            case group([Node])
            case list(Node)
            case map(key: Node, value: Node)
        }

        let schema: ConnectSchema
        let kind: Kind
        /// The columns of the value and its descendants.
        let columns: Range<Int>
        /// The lowest definition level at which the value is not null.
        let definition: Int
        /// The repetition level of a list's or map's elements.
        let repetition: Int
    }

    private(set) var columns: [Column] = []
    /// The root node.
    private(set) var record: Node

    /// The placeholder names that writers give to unnamed records.
    private static let emptyNames: Set<String> = [
        "schema", "root", "m", "spark_schema", "duckdb_schema", "arrow_schema", "hive_schema",
        "ConnectDefault",
    ]
    private static let depthLimit = 64

    /// - Parameter elements: the footer's schema elements, depth-first with parents before
    ///   children.
    /// - Throws: `DataError` for an invalid schema.
    init(_ elements: [ThriftValue]) throws(DataError) {
        var reader = Reader(rest: elements[...])
        let root = try reader.element()
        let fields = try reader.children(of: root, path: [], definition: 0, repetition: 0, depth: 0)
        let name = root.text(4).flatMap { Self.emptyNames.contains($0) ? nil : $0 }
        record = try Self.group(fields, name: name, Level(definition: 0, repetition: 0))
        columns = reader.columns
        guard reader.rest.isEmpty else {
            throw DataError("its schema has parts that belong nowhere")
        }
        guard !columns.isEmpty else { throw DataError("it has no columns") }
    }

    private typealias Field = (name: String, node: Node)

    private struct Level {
        let definition: Int
        let repetition: Int
    }

    private static func group(
        _ fields: [Field], name: String?, _ level: Level
    ) throws(DataError) -> Node {
        var builder = SchemaBuilder(.struct)
        builder.name = name
        for field in fields { builder.field(field.name, field.node.schema) }
        let first = fields.first?.node.columns.lowerBound ?? 0
        return Node(
            schema: try builder.build(), kind: .group(fields.map(\.node)),
            columns: first..<(fields.last?.node.columns.upperBound ?? first),
            definition: level.definition, repetition: level.repetition)
    }

    /// Walks through the elements.
    private struct Reader {
        var rest: ArraySlice<ThriftValue>
        var columns: [Column] = []

        mutating func element() throws(DataError) -> ThriftValue {
            guard let element = rest.popFirst() else {
                throw DataError("its schema has fewer parts than it says")
            }
            return element
        }

        mutating func children(
            of group: ThriftValue, path: [String], definition: Int, repetition: Int, depth: Int
        ) throws(DataError) -> [Field] {
            guard depth < depthLimit else { throw DataError("its schema is nested too deeply") }
            var fields: [Field] = []
            for _ in 0..<max(0, group.number(5) ?? 0) {
                let child = try element()
                let name = child.text(4) ?? ""
                fields.append(
                    (name, try node(child, path + [name], definition, repetition, depth + 1)))
            }
            return fields
        }

        /// Reads a field that is required, optional, or repeated (an unannotated list).
        private mutating func node(
            _ element: ThriftValue, _ path: [String], _ definition: Int, _ repetition: Int,
            _ depth: Int
        ) throws(DataError) -> Node {
            switch element.number(3) {
            case 1:
                let node = try value(element, path, definition + 1, repetition, depth)
                return Node(
                    schema: .optional(node.schema), kind: node.kind, columns: node.columns,
                    definition: node.definition, repetition: node.repetition)
            case 2:
                let inner = try value(element, path, definition + 1, repetition + 1, depth)
                return Self.makeList(inner, definition, repetition + 1)
            default: return try value(element, path, definition, repetition, depth)
            }
        }

        private static func makeList(_ element: Node, _ definition: Int, _ repetition: Int) -> Node
        {
            Node(
                schema: .array(element.schema), kind: .list(element), columns: element.columns,
                definition: definition, repetition: repetition)
        }

        private mutating func value(
            _ element: ThriftValue, _ path: [String], _ definition: Int, _ repetition: Int,
            _ depth: Int
        ) throws(DataError) -> Node {
            let level = Level(definition: definition, repetition: repetition)
            guard (element.number(5) ?? 0) > 0 else {
                let type = try ColumnType(element)
                columns.append(
                    Column(path: path, type: type, definition: definition, repetition: repetition))
                return Node(
                    schema: type.schema, kind: .column(columns.count - 1),
                    columns: columns.count - 1..<columns.count, definition: definition,
                    repetition: repetition)
            }
            let meaning = element[10]?.choice?.id
            let isList = meaning == 3 || element.number(6) == 3
            let isMap = meaning == 2 || [1, 2].contains(element.number(6))
            if isList || isMap, element.number(5) == 1, rest.first?.number(3) == 2 {
                let repeated = try self.element()
                let inner = path + [repeated.text(4) ?? ""]
                return try isMap
                    ? map(repeated, inner, level, depth) : list(repeated, inner, level, depth)
            }
            let fields = try children(
                of: element, path: path, definition: definition, repetition: repetition,
                depth: depth)
            return try group(fields, name: nil, level)
        }

        /// Reads a list. Elements are wrapped in a repeated group; in older files, the repeated
        /// field may itself be the element.
        private mutating func list(
            _ repeated: ThriftValue, _ path: [String], _ level: Level, _ depth: Int
        ) throws(DataError) -> Node {
            let (definition, repetition) = (level.definition + 1, level.repetition + 1)
            let (name, outer) = (repeated.text(4) ?? "", path.dropLast().last ?? "")
            let isElement =
                repeated.number(5) != 1 || name == "array" || name == "\(outer)_tuple"
            let element: Node
            if isElement {
                element = try value(repeated, path, definition, repetition, depth + 1)
            } else {
                let child = try self.element()
                element = try node(
                    child, path + [child.text(4) ?? ""], definition, repetition, depth + 1)
            }
            return Self.makeList(element, level.definition, repetition)
        }

        private mutating func map(
            _ entry: ThriftValue, _ path: [String], _ level: Level, _ depth: Int
        ) throws(DataError) -> Node {
            let fields = try children(
                of: entry, path: path, definition: level.definition + 1,
                repetition: level.repetition + 1, depth: depth + 1)
            guard fields.count == 2 else {
                throw DataError("the map \(path.joined(separator: ".")) has no key and value")
            }
            let (key, value) = (fields[0].node, fields[1].node)
            return Node(
                schema: .map(key.schema, value.schema), kind: .map(key: key, value: value),
                columns: key.columns.lowerBound..<value.columns.upperBound,
                definition: level.definition, repetition: level.repetition + 1)
        }
    }
}
