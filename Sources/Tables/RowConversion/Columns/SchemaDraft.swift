import Iceberg
import KafkaText

/// A table's schema while a record's columns are added to it. Columns are added, promoted and
/// renamed here; `RowFiller` then moves the values that still have no place to the overflow.
struct SchemaDraft {
    private static let placeholder = IcebergField(id: 0, name: "", type: .string)

    private let table: TableColumns
    private let shapes: Shapes
    private let root: DraftColumn
    private let isMetadata: Bool
    /// The types that `declare` may still visit. Reused types can expand exponentially.
    private var steps = 20 * RowLimits.columns
    /// The wider types that values need, by field ID.
    var promotions: [Int: IcebergType] = [:]

    /// Starts from a table's schema, and adds the fields that a record's shape declares.
    ///
    /// - Parameter isMetadata: whether the shape is that of `KafkaColumns`.
    init(_ table: TableColumns, declaring shape: Int, in shapes: Shapes, isMetadata: Bool = false) {
        self.table = table
        self.shapes = shapes
        self.isMetadata = isMetadata
        root = DraftColumn(table.schema, hidesMetadata: !isMetadata)
        declare(shape, root, ancestors: [])
    }

    private mutating func declare(_ index: Int, _ node: DraftColumn, ancestors: [Int]) {
        steps -= 1
        guard steps >= 0 else { return }
        let shape = shapes[index]
        let inner = shape.meaning == .wrapper ? shapes.fields[shape.fields.lowerBound].shape : index
        let isRecursive = node.type == nil && ancestors.contains(index)
        if let type = isRecursive ? .string : shapes[inner].primitive {
            return declare(type, unit: shape.unit, node)
        }
        guard ancestors.count <= RowLimits.depth else { return }
        switch (shape.kind, node.type) {
        case (.record, nil), (.union, nil): node.type = .structure([])
        case (.list, nil): node.type = .list(Self.placeholder)
        case (.map, nil): node.type = .map(key: Self.placeholder, value: Self.placeholder)
        case (.record, .structure), (.union, .structure), (.list, .list), (.map, .map): break
        case (.map, .structure):
            for child in node.children {
                declare(shapes.element(of: shape), child, ancestors: ancestors + [index])
            }
            return
        default: return
        }
        for field in shape.fields {
            let child = column(of: field, in: index, node)
            declare(shapes.fields[field].shape, child, ancestors: ancestors + [index])
        }
        // The keys of a map are data even if its values never are.
        let isEmpty = shapes[shapes.element(of: shape)].kind == .null
        if shape.kind == .map, isEmpty, !shapes.isJSON, node.child("value").existing == nil {
            node.child("value").type = .string
        }
    }

    private func declare(_ type: IcebergType, unit: NumberUnit?, _ node: DraftColumn) {
        if node.type?.canPromote(to: type) ?? true { node.type = type }
        guard node.type == .int || node.type == .long, node.note.unit == nil else { return }
        // A database converts the values when a number becomes a time, whereas Avro does not.
        let isConverted = table.isChange && node.existing.map { $0.id >= table.firstOwnID } == true
        if !isConverted { node.note.unit = unit }
    }

    /// Returns the column of a declared field. It is renamed if the field had another name before.
    private func column(of field: Int, in index: Int, _ parent: DraftColumn) -> DraftColumn {
        let name = shapes.names[field]
        let shape = shapes[index]
        let identity = shape.kind == .record ? shapes.identity(of: field, in: index) : nil
        let aliases = shapes.aliases[field] ?? []
        if let identity, let same = parent.child(numbered: identity) {
            let isOwn = same.existing.map { table.isOwn($0.id) } ?? false
            if isOwn, !same.fieldNames.containsBytes(of: name) { parent.rename(same, to: name) }
            return same
        }
        if !parent.hasChild(name), !aliases.isEmpty {
            let former = parent.children.first { child in
                child.existing.map { table.isOwn($0.id) } == true
                    && child.fieldNames.contains(where: aliases.containsBytes(of:))
                    && !child.fieldNames.contains { shapes.field(named: $0, of: shape) != nil }
            }
            if let former { parent.rename(former, to: name) }
        }
        // The column with this name may belong to a field that now has another.
        if identity != nil, parent.hasChild(name), let other = parent.child(name).note.protobuf,
            shape.fields.contains(where: { shapes.identity(of: $0, in: index) == other })
        {
            parent.release(name)
        }
        let child = parent.child(name)
        if child.existing == nil { child.note.protobuf = identity }
        return child
    }

    /// Adds the members of a row that have a value but no declared type.
    func infer(row: Value, _ shape: Int, from values: inout Values) throws(DataError) {
        var draft = self
        try draft.infer(row, shape, root, &values, depth: 0)
    }

    private mutating func infer(
        _ value: Value, _ index: Int, _ node: DraftColumn, _ values: inout Values, depth: Int
    ) throws(DataError) {
        guard !values.isVoid(value) else { return }
        let shape = shapes[index]
        if node.type == nil { declare(index, node, ancestors: []) }
        // A declared type that got no column is beyond a limit.
        guard node.type != nil || shape.kind == .any else { return }
        switch (value.kind, node.type) {
        case (.boolean, nil): node.type = .boolean
        case (.integer, nil), (.bigInteger, nil): node.type = .long
        case (.number, nil): node.type = .double
        case (.number, .long) where node.existing == nil && shape.kind == .any: node.type = .double
        case (.string, nil) where table.timePaths.containsBytes(of: node.path):
            let isDate = values.text(value).flatMap { TimeText($0, for: .date) } != nil
            node.type = isDate ? .date : .timestamptz
        case (.string, nil): node.type = .string
        case _ where depth > RowLimits.depth: break
        case (.list, nil), (.list, .list):
            node.type = node.type ?? .list(Self.placeholder)
            let element = node.child("element")
            for child in values.children(of: value) {
                try infer(
                    values[child], shapes.element(of: shape), element, &values, depth: depth + 1)
            }
        case (.object, nil), (.object, .structure), (.object, .map), (.record, .structure):
            node.type = node.type ?? .structure([])
            var mapValue: DraftColumn?
            if case .map? = node.type { mapValue = node.child("value") }
            for member in try values.members(of: value, shape, in: shapes)
            where !values.isVoid(member.value) && node.children.count <= IcebergLimits.fields {
                let isDeclared = value.kind == .object && mapValue == nil
                let shape = isDeclared ? shapes.member(named: member.name, of: shape) : member.shape
                let child = mapValue ?? node.child(member.name)
                try infer(member.value, shape, child, &values, depth: depth + 1)
            }
        default: break
        }
    }

    /// Returns the table with the new columns that its limits allow. They get IDs that it has never
    /// used.
    ///
    /// - Throws: `DataError` if other engines could not load the schema.
    func finish() throws(DataError) -> TableColumns {
        var naming = ColumnNaming(table, promotions: promotions, isMetadata: isMetadata)
        var result = table
        result.schema.fields = naming.fields(of: root)
        result.lastID = naming.lastID
        if result != table { try result.schema.validate() }
        return result
    }
}
