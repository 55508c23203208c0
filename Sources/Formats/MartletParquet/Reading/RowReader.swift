import KafkaText

/// Assembles records from the columns of a row group.
struct RowReader {
    private let record: ParquetNode
    private var columns: [ColumnReader]
    private var budget: DecodingBudget
    /// The estimated size of the current batch of records, in bytes.
    private var batchBytes = 0

    init(_ record: ParquetNode, _ columns: [ColumnReader], memoryLimit: Int) {
        self.record = record
        self.columns = columns
        budget = DecodingBudget(limit: memoryLimit)
    }

    /// Returns the next `count` records, or fewer but at least one if they are large.
    mutating func next(upTo count: Int) throws(DataError) -> [ParquetValue] {
        budget.release(batchBytes)
        batchBytes = 0
        var records: [ParquetValue] = []
        while records.count < count, batchBytes <= budget.limit / 16 {
            records.append(try value(record))
        }
        return records
    }

    private mutating func spend(_ bytes: Int) throws(DataError) {
        try budget.spend(bytes)
        batchBytes += bytes
    }

    private mutating func value(_ node: ParquetNode) throws(DataError) -> ParquetValue {
        try spend(DecodingBudget.valueBytes)
        let slot = node.slot
        let first = node.slot.columns.lowerBound
        if let storage = slot.storage {
            guard let number = try take(first) else { return .null }
            if storage.isBytes { try spend(PageValues.range(number).count) }
            return try columns[first].column.type.value(number, columns[first].values.bytes)
        }
        // The definition level of a value's first column shows whether it is present.
        let definition = try hasCell(first) ? columns[first].definition : 0
        var values: [ParquetValue] = []
        switch node.type {
        case .group where definition >= slot.definition:
            values.reserveCapacity(node.children.count)
            for field in node.children { values.append(try value(field)) }
            return .group(values)
        case _ where definition > slot.definition:
            repeat {
                values.append(try value(node.children[0]))
                guard try hasCell(first) else { break }
            } while columns[first].repetition == slot.repetition
            return .list(values)
        default:
            // A null value or an empty list has one placeholder in each of its columns.
            for column in slot.columns { _ = try take(column) }
            return definition == slot.definition ? .list([]) : .null
        }
    }

    private mutating func hasCell(_ column: Int) throws(DataError) -> Bool {
        while columns[column].needsPage { try columns[column].readPage(&budget) }
        return columns[column].hasCell
    }

    private mutating func take(_ column: Int) throws(DataError) -> Int64? {
        guard try hasCell(column) else { throw columns[column].corrupt("has too few values") }
        return columns[column].take()
    }
}
