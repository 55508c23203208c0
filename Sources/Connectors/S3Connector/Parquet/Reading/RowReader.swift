import MartletConnect

/// Assembles records from the columns of a row group.
struct RowReader {
    private let record: ParquetSchema.Node
    private var columns: [ColumnReader]

    init(_ record: ParquetSchema.Node, _ columns: [ColumnReader]) {
        (self.record, self.columns) = (record, columns)
    }

    /// Returns the next record.
    mutating func next() throws -> SchemaAndValue {
        SchemaAndValue(record.schema, try value(record))
    }

    private mutating func value(_ node: ParquetSchema.Node) throws -> ConnectValue {
        // The definition level of a value's first column shows whether it is present.
        let first = node.columns.lowerBound
        if case .column = node.kind { return try columns[first].take() }
        let definition = try columns[first].levels()?.definition ?? 0
        guard definition >= node.definition else {
            try passOver(node)
            return .null
        }
        switch node.kind {
        case .column: return .null
        case .group(let fields):
            var values: [ConnectValue] = []
            values.reserveCapacity(fields.count)
            for field in fields { values.append(try value(field)) }
            return .struct(ConnectStruct(node.schema, values))
        case .list(let element):
            var values: [ConnectValue] = []
            try forEachElement(of: node, definition) { reader in
                values.append(try reader.value(element))
            }
            return .array(values)
        case .map(let key, let value):
            var entries: [ConnectMap.Entry] = []
            var places: [ConnectValue: Int] = [:]
            try forEachElement(of: node, definition) { reader in
                let entry = ConnectMap.Entry(try reader.value(key), try reader.value(value))
                if let place = places[entry.key] {
                    entries[place] = entry
                } else {
                    places[entry.key] = entries.count
                    entries.append(entry)
                }
            }
            return .map(ConnectMap(uniqueEntries: entries))
        }
    }

    /// Calls `read` for each element of a non-null list or map.
    private mutating func forEachElement(
        of node: ParquetSchema.Node, _ definition: Int, _ read: (inout RowReader) throws -> Void
    ) throws {
        // The list or map is empty.
        if definition == node.definition { return try passOver(node) }
        repeat {
            try read(&self)
        } while try columns[node.columns.lowerBound].levels()?.repetition == node.repetition
    }

    /// Skips a null or empty value, for which each of its columns has one placeholder entry.
    private mutating func passOver(_ node: ParquetSchema.Node) throws {
        for column in node.columns { _ = try columns[column].take() }
    }
}
