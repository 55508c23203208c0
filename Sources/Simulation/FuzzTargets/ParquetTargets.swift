import MartletParquet

/// The fuzz target for Parquet files.
let parquetTargets = [FuzzTarget("parquet", fuzzFile)]

/// Checks that the reader stays within the file, and that records have the shape of their type.
private func fuzzFile(_ bytes: RawSpan) {
    let file = bytes.toArray()
    fuzzScan(file)
    var reader = ParquetReader(size: file.count, memoryLimit: 1 << 20)
    // A small file can validly encode millions of records.
    for _ in 0..<20 {
        switch try? reader.next() {
        case .read(let range):
            guard (try? reader.receive(Array(file[range]))) != nil else { return }
        case .rows(let rows):
            require(!rows.isEmpty, "the reader made no progress")
            for row in rows {
                require(reader.type?.hasShape(of: row) == true, "a record differs from its type")
            }
        case .end, nil: return
        }
    }
}

/// Differs from the corpus files with field ids by promoted types and by added fields.
private let scanLayout: ParquetLayout? = {
    func field(_ id: Int, _ type: ParquetType) -> ParquetType.Field {
        .init("f\(id)", .id(id, .optional(type)))
    }
    let element = ParquetType.group([field(8, .double), field(20, .date), field(9, .uuid)])
    return try? ParquetLayout(
        name: "table",
        fields: [
            field(1, .int64), field(2, .string), field(3, .timestampMicros(isUTC: true)),
            field(4, .compactDecimal(precision: 30, scale: 2)), field(21, .boolean),
            field(5, .list(.id(7, .optional(element)))),
            field(6, .map(.id(10, .string), .id(11, .optional(.timeMicros)))),
        ])
}()

/// Checks that the writer accepts every row that a scan returns, and that a copy has equal cells.
private func fuzzScan(_ file: [UInt8]) {
    guard let layout = scanLayout else { return require(false, "the layout is invalid") }
    func rows(_ file: [UInt8], memoryLimit: Int) -> [ParquetRow] {
        var scan = try? ParquetScan(size: file.count, as: layout, memoryLimit: memoryLimit) {
            Array(file[$0])
        }
        var row = ParquetRow()
        var rows = [ParquetRow]()
        while rows.count < 50, (try? scan?.next(into: &row)) == true { rows.append(row) }
        return rows
    }
    func copy(_ rows: [ParquetRow]) -> [UInt8]? {
        var writer = ParquetWriter(layout, .none, createdBy: "fuzz", groupSize: .max)
        guard rows.allSatisfy({ (try? writer.append($0)) != nil }) else { return nil }
        return (try? writer.end()).map { ParquetWriter.magic + $0 }
    }
    let original = rows(file, memoryLimit: 1 << 14)
    guard !original.isEmpty else { return }
    guard let first = copy(original) else { return require(false, "the writer rejected a row") }
    require(copy(rows(first, memoryLimit: 1 << 24)) == first, "a copy differs from its source")
}

extension ParquetType {
    fileprivate func hasShape(of value: ParquetValue) -> Bool {
        switch (self, value) {
        // Columns may disagree on whether their group is present.
        case (_, .null): true
        case (.optional(let type), _): type.hasShape(of: value)
        case (.group(let fields), .group(let values)):
            fields.elementsEqual(values) { $0.type.hasShape(of: $1) }
        case (.list(let type), .list(let values)): values.allSatisfy(type.hasShape)
        case (.map(let key, let mapped), .list(let entries)):
            entries.allSatisfy(Self.group([.init("key", key), .init("value", mapped)]).hasShape)
        case (.group, _), (.list, _), (.map, _), (_, .group), (_, .list): false
        default: true
        }
    }
}
