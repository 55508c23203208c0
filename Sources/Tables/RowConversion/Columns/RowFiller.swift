import Iceberg
import KafkaText
import MartletParquet

/// Writes decoded values to the cells of a plan's columns.
///
/// A value is judged against the widest type that its column can be promoted to, and a value that
/// adds no column fits every column. A record is therefore judged alike when it is replayed after
/// later records have evolved the schema.
struct RowFiller {
    var values = Values()
    /// For each struct that is being filled from an object, the index of each column's value.
    private var members: [Int] = []
    /// The number of cells in the row above which the record is bad.
    private var maxCells = 0
    /// Where the row has its copy of `values.bytes`. One copy is cheaper than one for each string.
    private var copied = 0..<0

    /// Adds the cells of a record or object.
    mutating func fill(
        _ value: Value, _ plan: borrowing RowPlan, _ row: inout ParquetRow, maxCells: Int
    )
        throws(Misfit)
    {
        if !members.isEmpty { members.removeAll(keepingCapacity: true) }
        self.maxCells = maxCells
        copied = row.bytes.count..<row.bytes.count + values.bytes.count
        if !copied.isEmpty { row.bytes += values.bytes }
        try structure(value, 0, repetition: 0, plan, &row)
    }

    private mutating func structure(
        _ value: Value, _ parent: Int, repetition: Int, _ plan: borrowing RowPlan,
        _ row: inout ParquetRow
    ) throws(Misfit) {
        let children = plan.columns[parent].children
        let base = members.count
        if value.kind == .object { try match(value, parent, plan) }
        for child in children {
            var member = Value()
            if value.kind == .object {
                let index = members[base + child - children.lowerBound]
                if index >= 0 { member = values[index] }
            } else if case let position = plan.columns[child].position, position >= 0 {
                member = values[value.start + position]
            }
            // A top-level column without cells is null.
            if parent == 0, member.kind == .null, plan.columns[child].slot.isOptional { continue }
            if addUnchanged(member, plan.columns[child], repetition: repetition, &row) { continue }
            try add(member, child, repetition: repetition, plan, &row)
        }
        if value.kind == .object { members.removeLast(children.count) }
    }

    /// A shortcut for the most common cells. Returns false if the value needs `add`.
    @inline(__always) private func addUnchanged(
        _ value: Value, _ column: RowPlan.Column, repetition: Int, _ row: inout ParquetRow
    ) -> Bool {
        guard !column.isInterpreted else { return false }
        switch (column.kind, value.kind) {
        case (.boolean, .boolean):
            row.add(boolean: value.bits != 0, column.slot, repetition: repetition)
        case (.long, .integer),
            (.int, .integer) where Int32(exactly: value.bits) != nil:
            row.add(integer: value.bits, column.slot, repetition: repetition)
        case (.double, .double): row.add(double: value.real, column.slot, repetition: repetition)
        case (.string, .string):
            guard values.bytes.span.extracting(value.range).isUTF8 else { return false }
            addBytes(value, column.slot, repetition: repetition, &row)
        default: return false
        }
        return true
    }

    @inline(__always) private func addBytes(
        _ value: Value, _ slot: ParquetSlot, repetition: Int, _ row: inout ParquetRow
    ) {
        let start = copied.lowerBound + value.start
        if start + value.count <= copied.upperBound {
            return row.addBytes(in: start..<start + value.count, slot, repetition: repetition)
        }
        // Safe because `UInt8` has no padding.
        row.add(
            bytes: unsafe values.bytes.span.extracting(value.range).bytes, slot,
            repetition: repetition)
    }

    /// Appends to `members` the value of each of a struct's columns. The last duplicate wins.
    private mutating func match(_ object: Value, _ parent: Int, _ plan: borrowing RowPlan)
        throws(Misfit)
    {
        let children = plan.columns[parent].children
        let base = members.count - children.lowerBound
        members.append(contentsOf: repeatElement(-1, count: children.count))
        var index = object.start
        var guess = children.lowerBound
        var isMarked = false
        for _ in 0..<object.count / 2 {
            let key = values[index]
            index = values[key.next].next
            if key.kind == .duplicate { continue }
            guard key.kind == .string else { throw misfit(object, parent, plan) }
            if let child = plan.column(named: key, in: parent, guess: guess, values) {
                members[base + child] = key.next
                guess = child + 1
            } else if !values.isVoid(values[key.next]) {
                if !isMarked { values.markDuplicates(in: object) }
                isMarked = true
                guard values[key.next].kind == .null else { throw .needsColumn }
            }
        }
    }

    private mutating func add(
        _ decoded: Value, _ index: Int, repetition: Int, _ plan: borrowing RowPlan,
        _ row: inout ParquetRow
    ) throws(Misfit) {
        var value = decoded
        if value.kind != .null, plan.columns[index].isInterpreted {
            let shape = plan.shapes[plan.columns[index].shape]
            value = try interpret(value, shape, index, plan, isText: plan.columns[index].isText)
        }
        if try addPrimitive(value, index, repetition: repetition, plan, &row) { return }
        let column = plan.columns[index]
        let shape = plan.shapes[column.shape]
        switch (column.kind, value.kind) {
        case (.structure, .object),
            (.structure, .record) where shape.meaning == .plain:
            try structure(value, index, repetition: repetition, plan, &row)
        // Undeclared nulls need no column, so their keys must not be judged by a later one.
        case (.list, .list),
            (.map, .object) where shape.kind == .map || value.count == 0 || !values.isVoid(value):
            if value.count == 0 { return row.addEmptyList(column.slot, repetition: repetition) }
            if column.kind == .map { values.markDuplicates(in: value) }
            var next = value.start
            var repetition = repetition
            for _ in 0..<value.count / column.children.count {
                let isDuplicate = values[next].kind == .duplicate
                for child in column.children {
                    let element = values[next]
                    next = element.next
                    if !isDuplicate { try add(element, child, repetition: repetition, plan, &row) }
                }
                if !isDuplicate { repetition = column.slot.repetition }
                guard row.cells.count <= maxCells else {
                    throw .bad("its row has more than \(RowLimits.cells) cells")
                }
            }
        case _ where values.isVoid(value):
            guard column.slot.isOptional else {
                throw .bad(
                    "field \(plan.fields[index].path.excerpt) is null, but its column is required")
            }
            row.addNull(column.slot, repetition: repetition)
        case (_, .record) where shape.kind == .union:
            // The field has become a union since its column was added.
            for (field, slot) in zip(shape.fields, value.range) where values[slot].kind != .null {
                let branch = plan.shapes[plan.shapes.fields[field].shape]
                value = try interpret(values[slot], branch, index, plan, isText: false)
            }
            guard try addPrimitive(value, index, repetition: repetition, plan, &row) else {
                throw misfit(value, index, plan)
            }
        default: throw misfit(value, index, plan)
        }
    }

    private mutating func interpret(
        _ value: Value, _ shape: Shape, _ index: Int, _ plan: borrowing RowPlan, isText: Bool
    ) throws(Misfit) -> Value {
        do {
            let isDecimalText =
                shape.meaning == .decimal && plan.columns[index].kind == .string
                && [.integer, .number, .bigInteger].contains(value.kind)
            if isText || isDecimalText { return try values.jsonText(value, shape, in: plan.shapes) }
            return try values.interpret(value, shape, in: plan.shapes)
        } catch { throw .bad("field \(plan.fields[index].path.excerpt): \(error)") }
    }

    /// Adds the cell of a primitive column. Returns false if the value does not fit.
    @inline(__always) private mutating func addPrimitive(
        _ value: Value, _ index: Int, repetition: Int, _ plan: borrowing RowPlan,
        _ row: inout ParquetRow
    ) throws(Misfit) -> Bool {
        let slot = plan.columns[index].slot
        switch (plan.columns[index].kind, value.kind) {
        case (.boolean, .boolean): row.add(boolean: value.bits != 0, slot, repetition: repetition)
        case (.long, .integer), (.timestamp, .timestamp), (.timestamptz, .timestamptz),
            (.int, .integer) where Int32(exactly: value.bits) != nil,
            (.date, .date) where Int32(exactly: value.bits) != nil,
            (.time, .time) where (0..<86_400_000_000).contains(value.bits):
            row.add(integer: value.bits, slot, repetition: repetition)
        case (.float, .float): row.add(float: Float(value.real), slot, repetition: repetition)
        case (.double, _):
            guard let number = values.double(value) else { return false }
            row.add(double: number, slot, repetition: repetition)
        case (.string, .string), (.string, .bytes):
            guard values.bytes.span.extracting(value.range).isUTF8 else { return false }
            fallthrough
        case (.binary, .bytes), (.binary, .string),
            (.uuid, .bytes) where value.count == 16,
            (.fixed, .bytes) where value.count == plan.columns[index].size:
            addBytes(value, slot, repetition: repetition, &row)
        case (_, .null), (.structure, _), (.list, _), (.map, _): return false
        default: return try convert(value, index, repetition: repetition, plan, &row)
        }
        return true
    }

    /// Adds a value whose kind is not that of its column. Returns false if that would change it.
    private mutating func convert(
        _ value: Value, _ index: Int, repetition: Int, _ plan: borrowing RowPlan,
        _ row: inout ParquetRow
    ) throws(Misfit) -> Bool {
        let column = plan.columns[index]
        var promotion: IcebergType?
        switch column.kind {
        case .int, .long:
            guard let number = values.unscaled(value, scale: 0).flatMap({ Int64(exactly: $0) })
            else { return false }
            if column.kind == .int, Int32(exactly: number) == nil { promotion = .long }
            row.add(integer: number, column.slot, repetition: repetition)
        case .float:
            guard let number = values.double(value) else { return false }
            if !number.isNaN, Float(exactly: number) == nil { promotion = .double }
            row.add(float: Float(number), column.slot, repetition: repetition)
        case .decimal:
            guard let number = values.unscaled(value, scale: column.scale), number.fits(digits: 38)
            else { return false }
            if number.fits(digits: column.size) {
                row.add(decimal: number, column.slot, repetition: repetition)
            } else {
                promotion = .decimal(precision: 38, scale: column.scale)
            }
        case .date, .timestamptz:
            guard let time = values.instant(value, isDate: column.kind == .date) else {
                return false
            }
            let number = column.kind == .date ? time / 86_400_000_000 : time
            row.add(integer: number, column.slot, repetition: repetition)
        case .uuid:
            guard let bytes = values.uuid(value) else { return false }
            row.add(bytes: bytes, column.slot, repetition: repetition)
        case .string where value.kind == .decimal:
            // A few bytes can stand for a thousand digits, which must count against the limit.
            guard let text = values.decimalText(value) else { return false }
            _ = values.store(.string, text.utf8)
            do { try values.checkSize() } catch { throw .bad(error.description) }
            row.add(string: text, column.slot, repetition: repetition)
        default: return false
        }
        if let promotion { throw .needsPromotion(plan.fields[index].field.id, promotion) }
        return true
    }

    private func misfit(_ value: Value, _ index: Int, _ plan: borrowing RowPlan) -> Misfit {
        let (field, path) = plan.fields[index]
        let isText = field.type == .string && (value.kind == .string || value.kind == .bytes)
        let problem =
            isText
            ? "is not valid UTF-8"
            : "does not fit a column of type \(field.type). For another type, create an empty "
                + "table with that column, and set martlet.table.name to it"
        return .bad("field \(path.excerpt): \(values.quote(value)) \(problem)")
    }
}
