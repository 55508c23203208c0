import ChangeCapture
import ConnectWorkerCore
import PostgresWire

extension PostgresSourceSettings {
    /// Ensures that the signal table is valid and published, so that its rows are streamed.
    func checkSignalTable(_ control: PostgresConnection) async throws {
        guard let table = capture.signalTable else { return }
        let columns = try await TableColumns(table, control).columns
        guard !columns.isEmpty else {
            throw RunFailure(
                "the signal table \(table) (signal.data.collection) does not exist: run CREATE "
                    + "TABLE \(table.quoted) (id varchar(42) PRIMARY KEY, type varchar(32) NOT "
                    + "NULL, data varchar(2048))"
            )
        }
        guard columns.count == 3 else {
            throw RunFailure(
                "the signal table \(table) must have three columns (id, type and data), but has "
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
                "the publication \(publication) does not contain the signal table \(table), so "
                    + "signals would not be received: run \(statement)"
            )
        }
        try await control.query(statement)
    }
}
