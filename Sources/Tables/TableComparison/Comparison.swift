import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaRecords
import KafkaText
import MartletParquet
import RowConversion
import TableWriterCore

/// The result of comparing a table with its source.
package struct Comparison: Sendable {
    /// The ways in which a row can differ.
    package enum Kind: String, CaseIterable, Sendable {
        /// The source has a row that the table lacks.
        case missing
        /// The table has a row that the source lacks, or has deleted.
        case extra
        case duplicate
        /// The values differ.
        case changed
        /// The source's record cannot become a row.
        case bad
    }

    /// One row that differs.
    package struct Example: Sendable {
        package let kind: Kind
        /// The row's offset or key.
        package let row: String
        /// The columns that differ, or the reason why the record is bad.
        package var details: [String] = []
    }

    /// The maximum number of examples of each kind.
    package static let maxExamples = 5
    /// The number of rows whose hashes are held at once, which take about 1 GB. A larger table is
    /// compared in several passes.
    static let rowsPerPass = 8_000_000

    /// The number of the table's rows that equal their source's.
    package internal(set) var equal = 0
    /// The number of rows that could not be compared.
    package internal(set) var unchecked = 0
    package private(set) var counts: [Kind: Int] = [:]
    package private(set) var examples: [Example] = []

    /// The number of rows that differ.
    package var differences: Int { counts.values.reduce(0, +) }

    /// Counts a difference. `example` is evaluated only for the first ones.
    mutating func add(_ kind: Kind, _ example: () throws -> (row: String, details: [String]))
        rethrows
    {
        counts[kind, default: 0] += 1
        guard counts[kind, default: 0] <= Self.maxExamples else { return }
        let (row, details) = try example()
        examples.append(Example(kind: kind, row: row, details: details))
    }

    /// Returns the number of passes for a table and a source of this many rows.
    static func passes(for table: OpenTable, source: Int64 = 0) throws -> Int {
        let rows = try table.liveFiles().reduce(0) { $0 + $1.file.recordCount }
        return max(rows, Int(source)) / rowsPerPass + 1
    }
}

/// Maps records as the writer does, to the columns that the table has now and any that it lacks.
struct SourceRows {
    private(set) var mapper: RowMapper
    private var row = ParquetRow()
    private var columns: TableColumns
    private var contents: RowContents
    private let schemas: any SchemaLookup

    init(
        _ table: OpenTable, mode: TableSettings.Mode, isRaw: Bool, keyRules: KeyRules = KeyRules(),
        schemas: any SchemaLookup
    )
        throws
    {
        mapper = RowMapper(mode: mode, isRaw: isRaw, keyRules: keyRules)
        columns = TableColumns(schema: table.metadata.schema, lastID: table.metadata.lastColumnID)
        mapper.use(columns)
        contents = try RowContents(columns.schema)
        self.schemas = schemas
    }

    /// Maps a record. The outcome is neither `evolve` nor `wait`.
    mutating func map(_ record: Record, partition: Int32) throws -> RowOutcome {
        var outcome = mapper.map(record, partition: partition, schemas: schemas, into: &row)
        if case .evolve(let schema) = outcome {
            columns = TableColumns(schema: schema, lastID: columns.lastID)
            mapper.use(columns)
            contents = try RowContents(schema)
            outcome = mapper.map(record, partition: partition, schemas: schemas, into: &row)
        }
        if case .wait(let reason) = outcome { throw DataError(reason) }
        return outcome
    }

    /// Returns the content of the last record, whose outcome must have been `row`.
    func content(withMetadata: Bool) -> RowContent {
        contents.content(of: row, withMetadata: withMetadata)
    }
}

extension RowOutcome {
    /// The reason why a record is neither a row nor a delete, although it should be one.
    var problem: String? {
        switch self {
        case .bad(let reason), .stop(let reason), .inapplicable(let reason): reason
        default: nil
        }
    }
}
