import MartletConnect

/// A record shredded into the cells that it adds to each column.
struct ParquetRow {
    enum Value {
        /// Null or an empty list; the definition level distinguishes them.
        case missing
        case boolean(Bool)
        case int32(Int32)
        case int64(Int64)
        case float(Float)
        case double(Double)
        case bytes([UInt8])
    }

    struct Cell {
        let column: Int
        /// The repetition level: the list that this cell continues, or 0 at the start of a record.
        let repetition: Int
        /// The definition level: how much of the column's path is present.
        let definition: Int
        let value: Value
    }

    private(set) var cells: [Cell] = []

    /// - Throws: `DataError` for a value that does not fit its schema.
    init(_ record: ConnectStruct, _ layout: ParquetLayout) throws(DataError) {
        try add(record, layout.fields, repetition: 0, definition: 0)
    }

    private mutating func add(
        _ value: ConnectStruct, _ fields: [ParquetLayout.Node], repetition: Int, definition: Int
    ) throws(DataError) {
        guard value.schema.fields.count == fields.count else {
            throw DataError("a struct of another schema")
        }
        for (field, node) in zip(value.schema.fields, fields) {
            do throws(DataError) {
                try add(value.value(of: field), node, repetition, definition)
            } catch { throw DataError("field \(field.name): \(error)") }
        }
    }

    private mutating func add(
        _ value: ConnectValue, _ node: ParquetLayout.Node, _ repetition: Int, _ definition: Int
    ) throws(DataError) {
        let isOptional = node.schema.isOptional
        if value.isNull {
            guard isOptional else { throw DataError("it is null, and its schema not optional") }
            return addMissing(node, repetition, definition)
        }
        let definition = definition + (isOptional ? 1 : 0)
        switch (node.kind, value) {
        case (.column(let column, let precision), _):
            let value = try Self.value(value, node.schema, precision)
            cells.append(
                Cell(
                    column: column, repetition: repetition, definition: definition, value: value))
        case (.group(let fields), .struct(let value)):
            try add(value, fields, repetition: repetition, definition: definition)
        case (.list(let elements), .array(let values)):
            if values.isEmpty { addMissing(elements, repetition, definition) }
            for (index, value) in values.enumerated() {
                let repetition = index == 0 ? repetition : node.repetition
                try add(value, elements, repetition, definition + 1)
            }
        case (.map(let keys, let values), .map(let map)):
            if map.isEmpty {
                addMissing(keys, repetition, definition)
                addMissing(values, repetition, definition)
            }
            for (index, entry) in map.entries.enumerated() {
                let repetition = index == 0 ? repetition : node.repetition
                try add(entry.key, keys, repetition, definition + 1)
                try add(entry.value, values, repetition, definition + 1)
            }
        default: throw Self.misfit(node.schema)
        }
    }

    private mutating func addMissing(
        _ node: ParquetLayout.Node, _ repetition: Int, _ definition: Int
    ) {
        for column in node.columns {
            cells.append(
                Cell(
                    column: column, repetition: repetition, definition: definition,
                    value: .missing))
        }
    }

    // MARK: Values

    private static func value(
        _ value: ConnectValue, _ schema: ConnectSchema, _ precision: Int?
    ) throws(DataError) -> Value {
        switch (schema.type, value) {
        case (.int32, .date(let time)):
            let number = schema.logicalType == .date ? time / 86_400_000 : time
            guard let number = Int32(exactly: number) else { throw misfit(schema) }
            return .int32(number)
        case (.int64, .date(let time)): return .int64(time)
        case (.bytes, .decimal(let decimal)):
            return .bytes(try unscaled(decimal, schema, precision ?? 0))
        case (.boolean, .boolean(let flag)): return .boolean(flag)
        case (.float32, .float32(let number)): return .float(number)
        case (.float64, .float64(let number)): return .double(number)
        case (.string, .string(let text)): return .bytes(Array(text.utf8))
        case (.bytes, .bytes(let bytes)): return .bytes(bytes)
        case (.int64, _):
            guard let number = value.integer else { throw misfit(schema) }
            return .int64(number)
        case (.int8, _), (.int16, _), (.int32, _):
            guard let number = value.integer.flatMap({ Int32(exactly: $0) }) else {
                throw misfit(schema)
            }
            return .int32(number)
        default: throw misfit(schema)
        }
    }

    private static func unscaled(
        _ decimal: ConnectDecimal, _ schema: ConnectSchema, _ precision: Int
    ) throws(DataError) -> [UInt8] {
        let bytes = try schema.unscaled(decimal)
        // A byte holds fewer than 2.5 decimal digits, so most values need no exact digit count.
        guard bytes.count * 5 / 2 >= precision else { return bytes }
        let text = ConnectDecimal(unscaled: bytes, scale: 0).description
        let digits = text.utf8.count { $0 != UInt8(ascii: "-") }
        guard digits <= precision else {
            throw DataError(
                "\(decimal) has \(digits) digits, and its column at most \(precision); the "
                    + "schema's parameter connect.decimal.precision sets how many")
        }
        return bytes
    }

    private static func misfit(_ schema: ConnectSchema) -> DataError {
        DataError("a value of another type where \(schema) is expected")
    }
}
