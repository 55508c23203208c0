import ChangeCapture
import ConnectCore
import MySQLCore

/// One definition of a copied table, with the ways in which its records can differ from its rows.
struct CopiedTable {
    let table: CapturedTable
    let caveats: [Caveat]

    /// Queries the server's present keys of the table.
    ///
    /// - Throws: `DataError` if records cannot represent the table.
    init(_ id: TableID, _ definition: TableDefinition, _ schemas: SchemaTracker) async throws {
        let config = schemas.context.config
        let table = try CapturedTable(id, definition, schemas.context)
        let names = definition.columns.map(\.name)
        let key = config.capture.filters.messageKey(of: TableName(id), columns: names)
        var isPrimary = key.map { definition.key.allSatisfy($0.contains) } ?? true
        if isPrimary, table.format.keySchema != nil {
            isPrimary = try await schemas.count("STATISTICS", id, "INDEX_NAME = 'PRIMARY'") > 0
        }
        var caveats = config.capture.caveats(of: TableName(id), hasPrimaryKey: isPrimary)
        for (index, column) in definition.columns.enumerated()
        where config.unsignedBigInts == .long && column.kind == .integer(size: 8)
            && column.isUnsigned && table.format.usesColumn(at: index)
        {
            caveats.append(
                Caveat(
                    "values of \(column.name) from 2^63 on become negative without "
                        + "bigint.unsigned.handling.mode=precise", isBlindSpot: true))
        }
        if try await Self.hasCascades(id, schemas) {
            caveats.append(Caveat("the binlog omits the changes that cascading foreign keys cause"))
        }
        self.table = table
        self.caveats = caveats
    }

    /// Reads the table's statement, because MariaDB hides REFERENTIAL_CONSTRAINTS from an account
    /// that has only the SELECT privilege.
    private static func hasCascades(_ id: TableID, _ schemas: SchemaTracker) async throws -> Bool {
        let statement: String
        do {
            let connection = try await schemas.control.get()
            statement = try await connection.query("SHOW CREATE TABLE \(id.quoted)").first?[1] ?? ""
        } catch MySQLError.server(let code, _) where [1044, 1049, 1142, 1146].contains(code) {
            return false
        }
        return statement.split(separator: "\n").contains { line in
            line.hasPrefix("  CONSTRAINT ")
                && ["DELETE CASCADE", "DELETE SET ", "UPDATE CASCADE", "UPDATE SET "].contains {
                    line.contains(" ON " + $0)
                }
        }
    }
}

/// Reads all rows of a copied table with one SELECT.
struct TableScan {
    private let selection: TableSelection
    private let connection: MySQLConnection
    private var response: QueryResponse

    /// Sends the query.
    ///
    /// - Parameter statement: the SELECT that replaces the table, if any.
    init(_ table: CapturedTable, statement: String?, _ connection: MySQLConnection) async throws {
        self.connection = connection
        (selection, response) = try await connection.select(table, replacedBy: statement)
    }

    /// Whether all rows have been returned.
    var isDone: Bool { response.isDone }

    /// Returns the next rows, which may be none.
    ///
    /// - Throws: `DataError` for a value that its field cannot represent. The connection then
    ///   accepts further statements.
    mutating func next() async throws -> [TableFormat.Row] {
        let texts = try await connection.rows(of: &response)
        let selection = selection
        do { return try texts.map { try selection.row($0) } } catch {
            while !response.isDone { _ = try await connection.rows(of: &response) }
            throw error
        }
    }
}
