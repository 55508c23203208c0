import Iceberg
import KafkaText
import MartletParquet

/// How the files of one schema are written: their layout, codec and statistics.
struct FileEncoding {
    /// A column's entry in `write.metadata.metrics.*`.
    private enum Metrics {
        case counts
        case bounds(length: Int)

        static let full = Metrics.bounds(length: Int(Int32.max))
    }

    let layout: ParquetLayout
    let content: DataFile.Content
    private let codec: ParquetCodec
    private let createdBy: String
    private let groupSize: Int
    /// The columns that get statistics, by field id. None is within a list or a map.
    private var columns: [Int: (type: IcebergType, metrics: Metrics)] = [:]

    /// Creates the encoding of data files, whose row groups hold at most `maxGroupSize` bytes.
    init(_ schema: IcebergSchema, table: OpenTable, maxGroupSize: Int) throws(DataError) {
        try self.init(schema, .data, table, maxGroupSize)
        let properties = table.properties
        let prefix = "write.metadata.metrics."
        let hasDefault = properties.values[prefix + "default"] != nil
        let maxInferred = try properties.number(prefix + "max-inferred-column-defaults") ?? 100
        for (index, leaf) in Self.leaves(schema.fields, prefix: "").enumerated() {
            let own = prefix + "column." + leaf.name
            let metrics: Metrics? =
                if properties.values[own] != nil {
                    try Self.metrics(own, properties)
                } else if hasDefault {
                    try Self.metrics(prefix + "default", properties)
                } else {
                    index < maxInferred ? .bounds(length: 16) : nil
                }
            if let metrics { columns[leaf.field.id] = (leaf.field.type, metrics) }
        }
    }

    /// Creates the encoding of position delete files. Readers need their full path bounds.
    init(deletesOf table: OpenTable) throws(DataError) {
        try self.init(.positionDeletes, .positionDeletes, table, 8 << 20)
        for field in IcebergSchema.positionDeletes.fields {
            columns[field.id] = (field.type, .full)
        }
    }

    private init(
        _ schema: IcebergSchema, _ content: DataFile.Content, _ table: OpenTable, _ maxGroup: Int
    ) throws(DataError) {
        layout = try schema.parquetLayout()
        self.content = content
        codec = try table.properties.codec(forDeletes: content != .data)
        createdBy = table.environment.createdBy
        let wanted = try table.properties.size("write.parquet.row-group-size-bytes")
        groupSize = min(wanted ?? maxGroup, maxGroup)
    }

    /// Returns the encoder of a new file.
    func newEncoder() -> ParquetWriter {
        ParquetWriter(layout, codec, createdBy: createdBy, groupSize: groupSize)
    }

    /// Adds the statistics of a finished file's columns to its manifest entry.
    func describe(_ summaries: [ParquetColumnSummary], in file: inout DataFile) throws(DataError) {
        for summary in summaries {
            guard let id = summary.id, let (type, metrics) = columns[id] else { continue }
            file.columnSizes[id] = summary.size
            file.valueCounts[id] = summary.valueCount
            file.nullCounts[id] = summary.nullCount
            file.nanCounts[id] = summary.nanCount
            // Java orders UUIDs as signed numbers, so correct bounds would hide rows from Spark.
            guard case .bounds(let length) = metrics, type != .uuid else { continue }
            file.lowerBounds[id] = try Self.literal(summary.minimum, type)?
                .lowerBound(as: type, length: length)
            file.upperBounds[id] = try Self.literal(summary.maximum, type)?
                .upperBound(as: type, length: length)
        }
    }

    private static func literal(
        _ value: ParquetValue?, _ type: IcebergType
    ) throws(DataError) -> IcebergLiteral? {
        switch (value, type) {
        case (.integer(let number)?, .decimal): .decimal(Int128(number))
        case (.bytes(let bytes)?, .decimal): try IcebergLiteral(bytes: bytes, type: type)
        case (.integer(let number)?, _): .integer(number)
        case (.bytes(let bytes)?, _): .bytes(bytes)
        case (.boolean(let flag)?, _): .boolean(flag)
        case (.float(let number)?, _): .real(Double(number))
        case (.double(let number)?, _): .real(number)
        default: nil
        }
    }

    private static func leaves(
        _ fields: [IcebergField], prefix: String
    ) -> [(name: String, field: IcebergField)] {
        fields.flatMap { field in
            if case .structure(let children) = field.type {
                return leaves(children, prefix: "\(prefix)\(field.name).")
            }
            return field.type.isPrimitive ? [(prefix + field.name, field)] : []
        }
    }

    private static func metrics(
        _ name: String, _ properties: TableProperties
    ) throws(DataError) -> Metrics? {
        let text = properties.values[name]?.lowercased() ?? ""
        if text == "none" { return nil }
        if text == "counts" { return .counts }
        if text == "full" { return .full }
        guard let rest = text.droppingBytePrefix("truncate("), rest.hasSuffix(")"),
            let length = Int32(rest.dropLast()), length > 0
        else { throw properties.invalid(name, expected: "none, counts, truncate(LENGTH) or full") }
        return .bounds(length: Int(length))
    }
}
