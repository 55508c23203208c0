import Iceberg
import KafkaText
import MartletParquet

extension IcebergSchema {
    /// Returns the layout of this schema's data files, with field ids, in the schema's order.
    ///
    /// - Throws: `DataError` if Parquet cannot store the schema, such as a struct without fields.
    package func parquetLayout() throws(DataError) -> ParquetLayout {
        try ParquetLayout(name: "table", fields: fields.map { .init($0.name, $0.parquetType) })
    }

    /// The schema of position delete files.
    static var positionDeletes: IcebergSchema {
        IcebergSchema(fields: [
            .init(id: DataFile.deletePathID, name: "file_path", type: .string, isRequired: true),
            .init(id: DataFile.deletePositionID, name: "pos", type: .long, isRequired: true),
        ])
    }
}

extension IcebergField {
    fileprivate var parquetType: ParquetType {
        let stored: ParquetType =
            switch type {
            case .boolean: .boolean
            case .int: .int32
            case .long: .int64
            case .float: .float
            case .double: .double
            case .date: .date
            case .time: .timeMicros
            case .timestamp: .timestampMicros(isUTC: false)
            case .timestamptz: .timestampMicros(isUTC: true)
            case .string: .string
            case .uuid: .uuid
            case .binary: .bytes
            case .decimal(let digits, let scale): .compactDecimal(precision: digits, scale: scale)
            case .fixed(let length): .fixed(length)
            case .structure(let fields): .group(fields.map { .init($0.name, $0.parquetType) })
            case .list(let element): .list(element.parquetType)
            case .map(let key, let value): .map(key.parquetType, value.parquetType)
            }
        return .id(id, isRequired ? stored : .optional(stored))
    }
}
