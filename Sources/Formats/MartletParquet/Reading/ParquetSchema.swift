import KafkaText

/// A file's schema: its columns, and how records are assembled from them.
struct ParquetSchema {
    struct Column {
        let path: [String]
        let type: ColumnType
        /// The maximum definition and repetition levels.
        let definition: Int
        let repetition: Int
    }

    private(set) var columns: [Column] = []
    /// The root of the schema tree: the group of a record's top-level fields.
    private(set) var record: ParquetNode
    /// The name of the root; nil if it is a placeholder.
    let name: String?

    /// The placeholder names that writers give to unnamed records.
    private static let placeholderNames: Set<String> = [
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
        name = root.text(4).flatMap { Self.placeholderNames.contains($0) ? nil : $0 }
        record = Self.group(fields, Level(definition: 0, repetition: 0))
        columns = reader.columns
        guard reader.rest.isEmpty else {
            throw DataError("the Parquet schema has elements that belong to no group")
        }
        guard !columns.isEmpty else { throw DataError("the Parquet schema has no columns") }
    }

    private struct Level {
        let definition: Int
        let repetition: Int
    }

    private static func group(_ fields: [ParquetNode], _ level: Level) -> ParquetNode {
        let first = fields.first?.slot.columns.lowerBound ?? 0
        let slot = ParquetSlot(
            columns: first..<(fields.last?.slot.columns.upperBound ?? first),
            definition: level.definition, repetition: level.repetition)
        return ParquetNode(
            type: .group(fields.map { .init($0.name, $0.fieldType) }), slot: slot, children: fields)
    }

    /// Builds the schema tree and the column list from the footer's flat list of schema elements.
    private struct Reader {
        var rest: ArraySlice<ThriftValue>
        var columns: [Column] = []

        mutating func element() throws(DataError) -> ThriftValue {
            guard let element = rest.popFirst() else {
                throw DataError("the Parquet schema has fewer elements than its groups declare")
            }
            return element
        }

        mutating func children(
            of group: ThriftValue, path: [String], definition: Int, repetition: Int, depth: Int
        ) throws(DataError) -> [ParquetNode] {
            var fields: [ParquetNode] = []
            for _ in 0..<max(0, group.number(5) ?? 0) {
                let child = try element()
                let name = child.text(4) ?? ""
                var field = try node(child, path + [name], definition, repetition, depth + 1)
                field.name = name
                field.id = child.number(9)
                fields.append(field)
            }
            return fields
        }

        /// Reads a field that is required, optional, or repeated (an unannotated list).
        private mutating func node(
            _ element: ThriftValue, _ path: [String], _ definition: Int, _ repetition: Int,
            _ depth: Int
        ) throws(DataError) -> ParquetNode {
            switch element.number(3) {
            case 1:
                var node = try value(element, path, definition + 1, repetition, depth)
                node.slot.isOptional = true
                return node
            case 2:
                let inner = try value(element, path, definition + 1, repetition + 1, depth)
                return Self.makeList(inner, definition, repetition + 1)
            default: return try value(element, path, definition, repetition, depth)
            }
        }

        private static func makeList(_ element: ParquetNode, _ definition: Int, _ repetition: Int)
            -> ParquetNode
        {
            let slot = ParquetSlot(
                columns: element.slot.columns, definition: definition, repetition: repetition)
            return ParquetNode(type: .list(element.fieldType), slot: slot, children: [element])
        }

        private mutating func value(
            _ element: ThriftValue, _ path: [String], _ definition: Int, _ repetition: Int,
            _ depth: Int
        ) throws(DataError) -> ParquetNode {
            guard depth <= depthLimit else {
                throw DataError("the Parquet schema is nested too deeply")
            }
            let level = Level(definition: definition, repetition: repetition)
            guard (element.number(5) ?? 0) > 0 else {
                let type = try ColumnType(element)
                columns.append(
                    Column(path: path, type: type, definition: definition, repetition: repetition))
                let slot = ParquetSlot(
                    columns: columns.count - 1..<columns.count, definition: definition,
                    repetition: repetition, storage: type.storage)
                return ParquetNode(type: type.logicalType, slot: slot)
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
            return group(fields, level)
        }

        /// Reads a list. Elements are wrapped in a repeated group; in older files, the repeated
        /// field may itself be the element.
        private mutating func list(
            _ repeated: ThriftValue, _ path: [String], _ level: Level, _ depth: Int
        ) throws(DataError) -> ParquetNode {
            let definition = level.definition + 1
            let repetition = level.repetition + 1
            let name = repeated.text(4) ?? ""
            let outer = path.dropLast().last ?? ""
            let isElement =
                repeated.number(5) != 1 || name == "array" || name == "\(outer)_tuple"
            let element: ParquetNode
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
        ) throws(DataError) -> ParquetNode {
            let fields = try children(
                of: entry, path: path, definition: level.definition + 1,
                repetition: level.repetition + 1, depth: depth + 1)
            guard fields.count == 2 else {
                throw DataError(
                    "the map \(path.joined(separator: ".")) must have exactly one key field and "
                        + "one value field"
                )
            }
            let inner = Level(definition: level.definition + 1, repetition: level.repetition + 1)
            var node = Self.makeList(group(fields, inner), level.definition, inner.repetition)
            node.type = .map(fields[0].fieldType, fields[1].fieldType)
            return node
        }
    }
}
