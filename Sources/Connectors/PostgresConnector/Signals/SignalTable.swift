import ConnectWorkerCore
import PostgresWire

extension PostgresSourceSettings {
    /// The table into which users insert signals; nil if none is configured.
    var signalTable: TableName? {
        signals.flatMap { $0.isEmpty ? nil : TableName($0) }
    }

    /// Ensures that the signal table is valid and published, so that its rows are streamed.
    func checkSignalTable(_ control: PostgresConnection) async throws {
        guard let table = signalTable else { return }
        let columns = try await TableColumns(table, control).columns
        guard !columns.isEmpty else {
            throw RunFailure(
                "there is no table \(table), which signal.data.collection names: run CREATE TABLE "
                    + "\(table.quoted) (id varchar(42) PRIMARY KEY, type varchar(32) NOT NULL, "
                    + "data varchar(2048))")
        }
        guard columns.count == 3 else {
            throw RunFailure(
                "the signal table \(table) needs three columns, for id, type and data; it has "
                    + columns.map(\.name).joined(separator: ", "))
        }
        let found = try await control.query(
            """
            SELECT 1 FROM pg_publication_tables WHERE pubname = \(publication.asText)
                AND schemaname = \(table.schema.asText) AND tablename = \(table.name.asText)
            """)
        guard found.isEmpty else { return }
        let statement = "ALTER PUBLICATION \(publication.asName) ADD TABLE \(table.quoted)"
        guard publications == .filtered else {
            throw RunFailure(
                "the publication \(publication) lacks the signal table \(table), so that no signal "
                    + "would arrive: run \(statement)")
        }
        try await control.query(statement)
    }
}
