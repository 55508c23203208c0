import Iceberg
import KafkaText

/// A column of a `SchemaDraft`. One whose type is still unknown at the end is dropped.
final class DraftColumn {
    /// The name of the field that fills the column.
    private(set) var name: String
    /// The dotted path of the column.
    let path: String
    /// The field in the table; nil for a new column.
    let existing: IcebergField?
    /// The type. The children of a container are only placeholders.
    var type: IcebergType?
    var note = ColumnNote()
    /// Whether the field of an existing column has a new name.
    private(set) var isRenamed = false
    private(set) var children: [DraftColumn] = []
    /// The children by the names of their fields.
    private var indexes: UTF8Dictionary<Int> = [:]
    /// The existing children by their `ColumnNote.protobuf`.
    private var numbers: [String: Int] = [:]

    /// Creates the struct of a table's columns.
    ///
    /// - Parameter hidesMetadata: whether no field can fill `KafkaColumns`.
    convenience init(_ schema: IcebergSchema, hidesMetadata: Bool) {
        self.init(IcebergField(id: 0, name: "", type: .structure(schema.fields)), path: "")
        guard hidesMetadata else { return }
        indexes = indexes.filter { !KafkaColumns.contains(children[$0.value].path) }
    }

    private init(name: String, path: String) {
        self.name = name
        self.path = path
        existing = nil
    }

    private init(_ field: IcebergField, path: String) {
        name = field.name
        self.path = path
        existing = field
        type = field.type
        note = ColumnNote(of: field)
        children = field.type.children.map { DraftColumn($0, path: Self.join(path, $0.name)) }
        for (index, child) in children.enumerated() {
            for name in child.fieldNames { indexes[name] = index }
            if let identity = child.note.protobuf { numbers[identity] = index }
        }
    }

    private static func join(_ path: String, _ name: String) -> String {
        path.isEmpty ? name : "\(path).\(name)"
    }

    /// The names that the column's field has had, oldest first.
    var fieldNames: [String] { note.fields.isEmpty ? [name] : note.fields }

    /// Returns whether a child is filled by the field with this name.
    func hasChild(_ name: String) -> Bool { indexes[name] != nil }

    /// Returns the child that this field fills, which is added if it is new.
    func child(_ name: String) -> DraftColumn {
        if let index = indexes[name] { return children[index] }
        indexes[name] = children.count
        children.append(DraftColumn(name: name, path: Self.join(path, name)))
        return children[children.count - 1]
    }

    /// Returns the existing child that a Protobuf field fills, whatever its name.
    func child(numbered identity: String) -> DraftColumn? { numbers[identity].map { children[$0] } }

    /// Lets a new child have a name that an existing one's field had.
    func release(_ name: String) { indexes[name] = nil }

    /// Gives a child's field a new name. Its earlier names continue to fill it.
    func rename(_ child: DraftColumn, to name: String) {
        child.note.fields = child.fieldNames + [name]
        child.name = name
        child.isRenamed = true
        indexes[name] = children.firstIndex { $0 === child }
    }
}

/// Turns draft columns into fields with IDs and with names that every engine can read.
///
/// Spark and DuckDB look columns up by their dotted path, ignoring case, and reject a table in
/// which two paths are equal. A name that is taken or reserved gets trailing underscores.
struct ColumnNaming {
    /// The metadata columns of Iceberg's specification, and those of Spark's changelog tables.
    private static let reserved = [
        "_file", "_pos", "_deleted", "_spec_id", "_partition", "_change_type", "_change_ordinal",
        "_commit_snapshot_id", "_row_id", "_last_updated_sequence_number", KafkaColumns.overflow,
    ]
    /// The number of underscores after which a field gets no column.
    private static let maxSuffix = 8

    /// The highest field ID so far.
    private(set) var lastID: Int
    private let promotions: [Int: IcebergType]
    /// The paths in use, in lowercase.
    private var paths: UTF8Set
    private var remainingColumns: Int
    /// The structs, lists and maps count against Iceberg's limit too.
    private var remainingFields = IcebergLimits.fields - 20

    init(_ table: TableColumns, promotions: [Int: IcebergType], isMetadata: Bool) {
        lastID = table.lastID
        self.promotions = promotions
        remainingColumns = isMetadata ? .max : table.remainingColumns
        paths = UTF8Set((Self.reserved + table.reservedNames).map { $0.lowercased() })
        reserve(table.schema.fields, prefix: "")
    }

    private mutating func reserve(_ fields: [IcebergField], prefix: String) {
        for field in fields {
            remainingFields -= 1
            _ = paths.insert((prefix + field.name).lowercased())
            reserve(field.type.children, prefix: prefix + field.name + ".")
        }
    }

    /// Returns the fields of a container, without the new ones that are beyond a limit.
    mutating func fields(of parent: DraftColumn, prefix: String = "") -> [IcebergField] {
        var isStruct = false
        if case .structure? = parent.type { isStruct = true }
        return parent.children.compactMap { field($0, prefix: prefix, isStructMember: isStruct) }
    }

    private mutating func field(_ node: DraftColumn, prefix: String, isStructMember: Bool)
        -> IcebergField?
    {
        guard let type = node.type else { return nil }
        guard var field = node.existing else {
            return newField(node, type, prefix: prefix, isStructMember: isStructMember)
        }
        let isSamePath = node.name.lowercased() == field.name.lowercased()
        if node.isRenamed, isSamePath || claim(prefix + node.name) { field.name = node.name }
        let children = fields(of: node, prefix: prefix + field.name + ".")
        field.type = promotions[field.id] ?? type.withChildren(children)
        field.doc = node.note.doc(of: field)
        return field
    }

    private mutating func newField(
        _ node: DraftColumn, _ type: IcebergType, prefix: String, isStructMember: Bool
    ) -> IcebergField? {
        guard remainingColumns > 0, remainingFields > 0,
            (1...RowLimits.nameLength).contains(node.name.utf8.count)
        else { return nil }
        let names = (0...(isStructMember ? Self.maxSuffix : 0)).lazy.map {
            node.name + String(repeating: "_", count: $0)
        }
        guard let name = names.first(where: { !paths.contains((prefix + $0).lowercased()) }) else {
            return nil
        }
        let before = (lastID: lastID, columns: remainingColumns)
        _ = claim(prefix + name)
        lastID += 1
        remainingFields -= 1
        var field = IcebergField(id: lastID, name: name, type: promotions[lastID] ?? type)
        if !name.hasSameBytes(as: node.name) { node.note.fields = [node.name] }
        field.doc = node.note.doc(of: field)
        guard !type.isPrimitive else {
            remainingColumns -= 1
            return field
        }
        var children = fields(of: node, prefix: prefix + name + ".")
        var isComplete = !children.isEmpty
        if case .map = type { isComplete = children.count == 2 }
        guard isComplete else {
            lastID = before.lastID
            remainingColumns = before.columns
            return nil
        }
        if case .map = type { children[0].isRequired = true }
        field.type = type.withChildren(children)
        return field
    }

    private mutating func claim(_ path: String) -> Bool { paths.insert(path.lowercased()).inserted }
}
