import KafkaText

/// The columns of a file to write, laid out as in parquet-avro. Lists have three levels, as the
/// specification requires.
package struct ParquetLayout: Sendable {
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
        var id: Int?
        /// The length of a `fixedBytes` value.
        var length = 0
    }

    struct Column {
        let path: [String]
        let storage: PhysicalType
        /// The size of a buffered value in bytes; 0 if it varies.
        let width: Int
        let type: ParquetType
        let id: Int?
        /// The maximum definition and repetition levels.
        let definition: Int
        let repetition: Int
        /// In the first column of a top-level field, the number of its columns; otherwise 0.
        var fieldColumnCount = 0
        /// Whether this is the first column of a required top-level field.
        var startsRequiredField = false
    }

    private(set) var elements: [Element] = []
    private(set) var columns: [Column] = []
    private(set) var requiredFieldCount = 0
    /// The nodes of the record's top-level fields.
    package private(set) var fields: [ParquetNode] = []

    /// The number of leaf columns.
    package var columnCount: Int { columns.count }

    /// - Parameter name: the name of the schema's root.
    /// - Throws: `DataError` for a group without fields, or a decimal or a length that Parquet
    ///   lacks.
    package init(name: String, fields: [ParquetType.Field]) throws(DataError) {
        elements.append(Element(name: name, repetition: .required, childCount: fields.count))
        self.fields = try nodes(fields, [], 0, 0)
        for slot in self.fields.map(\.slot) {
            columns[slot.columns.lowerBound].fieldColumnCount = slot.columns.count
            columns[slot.columns.lowerBound].startsRequiredField = !slot.isOptional
            if !slot.isOptional { requiredFieldCount += 1 }
        }
    }

    /// Searches the whole tree for the field with an id.
    package func node(id: Int) -> ParquetNode? {
        var pending = fields
        while let node = pending.popLast() {
            if node.id == id { return node }
            pending += node.children
        }
        return nil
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
        var type = field.type
        var repetition = outerRepetition
        var id: Int?
        var isOptional = false
        if case .id(let number, let wrapped) = type {
            id = number
            type = wrapped
        }
        if case .optional(let wrapped) = type {
            isOptional = true
            type = wrapped
        }
        let definition = outerDefinition + (isOptional ? 1 : 0)
        let firstColumn = columns.count
        var element = Element(
            name: field.name, repetition: isOptional ? .optional : .required, type: type, id: id)
        var children: [ParquetNode] = []
        switch type {
        case .group(let fields):
            element.childCount = fields.count
            elements.append(element)
            children = try nodes(fields, path, definition, repetition)
        case .list(let item):
            element.childCount = 1
            repetition += 1
            elements += [element, Element(name: "list", repetition: .repeated, childCount: 1)]
            children = try nodes(
                [.init("element", item)], path + ["list"], definition + 1, repetition)
        case .map(let key, let value):
            element.childCount = 1
            repetition += 1
            elements += [element, Element(name: "key_value", repetition: .repeated, childCount: 2)]
            let entry: [ParquetType.Field] = [.init("key", key), .init("value", value)]
            let nodes = try nodes(entry, path + ["key_value"], definition + 1, repetition)
            let slot = ParquetSlot(
                columns: firstColumn..<columns.count, definition: definition + 1,
                repetition: repetition)
            children = [
                ParquetNode(
                    name: "key_value", path: path.joined(separator: "."), type: .group(entry),
                    slot: slot, children: nodes)
            ]
        default:
            let (storage, width) = try Self.storage(type, of: path)
            element.storage = storage
            element.length = storage == .fixedBytes ? width : 0
            elements.append(element)
            columns.append(
                Column(
                    path: path, storage: storage, width: width, type: type, id: id,
                    definition: definition, repetition: repetition))
        }
        let slot = ParquetSlot(
            columns: firstColumn..<columns.count, definition: definition, repetition: repetition,
            isOptional: isOptional, storage: element.storage, fixedLength: element.length)
        return ParquetNode(
            name: field.name, id: id, path: path.joined(separator: "."), type: type, slot: slot,
            children: children)
    }

    /// Returns the fewest bytes that hold a sign and `precision` digits.
    private static func decimalLength(_ precision: Int) -> Int {
        (128 - UInt128.decimalLimit(precision).leadingZeroBitCount) / 8 + 1
    }

    private static func storage(
        _ type: ParquetType, of path: [String]
    ) throws(DataError) -> (PhysicalType, width: Int) {
        switch type {
        case .decimal(_, let scale) where scale < 0:
            throw DataError("Parquet does not support decimals with a negative scale (\(scale))")
        // Spark cannot read short decimals from variable-length bytes, and parquet-avro needs
        // bytes.
        case .decimal(let precision, _) where (1...18).contains(precision):
            return (.fixedBytes, decimalLength(precision))
        case .boolean: return (.boolean, 1)
        case .int8, .int16, .int32, .date, .time: return (.int32, 4)
        case .int64, .timestamp, .timeMicros, .timestampMicros: return (.int64, 8)
        case .float: return (.float, 4)
        case .double: return (.double, 8)
        case .string, .bytes, .decimal: return (.bytes, 0)
        case .uuid: return (.fixedBytes, 16)
        case .fixed(let length) where (1...1 << 20).contains(length): return (.fixedBytes, length)
        case .compactDecimal(let precision, let scale)
        where (1...38).contains(precision) && (0...precision).contains(scale):
            if precision <= 18 { return precision <= 9 ? (.int32, 4) : (.int64, 8) }
            return (.fixedBytes, decimalLength(precision))
        default:
            throw DataError(
                "column \(path.joined(separator: ".")): Parquet does not support the type \(type)")
        }
    }
}
