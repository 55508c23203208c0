import Iceberg
import KafkaText

/// A table's schema while a record's columns are added to it. Only additions and promotions are
/// made here; `RowPlan` then judges whether the record fits the result.
struct SchemaDraft {
    /// A column. One whose type is still unknown at the end is dropped.
    private final class Node {
        let name: String
        /// The field in the table; nil for a new column.
        let existing: IcebergField?
        /// The type. The children of a container are only placeholders.
        var type: IcebergType?
        private(set) var children: [Node] = []
        private var indexes: UTF8Dictionary<Int> = [:]

        init(name: String) {
            self.name = name
            existing = nil
        }

        init(_ field: IcebergField) {
            name = field.name
            existing = field
            type = field.type
            children = field.type.children.map(Node.init)
            indexes = UTF8Dictionary(children.enumerated().map { ($1.name, $0) })
        }

        /// Returns the child with this name, which is added if it is new.
        func child(_ name: String) -> Node {
            if let index = indexes[name] { return children[index] }
            indexes[name] = children.count
            children.append(Node(name: name))
            return children[children.count - 1]
        }
    }

    private static let placeholder = IcebergField(id: 0, name: "", type: .string)

    private let table: TableColumns
    private let shapes: Shapes
    private let root: Node
    /// The types that `declare` may still visit. Reused types can expand exponentially.
    private var steps = 20 * RowLimits.columns
    /// The wider types that values need, by field ID.
    var promotions: [Int: IcebergType] = [:]

    /// Starts from a table's schema, and adds the fields that a record's shape declares.
    ///
    /// - Parameter isMetadata: whether the shape is that of `KafkaColumns`.
    init(_ table: TableColumns, declaring shape: Int, in shapes: Shapes, isMetadata: Bool = false)
        throws(DataError)
    {
        self.table = table
        self.shapes = shapes
        root = Node(IcebergField(id: 0, name: "", type: .structure(table.schema.fields)))
        for field in shapes[shape].fields where !isMetadata {
            try Self.checkTopLevel(shapes.names[field])
        }
        try declare(shape, root, ancestors: [])
    }

    private static func checkTopLevel(_ name: String) throws(DataError) {
        guard KafkaColumns.contains(name) else { return }
        throw DataError("field \(name.excerpt) has the name of a reserved column; rename the field")
    }

    private mutating func declare(_ index: Int, _ node: Node, ancestors: [Int]) throws(DataError) {
        steps -= 1
        guard steps >= 0 else { throw Self.tooManyColumns }
        let shape = shapes[index]
        let inner = shape.meaning == .wrapper ? shapes.fields[shape.fields.lowerBound].shape : index
        let isRecursive = node.type == nil && ancestors.contains(index)
        if let type = isRecursive ? .string : shapes[inner].primitive {
            if node.type?.canPromote(to: type) ?? true { node.type = type }
            return
        }
        switch (shape.kind, node.type) {
        case (.record, nil), (.union, nil): node.type = .structure([])
        case (.list, nil): node.type = .list(Self.placeholder)
        case (.map, nil): node.type = .map(key: Self.placeholder, value: Self.placeholder)
        case (.record, .structure), (.union, .structure), (.list, .list), (.map, .map): break
        case (.map, .structure):
            for child in node.children {
                try declare(shapes.element(of: shape), child, ancestors: ancestors + [index])
            }
            return
        default: return
        }
        guard ancestors.count <= RowLimits.depth else { throw Self.tooDeep(node) }
        for field in shape.fields {
            let child = node.child(shapes.names[field])
            try declare(shapes.fields[field].shape, child, ancestors: ancestors + [index])
        }
        // The keys of a map are data even if its values never are.
        let value = shapes[shapes.element(of: shape)]
        let isEmpty = value.kind == .null || value.kind == .record && value.fields.isEmpty
        if shape.kind == .map, isEmpty, !shapes.isJSON, node.child("value").existing == nil {
            node.child("value").type = .string
        }
    }

    /// Adds the members of a row that have a value but no declared type.
    func infer(row: Value, _ shape: Int, from values: inout Values) throws(DataError) {
        for member in try values.members(of: row, shapes[shape], in: shapes)
        where !values.isVoid(member.value) {
            try Self.checkTopLevel(member.name)
        }
        var draft = self
        try draft.infer(row, shape, root, &values, depth: 0)
    }

    private mutating func infer(
        _ value: Value, _ index: Int, _ node: Node, _ values: inout Values, depth: Int
    ) throws(DataError) {
        guard !values.isVoid(value) else { return }
        let shape = shapes[index]
        if node.type == nil { try declare(index, node, ancestors: []) }
        switch (value.kind, node.type) {
        case (.boolean, nil): node.type = .boolean
        case (.integer, nil), (.bigInteger, nil): node.type = .long
        case (.number, nil): node.type = .double
        case (.number, .long) where node.existing == nil && shape.kind == .any: node.type = .double
        case (.string, nil): node.type = .string
        case (.list, nil), (.list, .list):
            guard depth <= RowLimits.depth else { throw Self.tooDeep(node) }
            node.type = node.type ?? .list(Self.placeholder)
            let element = node.child("element")
            for child in values.children(of: value) {
                try infer(
                    values[child], shapes.element(of: shape), element, &values, depth: depth + 1)
            }
        case (.object, nil), (.object, .structure), (.object, .map), (.record, .structure):
            guard depth <= RowLimits.depth else { throw Self.tooDeep(node) }
            node.type = node.type ?? .structure([])
            var mapValue: Node?
            if case .map? = node.type { mapValue = node.child("value") }
            for member in try values.members(of: value, shape, in: shapes)
            where !values.isVoid(member.value) {
                guard node.children.count <= IcebergLimits.fields else { throw Self.tooManyColumns }
                let isDeclared = value.kind == .object && mapValue == nil
                let shape = isDeclared ? shapes.member(named: member.name, of: shape) : member.shape
                let child = mapValue ?? node.child(member.name)
                try infer(member.value, shape, child, &values, depth: depth + 1)
            }
        default: break
        }
    }

    /// Returns the table with the new columns, which get IDs that it has never used.
    ///
    /// - Throws: `DataError` if they exceed a limit, or if a name would make the table unreadable.
    func finish() throws(DataError) -> TableColumns {
        var result = table
        result.schema.fields = root.children.compactMap { field($0, &result.lastID) }
        guard result.lastID > table.lastID else { return result }
        let own = result.schema.fields.filter { !KafkaColumns.contains($0.name) }
        let (leaves, all) = Self.count(own)
        guard leaves <= RowLimits.columns, all < IcebergLimits.fields - 10 else {
            throw Self.tooManyColumns
        }
        var paths = UTF8Dictionary(table.reservedNames.map { ($0.lowercased(), ($0, false)) })
        try checkNames(result.schema.fields, prefix: "", &paths)
        try result.schema.validate()
        return result
    }

    private func field(_ node: Node, _ lastID: inout Int) -> IcebergField? {
        guard var type = node.type else { return nil }
        let unused = lastID
        if node.existing == nil { lastID += 1 }
        var field = node.existing ?? IcebergField(id: lastID, name: node.name, type: type)
        if !type.isPrimitive {
            var children = node.children.compactMap { self.field($0, &lastID) }
            var isComplete = !children.isEmpty || node.existing != nil
            if case .map = type { isComplete = children.count == 2 }
            guard isComplete else {
                lastID = unused
                return nil
            }
            if case .map = type { children[0].isRequired = true }
            type = type.withChildren(children)
        }
        field.type = promotions[field.id] ?? type
        return field
    }

    private static func count(_ fields: [IcebergField]) -> (leaves: Int, all: Int) {
        fields.reduce((0, 0)) { sum, field in
            let inner = count(field.type.children)
            return (sum.0 + (field.type.isPrimitive ? 1 : inner.leaves), sum.1 + 1 + inner.all)
        }
    }

    /// Spark and DuckDB look columns up by their dotted path, ignoring case, and reject a table in
    /// which two paths are equal.
    private func checkNames(
        _ fields: [IcebergField], prefix: String, _ paths: inout UTF8Dictionary<(String, Bool)>
    ) throws(DataError) {
        for field in fields {
            let path = prefix + field.name
            let isNew = field.id > table.lastID
            guard !isNew || (1...RowLimits.nameLength).contains(field.name.utf8.count) else {
                throw DataError(
                    "field \(path.excerpt) needs a name of 1 to \(RowLimits.nameLength) bytes")
            }
            if let (other, wasNew) = paths.updateValue((path, isNew), forKey: path.lowercased()),
                isNew || wasNew
            {
                throw DataError(
                    "field \((isNew ? path : other).excerpt) conflicts with the column or partition "
                        + "field \((isNew ? other : path).excerpt), because SQL engines ignore "
                        + "case and join nested names with periods; rename the field")
            }
            try checkNames(field.type.children, prefix: path + ".", &paths)
        }
    }

    private static var tooManyColumns: DataError {
        DataError(
            "the table would have more than \(RowLimits.columns) columns. If the keys of an object "
                + "are data, create an empty table with a map column for it, and set "
                + "martlet.table.name to it")
    }

    private static func tooDeep(_ node: Node) -> DataError {
        DataError("field \(node.name.excerpt) is nested deeper than \(RowLimits.depth) levels")
    }
}

/// The parts of a table's metadata that decide which columns can be added.
struct TableColumns: Equatable {
    var schema: IcebergSchema
    /// The highest field ID that the table has ever used.
    var lastID: Int
    /// The names of partition fields, which a column must not take.
    var reservedNames: [String] = []
}
