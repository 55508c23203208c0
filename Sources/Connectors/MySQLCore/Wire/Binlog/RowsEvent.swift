/// An event with inserted, updated or deleted rows of one table.
package struct RowsEvent: Sendable {
    /// The change to the rows.
    package enum Operation: Sendable { case insert, update, delete }

    package let operation: Operation
    /// The `TableMap.id` of the table.
    package let tableID: UInt64
    private let columnCount: Int
    private let hasAllColumns: Bool
    private let hasPartialJSON: Bool
    private let isCompressed: Bool
    private let content: ArraySlice<UInt8>

    /// The size of the row images in bytes.
    package var size: Int { content.count }

    init(_ reader: inout PacketReader, _ type: UInt8) throws(MySQLError) {
        switch type {
        case 23, 30, 166, 169: operation = .insert
        case 25, 32, 168, 171: operation = .delete
        default: operation = .update
        }
        hasPartialJSON = type == 39
        isCompressed = type >= 166
        tableID = try reader.unsigned(6)
        try reader.skip(2)
        if (30...39).contains(type) || type >= 169 { try reader.skip(try reader.count(2) - 2) }
        columnCount = try reader.packed()
        guard columnCount <= QueryResponse.maxColumns else {
            throw .malformed("a row has \(columnCount) columns")
        }
        var hasAllColumns = true
        for _ in 0..<(operation == .update ? 2 : 1) {
            let present = try reader.take((columnCount + 7) / 8)
            for index in 0..<columnCount where !present.bit(index) { hasAllColumns = false }
        }
        self.hasAllColumns = hasAllColumns
        content = reader.rest()
    }

    /// Returns a reader of the row images. An update has two images for each row: old, then new.
    ///
    /// - Throws: `unsupported` if the images are incomplete; `malformed`.
    package func images(_ types: [StoredType]) throws(MySQLError) -> RowImages {
        guard types.count == columnCount, columnCount > 0 else {
            throw .malformed("a row has \(columnCount) columns, but its table \(types.count)")
        }
        guard hasAllColumns else {
            throw .unsupported(
                "a row event lacks columns; set binlog_row_image=FULL for all sessions, and take "
                    + "a new snapshot")
        }
        guard !hasPartialJSON else {
            throw .unsupported(
                "a row event has partial JSON updates; set binlog_row_value_options='' for all "
                    + "sessions, and take a new snapshot")
        }
        return RowImages(isCompressed ? try BinlogDecoder.inflate(content) : content, types)
    }
}

/// Reads the row images of an event one by one.
package struct RowImages: Sendable {
    private var reader: PacketReader
    private let types: [StoredType]

    init(_ bytes: ArraySlice<UInt8>, _ types: [StoredType]) {
        reader = PacketReader(bytes)
        self.types = types
    }

    package var isAtEnd: Bool { reader.isAtEnd }

    /// Returns the values of the next image, in column order.
    package mutating func next() throws(MySQLError) -> [ColumnValue] {
        let nulls = try reader.take((types.count + 7) / 8)
        var values: [ColumnValue] = []
        values.reserveCapacity(types.count)
        for index in types.indices {
            values.append(nulls.bit(index) ? .null : try ColumnValue(types[index], &reader))
        }
        return values
    }
}
