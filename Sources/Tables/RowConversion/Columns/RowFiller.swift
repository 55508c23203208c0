import Iceberg
import KafkaText
import MartletParquet

/// Writes decoded values to the cells of a plan's columns.
///
/// A value that its column does not hold exactly is added to `overflow`. Its cell is null, or the
/// nearest value that the column can hold. Within a list or a map, the whole container is added.
struct RowFiller {
    var values = Values()
    /// The values of the last `fill` that the cells do not have.
    private(set) var overflow = Overflow()
    /// For each struct that is being filled from an object, the index of each column's value.
    private var members: [Int] = []
    /// The number of cells in the row above which the record is bad.
    private var maxCells = 0
    /// Where the row has its copy of `values.bytes`. One copy is cheaper than one for each string.
    private var copied = 0..<0
    /// Whether a member without a column overflows, instead of requiring one.
    private var isSchemaFinal = false
    /// Whether the cells lack a part of the struct member that is being added.
    private var isInexact = false

    /// Adds the cells of a record or object.
    ///
    /// - Parameter isSchemaFinal: whether the plan has all columns that the value can get.
    mutating func fill(
        _ value: Value, _ plan: borrowing RowPlan, _ row: inout ParquetRow, maxCells: Int,
        isSchemaFinal: Bool = false
    ) throws(Misfit) {
        if !members.isEmpty { members.removeAll(keepingCapacity: true) }
        forgetOverflow()
        self.maxCells = maxCells
        self.isSchemaFinal = isSchemaFinal || plan.isFull
        isInexact = false
        copied = row.bytes.count..<row.bytes.count + values.bytes.count
        if !copied.isEmpty { row.bytes += values.bytes }
        try structure(value, 0, repetition: 0, plan, &row)
        if !overflow.isEmpty { try overflow.write(from: &values, plan) }
    }

    /// Empties `overflow`.
    @inline(__always) mutating func forgetOverflow() {
        if overflow.isUsed { overflow = Overflow() }
    }

    private mutating func structure(
        _ value: Value, _ parent: Int, repetition: Int, _ plan: borrowing RowPlan,
        _ row: inout ParquetRow
    ) throws(Misfit) {
        let children = plan.columns[parent].children
        let base = members.count
        if value.kind == .object {
            try match(value, parent, plan)
        } else if !plan.columns[parent].unplaced.isEmpty {
            spillUnplaced(of: value, parent, plan)
        }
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
            if isInexact, !plan.columns[child].isRepeated {
                isInexact = false
                spill(member, plan.fieldName(of: child), plan.columns[child].shape, parent, plan)
            }
        }
        if value.kind == .object { members.removeLast(children.count) }
    }

    private mutating func spill(
        _ value: Value, _ name: String, _ shape: Int, _ parent: Int, _ plan: borrowing RowPlan
    ) {
        guard !plan.columns[parent].isRepeated else { return isInexact = true }
        overflow.add(
            Overflow.Member(parent: parent, name: name, value: value, shape: shape),
            isEmpty: values.isVoid(value), plan)
    }

    private mutating func spillUnplaced(of record: Value, _ parent: Int, _ plan: borrowing RowPlan)
    {
        let first = plan.shapes[plan.columns[parent].shape].fields.lowerBound
        for field in plan.unplaced[plan.columns[parent].unplaced] {
            let value = values[record.start + field - first]
            guard value.kind != .null else { continue }
            spill(value, plan.shapes.names[field], plan.shapes.fields[field].shape, parent, plan)
        }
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
            if key.kind == .string,
                let child = plan.column(named: key, in: parent, guess: guess, values)
            {
                members[base + child] = key.next
                guess = child + 1
            } else if values[key.next].kind != .null {
                if !isMarked { values.markDuplicates(in: object) }
                isMarked = true
                try spillMember(key, of: parent, plan)
            }
        }
    }

    /// Handles a member of an object that has no column.
    private mutating func spillMember(_ key: Value, of parent: Int, _ plan: borrowing RowPlan)
        throws(Misfit)
    {
        let value = values[key.next]
        guard value.kind != .null else { return }
        guard isSchemaFinal || values.isVoid(value) else { throw .needsColumn }
        guard let name = key.kind == .string ? values.text(key) : values.describe(key) else {
            throw .bad("the name \(values.describe(key)) is not valid UTF-8")
        }
        let shape = plan.shapes.member(named: name, of: plan.shapes[plan.columns[parent].shape])
        spill(value, name, shape, parent, plan)
    }

    private mutating func add(
        _ decoded: Value, _ index: Int, repetition: Int, _ plan: borrowing RowPlan,
        _ row: inout ParquetRow
    ) throws(Misfit) {
        let column = plan.columns[index]
        let shape = plan.shapes[column.shape]
        var value = decoded
        if value.kind != .null, column.isInterpreted {
            guard let meant = try interpret(value, shape, index, plan) else {
                return try addMisfit(decoded, index, repetition: repetition, plan, &row)
            }
            value = meant
        }
        if try addPrimitive(value, index, repetition: repetition, plan, &row) { return }
        switch (column.kind, value.kind) {
        case (.structure, .object),
            (.structure, .record) where shape.meaning == .plain || shape.meaning == .presence:
            try structure(value, index, repetition: repetition, plan, &row)
        case (.list, .list), (.map, .object):
            try addElements(of: value, column, repetition: repetition, plan, &row)
        case (_, .null):
            guard column.slot.isOptional else {
                throw .bad(
                    "field \(plan.fields[index].path.excerpt) is null, but its column is required")
            }
            row.addNull(column.slot, repetition: repetition)
        case (_, .record) where shape.kind == .union:
            // The field has become a union since its column was added.
            for (field, slot) in zip(shape.fields, value.range) where values[slot].kind != .null {
                let branch = plan.shapes[plan.shapes.fields[field].shape]
                if let meant = try interpret(values[slot], branch, index, plan),
                    try addPrimitive(meant, index, repetition: repetition, plan, &row)
                {
                    return
                }
            }
            fallthrough
        default: try addMisfit(decoded, index, repetition: repetition, plan, &row)
        }
    }

    private mutating func addElements(
        of value: Value, _ column: RowPlan.Column, repetition: Int, _ plan: borrowing RowPlan,
        _ row: inout ParquetRow
    ) throws(Misfit) {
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
    }

    /// Adds the cell of a value that does not fit: its JSON in a column of strings, or else null.
    private mutating func addMisfit(
        _ value: Value, _ index: Int, repetition: Int, _ plan: borrowing RowPlan,
        _ row: inout ParquetRow
    ) throws(Misfit) {
        let column = plan.columns[index]
        let (field, path) = plan.fields[index]
        isInexact = true
        if column.isRetyped { overflow.noteRetyped(path, field.type) }
        let isFraction = [.number, .float, .double].contains(value.kind) && value.real.isFinite
        if isFraction, column.mayWiden, column.kind == .int || column.kind == .long {
            overflow.noteFraction(in: field.id)
        }
        if column.kind == .string {
            do {
                let text = try values.jsonText(
                    value, plan.shapes[column.shape], in: plan.shapes, isReadable: true)
                return addBytes(text, column.slot, repetition: repetition, &row)
            } catch { throw .bad("field \(path.excerpt): \(error)") }
        }
        guard column.slot.isOptional else {
            throw .bad(
                "field \(path.excerpt): \(values.quote(value)) does not fit its required column of "
                    + "type \(field.type)")
        }
        row.addNull(column.slot, repetition: repetition)
    }

    /// Returns a value with its logical type, in its column's unit; nil if it has no such form.
    private mutating func interpret(
        _ value: Value, _ shape: Shape, _ index: Int, _ plan: borrowing RowPlan
    ) throws(Misfit) -> Value? {
        let column = plan.columns[index]
        let isNumber = column.kind == .int || column.kind == .long
        if value.kind == .integer, isNumber, shape.kind == .int || shape.kind == .long {
            guard let source = shape.unit, let target = column.unit else {
                return plan.mixesUnits || shape.unit == column.unit ? value : nil
            }
            return source.convert(value.bits, to: target).map { Value(.integer, $0) }
        }
        if value.kind == .integer, shape.meaning == .plain, let source = shape.unit {
            let kind: Value.Kind =
                column.kind == .time ? .time : column.kind == .timestamp ? .timestamp : .timestamptz
            return column.unit.flatMap { source.convert(value.bits, to: $0) }.map {
                Value(kind, $0)
            }
        }
        let isDecimalText =
            shape.meaning == .decimal && column.kind == .string
            && [.integer, .number, .bigInteger].contains(value.kind)
        guard column.isText || isDecimalText else {
            // The overflow keeps a value that is not valid for its logical type.
            return try? values.interpret(value, shape, in: plan.shapes)
        }
        do { return try values.jsonText(value, shape, in: plan.shapes) } catch {
            throw .bad("field \(plan.fields[index].path.excerpt): \(error)")
        }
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
            if values.exceedsDouble(value) { isInexact = true }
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
            guard
                let number = values.unscaled(
                    values.number(in: value) ?? value, scale: column.scale),
                number.fits(digits: 38)
            else { return false }
            if number.fits(digits: column.size) {
                row.add(decimal: number, column.slot, repetition: repetition)
            } else {
                promotion = .decimal(precision: 38, scale: column.scale)
            }
        case .date, .time, .timestamp, .timestamptz:
            let shape = plan.shapes[column.shape]
            guard let time = values.text(value).flatMap({ TimeText($0, for: column.kind) }),
                shape.meaning != .timestamptz || column.kind == .timestamptz
            else { return false }
            // A schema's format names the type, which is documented to have microseconds.
            if !time.isExact, shape.meaning == .plain { isInexact = true }
            row.add(integer: time.number, column.slot, repetition: repetition)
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
}
