import Iceberg
import IcebergOperations
import KafkaConfig
import MartletParquet
import RowConversion

/// Maps records to the rows of one table, and writes the data files of a batch.
///
/// Files are written only with a schema that the catalog has, so their field IDs are final.
final class RowSink {
    /// Maps records into `row`. Call `refresh` first.
    var mapper: RowMapper
    /// The row that `append` writes.
    var row = ParquetRow()

    private let owned: OwnedTable
    private let terms: [TableSettings.PartitionTerm]?
    private let state: TableState
    private let memoryLimit: Int
    private var writer: DataFileWriter?
    private var finished: [DataFile] = []
    /// The metadata that the mapper's schema is derived from.
    private var base: TableMetadata
    /// The IDs that identify the mapper's columns in `base`; empty while they are not committed.
    private var usedVersion: [Int] = []
    private var isEvolving = false

    /// - Parameter terms: the partitioning; `nil` keeps the table's.
    init(
        _ owned: OwnedTable, terms: [TableSettings.PartitionTerm]?,
        state: TableState = TableState(),
        _ context: WriterContext
    ) {
        self.state = state
        self.owned = owned
        self.terms = terms
        base = owned.table.metadata
        let settings = context.settings
        mapper = RowMapper(
            mode: settings.mode, isRaw: settings.isRaw, keyRules: state.keyRules,
            hidesValues: settings.stopsAtErrors)
        memoryLimit = context.fileMemory
    }

    deinit {
        writer?.abandon()
        owned.table.discard(finished + (writer?.finishedFiles ?? []))
    }

    /// The number of the batch's files.
    var fileCount: Int { finished.count + (writer?.fileCount ?? 0) }
    /// The bytes that wait to be written.
    var memory: Int { writer?.memory ?? 0 }

    /// Applies the table's current schema, unless files are open or a change is being prepared.
    func refresh() {
        guard writer == nil, !isEvolving else { return }
        // A table without open files is refreshed for each record, such as a delete.
        let current = owned.table.metadata
        let version = [current.currentSchemaID, current.lastColumnID, current.defaultSpecID]
        guard version != usedVersion else { return }
        base = current
        use(base.schema)
        usedVersion = version
    }

    /// Maps the following records with `schema`, which `commitSchema` must commit before `append`.
    func propose(_ schema: IcebergSchema) {
        isEvolving = true
        usedVersion = []
        use(schema)
    }

    /// Commits the proposed schema, and the partitioning that it allows.
    ///
    /// - Returns: the failure if the partitioning does not fit the schema. The batch is intact.
    func commitSchema() throws -> WriterFailure? {
        isEvolving = false
        try endFiles()
        let partitioning: Partitioning?
        do throws(WriterFailure) {
            partitioning = try terms.map { terms throws(WriterFailure) in
                try Partitioning(terms, schema: mapper.schema, table: base)
            }
        } catch {
            return error
        }
        try owned.evolve(to: mapper.schema, from: base, partitioning)
        return nil
    }

    /// Writes `row`, and returns its location in the result of `finish`.
    @discardableResult func append() throws -> RowLocation {
        let open =
            try writer
            ?? DataFileWriter(owned.table, schema: mapper.schema, memoryLimit: memoryLimit)
        writer = open
        var location = try open.append(row)
        location.file += finished.count
        return location
    }

    /// Writes out the rows that are held in memory.
    func release() throws { try writer?.release() }

    /// Returns the batch's files, and starts the next batch.
    func finish() throws -> [DataFile] {
        try endFiles()
        defer { finished = [] }
        return finished
    }

    private func endFiles() throws {
        finished += try writer?.finish() ?? []
        writer = nil
    }

    private func use(_ schema: IcebergSchema) {
        var columns = TableColumns(of: base, state, terms: terms ?? [])
        columns.schema = schema
        columns.lastID = max(columns.lastID, schema.highestFieldID)
        mapper.use(columns)
    }
}
