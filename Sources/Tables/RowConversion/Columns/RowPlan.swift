import Iceberg
import IcebergOperations
import KafkaText
import MartletParquet

/// The reason why a record is not a row of a plan's schema.
enum Misfit: Error {
    /// No schema that the table can evolve to holds the record.
    case bad(String)
    /// A member has a value but no column.
    case needsColumn
    /// A value needs this promotion of the field with this ID.
    case needsPromotion(Int, IcebergType)
}

/// A table's columns, each matched once with the shape that a record's schema declares for it.
struct RowPlan {
    /// A column. It contains no references, so that reading it costs no reference counting.
    struct Column {
        enum Kind {
            case boolean, int, long, float, double, date, time, timestamp, timestamptz, string
            case uuid, binary, decimal, fixed, structure, list, map
        }

        var kind: Kind
        var slot: ParquetSlot
        /// The declared shape, and whether it changes the decoded value.
        var shape: Int
        var isInterpreted = false
        /// Whether the value is stored as JSON text.
        var isText = false
        /// The position of the column's field in its parent's declared record; -1 if it has none.
        var position = -1
        /// The precision and scale of a decimal, or the length of a fixed type.
        var size = 0
        var scale = 0
        var children = 0..<0
        /// The range of the name in `RowPlan.names`.
        var name = 0..<0
        var parent = 0
        /// Whether the column is within a list or a map.
        var isRepeated = false
        /// The unit of the column's numbers, if they are dates or times.
        var unit: NumberUnit?
        /// Whether the declared type is neither the column's nor a narrower one.
        var isRetyped = false
        /// Whether a fraction may turn this column of integers into one of doubles.
        var mayWiden = false
        /// The range in `RowPlan.unplaced` of a struct's declared fields that have no column.
        var unplaced = 0..<0
    }

    let shapes: Shapes
    /// The columns. The first is the row itself.
    private(set) var columns: [Column] = []
    private(set) var names: [UInt8] = []
    /// The field of each column, and its dotted path.
    private(set) var fields: [(field: IcebergField, path: String)] = []
    /// Columns by the hash of their parent and name.
    private var hashed: [UInt64: Int] = [:]

    /// Indexes in `Shapes.fields`.
    private(set) var unplaced: [Int] = []
    /// Whether the table can get no further column.
    let isFull: Bool
    /// Whether a number with a unit and one without may share a column, as they do in Avro.
    let mixesUnits: Bool

    /// Compiles a plan.
    ///
    /// - Parameter isMetadata: whether it fills `KafkaColumns`, or else all other columns.
    init(_ table: TableColumns, shape: Int, in shapes: Shapes, isMetadata: Bool = false)
        throws(DataError)
    {
        self.shapes = shapes
        let nodes = try table.schema.parquetLayout().fields
        let own = zip(table.schema.fields, nodes).filter {
            KafkaColumns.contains($0.0.name) == isMetadata
        }
        guard let slot = nodes.first?.slot else { throw DataError("the table has no columns") }
        isFull = table.remainingColumns <= 0
        mixesUnits = !table.isChange
        columns = [Column(kind: .structure, slot: slot, shape: shape)]
        fields = [(IcebergField(id: 0, name: "", type: .structure([])), "")]
        add(own, to: 0, ancestors: [shape], table)
    }

    private mutating func add(
        _ children: [(IcebergField, ParquetNode)], to parent: Int, ancestors: [Int],
        _ table: TableColumns
    ) {
        let first = columns.count
        columns[parent].children = first..<first + children.count
        let notes = children.map { ColumnNote(of: $0.0) }
        let numbered = fieldNames(of: notes, in: columns[parent].shape)
        let taken = UTF8Set(numbered.compactMap { $0 })
        for (index, (field, node)) in children.enumerated() {
            var column = Column(kind: .structure, slot: node.slot, shape: Shapes.any)
            let note = notes[index]
            let known = note.fieldNames(of: field).filter { !taken.contains($0) }
            bind(&column, names: numbered[index].map { [$0] } ?? known, in: parent)
            column.set(
                field.type, note, shapes[column.shape],
                isRecursive: ancestors.contains(column.shape))
            column.mayWiden = table.isOwn(field.id) && column.unit == nil && !field.isRequired
            columns.append(column)
            fields.append(
                (field, parent == 0 ? field.name : "\(fields[parent].path).\(field.name)"))
        }
        let outer = shapes[columns[parent].shape]
        if columns[parent].kind == .structure, outer.kind == .record || outer.kind == .union {
            let placed = Set(columns[first...].map { $0.position + outer.fields.lowerBound })
            let start = unplaced.count
            unplaced += outer.fields.filter { !placed.contains($0) }
            columns[parent].unplaced = start..<unplaced.count
        }
        for (index, (field, node)) in zip(first..., children) where !field.type.isPrimitive {
            let nodes = columns[index].kind == .map ? node.children[0].children : node.children
            let ancestors = ancestors + [columns[index].shape]
            add(Array(zip(field.type.children, nodes)), to: index, ancestors: ancestors, table)
        }
    }

    /// Returns for each column the name that a Protobuf message has for the column's number.
    private func fieldNames(of notes: [ColumnNote], in shape: Int) -> [String?] {
        var found: [String: String] = [:]
        for field in shapes[shape].fields {
            if let identity = shapes.identity(of: field, in: shape) {
                found[identity] = shapes.names[field]
            }
        }
        return notes.map { $0.protobuf.flatMap { found[$0] } }
    }

    /// Matches the next column with the field that fills it.
    ///
    /// - Parameter known: the names that the field has had, oldest first; none if no field fills
    ///   it.
    private mutating func bind(_ column: inout Column, names known: [String], in parent: Int) {
        let outer = shapes[columns[parent].shape]
        let name =
            known.last { shapes.field(named: $0, of: outer) != nil } ?? known.last ?? ""
        if columns[parent].kind == .structure {
            column.shape = shapes.member(named: name, of: outer)
            column.position =
                shapes.field(named: name, of: outer).map { $0 - outer.fields.lowerBound } ?? -1
        } else if columns[parent].kind == .list
            || columns.count > columns[parent].children.lowerBound
        {
            column.shape = shapes.element(of: outer)
        } else if outer.kind == .map {
            column.shape = shapes.fields[outer.fields.lowerBound].shape
        }
        column.parent = parent
        column.isRepeated = columns[parent].isRepeated || columns[parent].kind != .structure
        column.name = names.count..<names.count + name.utf8.count
        names += name.utf8
        hashed[Self.hash(names.span.extracting(column.name), parent)] = columns.count
    }

    /// Returns the name of the field that fills a column.
    func fieldName(of column: Int) -> String {
        String(decoding: names[columns[column].name], as: UTF8.self)
    }

    /// Returns the column of a struct's member. `guess` saves the search.
    @inline(__always) func column(
        named key: Value, in parent: Int, guess: Int, _ values: borrowing Values
    )
        -> Int?
    {
        let children = columns[parent].children
        if children.contains(guess), values.equals(key, names.span.extracting(columns[guess].name))
        {
            return guess
        }
        guard let found = hashed[Self.hash(values.bytes.span.extracting(key.range), parent)] else {
            return nil
        }
        if children.contains(found), values.equals(key, names.span.extracting(columns[found].name))
        {
            return found
        }
        for index in children where values.equals(key, names.span.extracting(columns[index].name)) {
            return index
        }
        return nil
    }

    /// FNV-1a.
    private static func hash(_ name: Span<UInt8>, _ parent: Int) -> UInt64 {
        var hash = 0xcbf2_9ce4_8422_2325 &+ UInt64(parent) << 8
        for index in name.indices { hash = (hash ^ UInt64(name[index])) &* 0x100_0000_01b3 }
        return hash
    }
}

/// Holds a plan, so that using it retains one object instead of each of the plan's arrays.
final class SharedPlan {
    let plan: RowPlan

    init(_ plan: RowPlan) { self.plan = plan }
}

extension RowPlan.Column {
    fileprivate mutating func set(
        _ type: IcebergType, _ note: ColumnNote, _ declared: Shape, isRecursive: Bool
    ) {
        switch type {
        case .boolean: kind = .boolean
        case .int: kind = .int
        case .long: kind = .long
        case .float: kind = .float
        case .double: kind = .double
        case .date: kind = .date
        case .time: kind = .time
        case .timestamp: kind = .timestamp
        case .timestamptz: kind = .timestamptz
        case .string: kind = .string
        case .uuid: kind = .uuid
        case .binary: kind = .binary
        case .decimal(let precision, let digits):
            kind = .decimal
            size = precision
            scale = digits
        case .fixed(let length):
            kind = .fixed
            size = length
        case .structure: kind = .structure
        case .list: kind = .list
        case .map: kind = .map
        }
        isText =
            kind == .string && (declared.meaning == .json || isRecursive && shape != Shapes.any)
        // A column of numbers receives a date or a time as a number.
        let isNumber = (kind == .int || kind == .long) && [.int, .long].contains(declared.kind)
        let isEmptyStruct = declared.meaning == .presence && kind != .boolean
        unit = note.unit ?? NumberUnit(of: type)
        isInterpreted =
            isText || declared.meaning != .plain && !isNumber && !isEmptyStruct
            || isNumber && declared.unit != unit || declared.unit != nil && !isNumber
        isRetyped =
            isNumber
            ? declared.unit != unit
            : declared.primitive.map { $0 != type && !$0.canPromote(to: type) }
                ?? (declared.kind != .any && type.isPrimitive && !isText)
    }
}
