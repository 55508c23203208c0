import KafkaText

/// Turns the cells of one column of a file into cells of a layout.
struct ColumnMapping {
    private enum Conversion {
        case number, unsigned, floatToDouble, millisToMicros, nanosToMicros, int96ToMicros, bytes
        /// The limit is the lowest magnitude that has too many digits.
        case decimal(limit: UInt128)
    }

    /// A field that the file lacks, inside a group that it has. The field is null wherever the
    /// group is present, which any column of the group shows.
    private struct AbsentField {
        let columns: Range<Int>
        /// The group's repetition level. Cells with higher levels are inside one value of it.
        let repetition: Int
        let definitions: [Int]
    }

    /// The index of the file's column.
    let source: Int
    /// Nil if the column is read only for `absentFields`.
    private let target: ParquetSlot?
    private let conversion: Conversion
    /// The layout's definition level for each of the file's; -1 for a null in a required field.
    private let definitions: [Int]
    private var absentFields: [AbsentField] = []

    private init(
        source: Int, target: ParquetSlot? = nil, conversion: Conversion = .number,
        definitions: [Int] = []
    ) {
        self.source = source
        self.target = target
        self.conversion = conversion
        self.definitions = definitions
    }

    /// Consumes the reader's next cell, and adds the cells that it stands for.
    ///
    /// The method changes nothing, but without `mutating` the mapping is copied for each call.
    @inline(__always)
    mutating func copyCell(
        from reader: inout ColumnReader, to row: inout ParquetRow
    ) throws(DataError) {
        let repetition = reader.repetition
        let definition = reader.definition
        let number = reader.take()
        for index in absentFields.indices where repetition <= absentFields[index].repetition {
            let last = absentFields[index].definitions.count - 1
            let level = absentFields[index].definitions[min(definition, last)]
            guard level >= 0 else { throw reader.corrupt("has a null in a required field") }
            row.addPlaceholders(absentFields[index].columns, repetition, level)
        }
        guard let target else { return }
        guard let number else {
            let level = definitions[definition]
            guard level >= 0 else { throw reader.corrupt("has a null in a required field") }
            return row.addPlaceholders(target.columns, repetition, level)
        }
        if case .number = conversion {
            return row.add(integer: number, target, repetition: repetition)
        }
        guard add(number, reader.values.bytes, target, repetition, reader.column.type, to: &row)
        else { throw reader.corrupt("has a value that the expected type cannot hold exactly") }
    }

    /// Returns false if the value does not fit.
    @inline(__always)
    private func add(
        _ number: Int64, _ bytes: [UInt8], _ slot: ParquetSlot, _ repetition: Int,
        _ type: ColumnType, to row: inout ParquetRow
    ) -> Bool {
        var result: Int64? = number
        switch conversion {
        case .number: break
        case .unsigned:
            result = type.storage == .int32 ? number & 0xffff_ffff : number < 0 ? nil : number
        case .floatToDouble:
            let float = Float(bitPattern: UInt32(truncatingIfNeeded: number))
            result = Int64(bitPattern: Double(float).bitPattern)
        case .millisToMicros: result = Int64(exactly: Int128(number) * 1000)
        case .nanosToMicros: result = number % 1000 == 0 ? number / 1000 : nil
        case .int96ToMicros:
            let (day, nanoseconds) = ColumnType.int96(number, bytes)
            let micros = Int128(day) * 86_400_000_000 + Int128(nanoseconds / 1000)
            result = nanoseconds % 1000 == 0 ? Int64(exactly: micros) : nil
        case .bytes:
            let range = PageValues.range(number)
            let start = row.bytes.count
            row.bytes.append(range, of: bytes)
            row.addBytes(from: start, slot, repetition: repetition)
            return slot.fixedLength == 0 || slot.fixedLength == range.count
        case .decimal(let limit):
            let value =
                type.storage.isBytes ? bytes.signedNumber(PageValues.range(number)) : Int128(number)
            guard let value, value.magnitude < limit else { return false }
            row.add(decimal: value, slot, repetition: repetition)
            return true
        }
        guard let result else { return false }
        row.add(integer: result, slot, repetition: repetition)
        return true
    }

    // MARK: Matching

    /// Returns the mappings of the columns that have to be read.
    ///
    /// - Throws: `DataError` if ids or required fields are missing, or types do not match.
    static func all(from schema: ParquetSchema, to layout: ParquetLayout) throws(DataError)
        -> [Self]
    {
        var matcher = Matcher(columns: schema.columns)
        // A row needs no cells for absent top-level fields.
        _ = try matcher.matchFields(of: schema.record, layout.fields, [])
        return matcher.mappings
    }

    /// Walks both schemas. In its methods, `levels` has the layout's definition level for each of
    /// the file's levels at which an ancestor of the field is null or empty.
    private struct Matcher {
        let columns: [ParquetSchema.Column]
        var mappings: [ColumnMapping] = []

        /// Returns the fields that the file lacks.
        mutating func matchFields(
            of group: ParquetNode, _ fields: [ParquetNode], _ levels: [Int]
        ) throws(DataError) -> [ParquetNode] {
            var sources: [Int: ParquetNode] = [:]
            for child in group.children { if let id = child.id { sources[id] = child } }
            var absent: [ParquetNode] = []
            for field in fields {
                // Reading such a file as nulls would lose its data.
                guard let id = field.id, !sources.isEmpty else {
                    throw DataError(
                        "cannot find column \(field.path), because field ids are missing; rewrite "
                            + "the file with field ids")
                }
                if let source = sources[id] {
                    try match(source, field, levels)
                } else if field.slot.isOptional {
                    absent.append(field)
                } else {
                    throw DataError("the file lacks the required column \(field.path) (id \(id))")
                }
            }
            return absent
        }

        private mutating func match(
            _ source: ParquetNode, _ target: ParquetNode, _ outerLevels: [Int]
        ) throws(DataError) {
            let slot = target.slot
            var levels = outerLevels
            if source.slot.isOptional { levels.append(slot.isOptional ? slot.definition - 1 : -1) }
            let column = source.slot.columns.lowerBound
            let present = levels + [slot.definition]
            switch (source.type, target.type) {
            case (.list, .list): try match(source.children[0], target.children[0], present)
            case (.map, .map):
                for (from, to) in zip(source.children[0].children, target.children[0].children) {
                    try match(from, to, present)
                }
            case (.group, .group):
                let first = mappings.count
                let absent = try matchFields(of: source, target.children, levels)
                if mappings.count == first { mappings.append(ColumnMapping(source: column)) }
                mappings[first].absentFields += absent.map {
                    .init(
                        columns: $0.slot.columns, repetition: slot.repetition, definitions: present)
                }
            default:
                guard source.children.isEmpty,
                    let conversion = Self.conversion(columns[column].type, target.type)
                else {
                    throw DataError(
                        "column \(target.path) has the type \(source.type) in the file, which "
                            + "cannot be read as \(target.type)")
                }
                mappings.append(
                    ColumnMapping(
                        source: column, target: slot, conversion: conversion, definitions: present))
            }
        }

        private static func conversion(_ source: ColumnType, _ target: ParquetType) -> Conversion? {
            let isInteger = source.storage == .int32 || source.storage == .int64
            switch (source.meaning, source.storage, target) {
            case (.plain, .boolean, .boolean), (.plain, .float, .float), (.plain, .double, .double),
                (.plain, .int32, .int32), (.plain, .int32, .int64), (.plain, .int64, .int64),
                (.date, .int32, .date):
                return .number
            case (.plain, .float, .double): return .floatToDouble
            case (.integer(let type, _), .int32, .int32) where type != .int64: return .number
            case (.integer(_, let isSigned), _, .int64) where isInteger:
                return isSigned ? .number : .unsigned
            case (_, .int96, .timestampMicros): return .int96ToMicros
            case (.time(let unit), _, .timeMicros) where isInteger,
                (.timestamp(let unit), .int64, .timestampMicros):
                return unit == 1 ? .millisToMicros : unit == 1000 ? .number : .nanosToMicros
            case (.decimal(let digits, let scale), _, .compactDecimal(let precision, let expected)):
                let isStored =
                    isInteger || source.storage == .bytes || source.storage == .fixedBytes
                guard isStored, scale == expected, digits <= precision else { return nil }
                return .decimal(limit: .decimalLimit(precision))
            case (.text, _, .string), (.text, _, .bytes), (.plain, .bytes, .string),
                (.plain, .bytes, .bytes), (.plain, .fixedBytes, .bytes),
                (.uuid, _, .uuid), (.plain, .fixedBytes, .uuid), (.plain, .fixedBytes, .fixed):
                return .bytes
            default: return nil
            }
        }
    }
}
