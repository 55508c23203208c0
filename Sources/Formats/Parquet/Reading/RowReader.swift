import KafkaText

/// Assembles records from the columns of a row group.
struct RowReader {
    private let record: ParquetNode
    private var columns: [ColumnReader]

    init(_ record: ParquetNode, _ columns: [ColumnReader]) {
        (self.record, self.columns) = (record, columns)
    }

    /// Returns the next record.
    mutating func next() throws(DataError) -> ParquetValue { try value(record) }

    private mutating func value(_ node: ParquetNode) throws(DataError) -> ParquetValue {
        // The definition level of a value's first column shows whether it is present.
        let first = node.columns.lowerBound
        if case .column = node.kind { return try columns[first].take() }
        let definition = try columns[first].levels()?.definition ?? 0
        var values: [ParquetValue] = []
        switch node.kind {
        case .group(let fields) where definition >= node.definition:
            values.reserveCapacity(fields.count)
            for field in fields { values.append(try value(field)) }
            return .group(values)
        case .list(let element) where definition > node.definition:
            repeat {
                values.append(try value(element))
            } while try columns[first].levels()?.repetition == node.repetition
            return .list(values)
        default:
            // A null value or an empty list has one placeholder in each of its columns.
            for column in node.columns { _ = try columns[column].take() }
            return definition == node.definition ? .list([]) : .null
        }
    }
}
