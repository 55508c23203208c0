import KafkaText

/// Assembles records from the columns of a row group.
struct RowReader {
    private let record: ParquetNode
    private var columns: [ColumnReader]
    private var budget: DecodingBudget

    init(_ record: ParquetNode, _ columns: [ColumnReader], memoryLimit: Int) {
        (self.record, self.columns) = (record, columns)
        budget = DecodingBudget(limit: memoryLimit, used: 0)
    }

    /// Returns the next `count` records, or fewer but at least one if they are large.
    mutating func next(upTo count: Int) throws(DataError) -> [ParquetValue] {
        // Finished pages count until the batch ends, because its records retain their strings.
        let retained = columns.reduce(0) { $0 + $1.retainedBytes }
        budget = DecodingBudget(limit: budget.limit, used: retained)
        var records: [ParquetValue] = []
        while records.count < count, budget.used - retained <= budget.limit / 16 {
            records.append(try value(record))
        }
        return records
    }

    private mutating func value(_ node: ParquetNode) throws(DataError) -> ParquetValue {
        try budget.spend(DecodingBudget.valueBytes)
        // The definition level of a value's first column shows whether it is present.
        let first = node.columns.lowerBound
        if case .column = node.kind { return try columns[first].take(&budget) }
        let definition = try columns[first].levels(&budget)?.definition ?? 0
        var values: [ParquetValue] = []
        switch node.kind {
        case .group(let fields) where definition >= node.definition:
            values.reserveCapacity(fields.count)
            for field in fields { values.append(try value(field)) }
            return .group(values)
        case .list(let element) where definition > node.definition:
            repeat {
                values.append(try value(element))
            } while try columns[first].levels(&budget)?.repetition == node.repetition
            return .list(values)
        default:
            // A null value or an empty list has one placeholder in each of its columns.
            for column in node.columns { _ = try columns[column].take(&budget) }
            return definition == node.definition ? .list([]) : .null
        }
    }
}
