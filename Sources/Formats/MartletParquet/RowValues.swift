import KafkaText

/// Conversion between cells and `ParquetValue`, which checks types but allocates.
extension ParquetRow {
    /// - Parameter values: one value for each top-level field of `layout`.
    /// - Throws: `DataError` for a value that does not match its type.
    package init(_ values: [ParquetValue], _ layout: ParquetLayout) throws(DataError) {
        self.init()
        reserveCells(layout.columnCount)
        try add(values, layout.fields, 0)
    }

    private mutating func add(
        _ values: [ParquetValue], _ fields: [ParquetNode], _ repetition: Int
    ) throws(DataError) {
        guard values.count == fields.count else {
            throw DataError(
                "a struct has \(values.count) fields, but its schema has \(fields.count)")
        }
        for index in fields.indices {
            try add(values[index], fields[index], repetition: repetition)
        }
    }

    /// Adds the value of any field. A `compactDecimal` may be an integer or big-endian bytes.
    ///
    /// - Throws: `DataError` for a value that does not match its type. Some of its cells may have
    ///   been added.
    package mutating func add(
        _ value: ParquetValue, _ node: ParquetNode, repetition: Int = 0
    ) throws(DataError) {
        switch (node.type, value) {
        case (_, .null) where node.slot.isOptional: addNull(node.slot, repetition: repetition)
        case (_, .null): throw DataError("column \(node.path): a required field is null")
        case (.group, .group(let values)): try add(values, node.children, repetition)
        case (.list, .list(let values)), (.map, .list(let values)):
            if values.isEmpty { addEmptyList(node.slot, repetition: repetition) }
            for (index, value) in values.enumerated() {
                let level = index == 0 ? repetition : node.slot.repetition
                try add(value, node.children[0], repetition: level)
            }
        default:
            guard addLeaf(value, node, repetition) else {
                throw DataError(
                    "column \(node.path): the value is out of range or has the wrong type")
            }
        }
    }

    /// Returns false, and adds nothing, if the value does not fit the column.
    private mutating func addLeaf(_ value: ParquetValue, _ node: ParquetNode, _ level: Int) -> Bool
    {
        let slot = node.slot
        switch node.type {
        case .decimal(let precision, _) where slot.fixedLength > 0,
            .compactDecimal(let precision, _):
            var number: Int128?
            if case .integer(let integer) = value { number = Int128(integer) }
            if case .bytes(let bytes) = value { number = bytes.signedNumber(bytes.indices) }
            guard let number, number.magnitude < .decimalLimit(precision) else { return false }
            add(decimal: number, slot, repetition: level)
            return true
        default: break
        }
        switch (slot.storage, value) {
        case (.boolean, .boolean(let flag)): add(boolean: flag, slot, repetition: level)
        case (.int32, .integer(let number)) where Int32(exactly: number) != nil,
            (.int64, .integer(let number)):
            add(integer: number, slot, repetition: level)
        case (.float, .float(let number)): add(float: number, slot, repetition: level)
        case (.double, .double(let number)): add(double: number, slot, repetition: level)
        case (.bytes, .string(let text)): add(string: text, slot, repetition: level)
        case (.fixedBytes, .bytes(let bytes)) where bytes.count == slot.fixedLength,
            (.bytes, .bytes(let bytes)):
            add(bytes: bytes, slot, repetition: level)
        default: return false
        }
        return true
    }

    /// Returns the value of a field outside lists. UUIDs and decimals of over 18 digits are bytes.
    package func value(of node: ParquetNode) -> ParquetValue {
        let first = node.slot.columns.lowerBound
        var columns = [ArraySlice<Cell>](repeating: [], count: node.slot.columns.count)
        for cell in cells where node.slot.columns.contains(cell.column) {
            columns[cell.column - first].append(cell)
        }
        func take(_ node: ParquetNode) -> ParquetValue {
            let slot = node.slot
            let column = node.slot.columns.lowerBound - first
            guard let cell = columns[column].first else { return .null }
            if case .group = node.type, cell.definition >= slot.definition {
                return .group(node.children.map(take))
            }
            if let element = node.children.first, cell.definition > slot.definition {
                var values = [take(element)]
                while columns[column].first?.repetition == slot.repetition {
                    values.append(take(element))
                }
                return .list(values)
            }
            for column in slot.columns { _ = columns[column - first].popFirst() }
            guard cell.definition == slot.definition else { return .null }
            guard let storage = slot.storage else { return .list([]) }
            guard storage.isBytes else { return storage.value(cell.integer) }
            return node.type == .string
                ? .string(String(decoding: bytes[cell.range], as: UTF8.self))
                : .bytes(Array(bytes[cell.range]))
        }
        return take(node)
    }
}

extension UInt128 {
    /// Returns the lowest number with more than `precision` digits, which is at most 38.
    static func decimalLimit(_ precision: Int) -> UInt128 {
        (0..<precision).reduce(1) { limit, _ in limit * 10 }
    }
}
