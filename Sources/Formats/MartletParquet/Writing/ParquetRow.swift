import KafkaText

/// A record shredded into the cells that it adds to each column.
package struct ParquetRow {
    struct Cell {
        let column: Int
        /// The repetition level: the list that this cell continues, or 0 at the start of a record.
        let repetition: Int
        /// The definition level: how much of the column's path is present.
        let definition: Int
        /// Null also stands for an empty list; the definition level distinguishes them.
        let value: ParquetValue
    }

    private(set) var cells: [Cell] = []

    /// - Parameter values: one value for each top-level field of `layout`.
    /// - Throws: `DataError` for a value that does not match its type.
    package init(_ values: [ParquetValue], _ layout: ParquetLayout) throws(DataError) {
        cells.reserveCapacity(layout.columns.count)
        try add(values, layout.fields, 0, layout)
    }

    private mutating func add(
        _ values: [ParquetValue], _ fields: [ParquetNode], _ repetition: Int,
        _ layout: ParquetLayout
    ) throws(DataError) {
        guard values.count == fields.count else {
            throw DataError(
                "a struct has \(values.count) fields, but its schema has \(fields.count)")
        }
        for (value, node) in zip(values, fields) { try add(value, node, repetition, layout) }
    }

    private mutating func add(
        _ value: ParquetValue, _ node: ParquetNode, _ repetition: Int, _ layout: ParquetLayout
    ) throws(DataError) {
        switch (node.kind, value) {
        case (_, .null) where node.type.isOptional: addNulls(node, repetition, node.definition - 1)
        case (.column(let column), _) where layout.columns[column].storage.holds(value):
            cells.append(
                Cell(
                    column: column, repetition: repetition, definition: node.definition,
                    value: value))
        case (.group(let fields), .group(let values)): try add(values, fields, repetition, layout)
        case (.list(let element), .list(let values)):
            if values.isEmpty { addNulls(node, repetition, node.definition) }
            for (index, value) in values.enumerated() {
                try add(value, element, index == 0 ? repetition : node.repetition, layout)
            }
        default:
            let name = layout.columns[node.columns.lowerBound].path.joined(separator: ".")
            throw DataError(
                value == .null
                    ? "column \(name): a required field is null"
                    : "column \(name): the value is out of range or has the wrong type")
        }
    }

    private mutating func addNulls(_ node: ParquetNode, _ repetition: Int, _ definition: Int) {
        for column in node.columns {
            cells.append(
                Cell(column: column, repetition: repetition, definition: definition, value: .null))
        }
    }
}

extension PhysicalType {
    fileprivate func holds(_ value: ParquetValue) -> Bool {
        switch (self, value) {
        case (.int32, .integer(let number)): Int32(exactly: number) != nil
        case (.boolean, .boolean), (.int64, .integer), (.float, .float), (.double, .double),
            (.bytes, .string), (.bytes, .bytes):
            true
        default: false
        }
    }
}
