import MartletParquet

/// The fuzz target for Parquet files.
let parquetTargets = [FuzzTarget("parquet", fuzzFile)]

/// Checks that the reader stays within the file, and that records have the shape of their type.
private func fuzzFile(_ bytes: RawSpan) {
    let file = bytes.toArray()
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
