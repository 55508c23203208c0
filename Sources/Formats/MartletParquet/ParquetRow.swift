/// A record shredded into the cells that it adds to each column. A decoder fills one row again and
/// again, which allocates nothing once its buffers have grown.
///
/// Cells of different columns may be added in any order. An optional top-level field without cells
/// is null, but each field of a present group needs a value or `addNull`.
///
/// The `repetition` of a cell is 0 outside lists. The first element of a list has the repetition
/// that the list was given, and later elements have that of the list's slot.
///
/// Except for those that take a `ParquetValue`, the methods do not check that a value fits its
/// column's type and range.
package struct ParquetRow: Sendable, Equatable {
    /// One value of a column, or a placeholder for a null or an empty list.
    package struct Cell: Sendable, Equatable {
        /// The value of a Boolean, an integer, a date, a time or a decimal of up to 18 digits.
        package let integer: Int64
        /// The number of bytes, which start at `integer`; 0 for a number and -1 for a placeholder.
        fileprivate let length: Int32
        fileprivate let index: Int32
        let levels: (repetition: UInt16, definition: UInt16)

        /// The index of the leaf column.
        package var column: Int { Int(index) }
        /// The repetition level: the list that this cell continues, or 0 at the start of a record.
        package var repetition: Int { Int(levels.repetition) }
        /// The definition level: how much of the column's path is present.
        package var definition: Int { Int(levels.definition) }
        /// Whether the cell is a placeholder.
        package var isNull: Bool { length < 0 }
        /// The value in a column of floats.
        package var float: Float { Float(bitPattern: UInt32(truncatingIfNeeded: integer)) }
        /// The value in a column of doubles.
        package var double: Double { Double(bitPattern: UInt64(bitPattern: integer)) }
        /// The location in `bytes` of a value that is not stored as a number.
        package var range: Range<Int> { Int(integer)..<Int(integer) + Int(length) }

        package static func == (left: Self, right: Self) -> Bool {
            (left.integer, left.length, left.index) == (right.integer, right.length, right.index)
                && left.levels == right.levels
        }
    }

    /// The cells, in the order in which they were added.
    package private(set) var cells: [Cell] = []
    /// The contents of strings and other byte values. See `addBytes(from:_:repetition:)`.
    package var bytes: [UInt8] = []

    /// Creates a row without cells.
    package init() {}

    /// Empties the row, and keeps its capacity.
    package mutating func removeAll() {
        cells.removeAll(keepingCapacity: true)
        bytes.removeAll(keepingCapacity: true)
    }

    /// Removes all cells but the first `count`.
    package mutating func removeCells(after count: Int) { cells.removeLast(cells.count - count) }

    /// Removes the cells of a field whose index is `start` or higher.
    package mutating func removeCells(of slot: ParquetSlot, from start: Int = 0) {
        cells[start...].removeAll { slot.columns.contains($0.column) }
    }

    /// Turns the integers of a leaf column into doubles. Returns false if one has no equal double.
    package mutating func convertToDoubles(column: Int) -> Bool {
        for (position, cell) in cells.enumerated() where cell.column == column && !cell.isNull {
            guard let number = Double(exactly: cell.integer) else { return false }
            cells[position] = Cell(
                integer: Int64(bitPattern: number.bitPattern), length: 0, index: cell.index,
                levels: cell.levels)
        }
        return true
    }

    mutating func reserveCells(_ count: Int) { cells.reserveCapacity(count) }

    // MARK: Adding

    @inline(__always)
    mutating func add(
        _ integer: Int64, length: Int, column: Int, _ repetition: Int, _ definition: Int
    ) {
        cells.append(
            Cell(
                integer: integer, length: Int32(length), index: Int32(column),
                levels: (UInt16(repetition), UInt16(definition))))
    }

    mutating func addPlaceholders(_ columns: Range<Int>, _ repetition: Int, _ definition: Int) {
        for column in columns { add(0, length: -1, column: column, repetition, definition) }
    }

    /// Adds a null for an optional field, with all of its descendants.
    package mutating func addNull(_ slot: ParquetSlot, repetition: Int = 0) {
        precondition(slot.isOptional, "a required field cannot be null")
        addPlaceholders(slot.columns, repetition, slot.definition - 1)
    }

    /// Adds a list or a map without elements.
    package mutating func addEmptyList(_ slot: ParquetSlot, repetition: Int = 0) {
        addPlaceholders(slot.columns, repetition, slot.definition)
    }

    /// Adds an integer, a date, a time or a timestamp.
    package mutating func add(integer: Int64, _ slot: ParquetSlot, repetition: Int = 0) {
        add(integer, length: 0, column: slot.columns.lowerBound, repetition, slot.definition)
    }

    /// Adds a Boolean.
    package mutating func add(boolean: Bool, _ slot: ParquetSlot, repetition: Int = 0) {
        add(integer: boolean ? 1 : 0, slot, repetition: repetition)
    }

    /// Adds a float.
    package mutating func add(float: Float, _ slot: ParquetSlot, repetition: Int = 0) {
        add(integer: Int64(float.bitPattern), slot, repetition: repetition)
    }

    /// Adds a double.
    package mutating func add(double: Double, _ slot: ParquetSlot, repetition: Int = 0) {
        add(integer: Int64(bitPattern: double.bitPattern), slot, repetition: repetition)
    }

    /// Adds the unscaled value of a `compactDecimal`.
    package mutating func add(decimal: Int128, _ slot: ParquetSlot, repetition: Int = 0) {
        guard slot.fixedLength > 0 else {
            return add(integer: Int64(truncatingIfNeeded: decimal), slot, repetition: repetition)
        }
        let start = bytes.count
        let unused = 16 - slot.fixedLength
        bytes.append(fixed: (decimal &<< Int128(unused * 8)).byteSwapped)
        bytes.removeLast(unused)
        addBytes(from: start, slot, repetition: repetition)
    }

    /// Adds the value that the caller has appended to `bytes`, from `start` to the end.
    package mutating func addBytes(from start: Int, _ slot: ParquetSlot, repetition: Int = 0) {
        addBytes(in: start..<bytes.count, slot, repetition: repetition)
    }

    /// Adds a value that is already in `bytes`.
    package mutating func addBytes(in range: Range<Int>, _ slot: ParquetSlot, repetition: Int = 0) {
        let start = Int64(range.lowerBound)
        let column = slot.columns.lowerBound
        add(start, length: range.count, column: column, repetition, slot.definition)
    }

    /// Adds bytes, a UUID or the UTF-8 of a string.
    package mutating func add(bytes value: RawSpan, _ slot: ParquetSlot, repetition: Int = 0) {
        let start = bytes.count
        // The buffer covers exactly this span, and is only copied.
        unsafe value.withUnsafeBytes {
            unsafe $0.withMemoryRebound(to: UInt8.self) { unsafe bytes.append(contentsOf: $0) }
        }
        addBytes(from: start, slot, repetition: repetition)
    }

    /// Adds bytes, a UUID or the UTF-8 of a string.
    package mutating func add(bytes value: [UInt8], _ slot: ParquetSlot, repetition: Int = 0) {
        bytes += value
        addBytes(from: bytes.count - value.count, slot, repetition: repetition)
    }

    /// Adds a string.
    package mutating func add(string: String, _ slot: ParquetSlot, repetition: Int = 0) {
        let start = bytes.count
        bytes.append(contentsOf: string.utf8)
        addBytes(from: start, slot, repetition: repetition)
    }

    // MARK: Reading

    /// Returns the cell of a leaf outside lists, or nil if its value is null.
    package func cell(of slot: ParquetSlot) -> Cell? {
        let column = slot.columns.lowerBound
        // Most decoders add cells in the order of their columns.
        let isInOrder = column < cells.count && cells[column].column == column
        guard let cell = isInOrder ? cells[column] : cells.last(where: { $0.column == column })
        else { return nil }
        return cell.isNull ? nil : cell
    }

    /// Returns the unscaled value of a `compactDecimal`.
    package func decimal(of cell: Cell) -> Int128 {
        cell.length > 0 ? bytes.signedNumber(cell.range) ?? 0 : Int128(cell.integer)
    }
}
