import KafkaText

/// The columns of a file to write, laid out as in parquet-avro. Lists have three levels, as the
/// specification requires.
package struct ParquetLayout {
    /// A schema element. Elements are listed depth-first, parents before children.
    struct Element {
        /// Raw values are the format's numbers.
        enum Repetition: Int { case required, optional, repeated }

        let name: String
        let repetition: Repetition
        var storage: PhysicalType?
        /// The number of children of a group.
        var childCount = 0
        /// The type to annotate the element with.
        var type: ParquetType?
    }

    struct Column {
        let path: [String]
        let storage: PhysicalType
        /// Whether the column holds strings, which often repeat.
        let isText: Bool
        /// The maximum definition and repetition levels.
        let definition: Int
        let repetition: Int
    }

    private(set) var elements: [Element] = []
    private(set) var columns: [Column] = []
    /// The nodes of the record's top-level fields.
    private(set) var fields: [ParquetNode] = []

    /// - Parameter name: the name of the schema's root.
    /// - Throws: `DataError` for a group without fields or a decimal with a negative scale.
    package init(name: String, fields: [ParquetType.Field]) throws(DataError) {
        elements.append(Element(name: name, repetition: .required, childCount: fields.count))
        self.fields = try nodes(fields, [], 0, 0)
    }

    private mutating func nodes(
        _ fields: [ParquetType.Field], _ path: [String], _ definition: Int, _ repetition: Int
    ) throws(DataError) -> [ParquetNode] {
        guard !fields.isEmpty else {
            let name = path.isEmpty ? "the record" : path.joined(separator: ".")
            throw DataError("Parquet does not support structs without fields, such as \(name)")
        }
        var nodes: [ParquetNode] = []
        for field in fields { nodes.append(try node(field, path, definition, repetition)) }
        return nodes
    }

    private mutating func node(
        _ field: ParquetType.Field, _ outerPath: [String], _ outerDefinition: Int,
        _ outerRepetition: Int
    ) throws(DataError) -> ParquetNode {
        let path = outerPath + [field.name]
        var (type, definition, repetition) = (field.type, outerDefinition, outerRepetition)
        if case .optional(let wrapped) = type { (type, definition) = (wrapped, definition + 1) }
        let firstColumn = columns.count
        var element = Element(
            name: field.name, repetition: field.type.isOptional ? .optional : .required, type: type)
        let kind: ParquetNode.Kind
        switch type {
        case .group(let fields):
            element.childCount = fields.count
            elements.append(element)
            kind = .group(try nodes(fields, path, definition, repetition))
        case .list(let item):
            (element.childCount, repetition) = (1, repetition + 1)
            elements += [element, Element(name: "list", repetition: .repeated, childCount: 1)]
            kind = .list(
                try node(.init("element", item), path + ["list"], definition + 1, repetition))
        case .map(let key, let value):
            (element.childCount, repetition) = (1, repetition + 1)
            elements += [element, Element(name: "key_value", repetition: .repeated, childCount: 2)]
            let entry: [ParquetType.Field] = [.init("key", key), .init("value", value)]
            let nodes = try nodes(entry, path + ["key_value"], definition + 1, repetition)
            kind = .list(
                ParquetNode(
                    type: .group(entry), kind: .group(nodes), columns: firstColumn..<columns.count,
                    definition: definition + 1, repetition: repetition))
        default:
            let storage = try Self.storage(type)
            element.storage = storage
            elements.append(element)
            kind = .column(columns.count)
            columns.append(
                Column(
                    path: path, storage: storage, isText: type == .string, definition: definition,
                    repetition: repetition))
        }
        return ParquetNode(
            type: field.type, kind: kind, columns: firstColumn..<columns.count,
            definition: definition, repetition: repetition)
    }

    private static func storage(_ type: ParquetType) throws(DataError) -> PhysicalType {
        switch type {
        case .decimal(_, let scale) where scale < 0:
            throw DataError("Parquet does not support decimals with a negative scale (\(scale))")
        case .boolean: .boolean
        case .int64, .timestamp: .int64
        case .float: .float
        case .double: .double
        case .string, .bytes, .decimal: .bytes
        default: .int32
        }
    }
}
