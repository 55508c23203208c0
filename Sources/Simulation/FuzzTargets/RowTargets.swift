import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaRecords
import MartletParquet
import RowConversion
import SchemaLanguages

/// The fuzz target for records that become rows of a table.
let rowTargets = [FuzzTarget("table-rows", fuzzRows)]

/// A registry that has the same schema under every ID.
private struct OneSchema: SchemaLookup {
    let schema: ParsedSchema?

    func schema(_ id: SchemaID, isKey: Bool) -> SchemaLookupResult {
        schema.map { .found($0) } ?? .invalid("none")
    }
}

/// Reads a mode, a language, a schema and values. Checks that one evolution is enough for a record,
/// that rows are well-formed, and that a row is not bad under the final schema.
private func fuzzRows(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    var mapper = RowMapper(mode: input.pick([TableSettings.Mode.append, .cdc]))
    let language = input.pick(SchemaLanguage.allCases)
    let text = String(decoding: input.piece(), as: UTF8.self)
    let registry = OneSchema(schema: try? ParsedSchema(language, text, checks: .structure))
    var row = ParquetRow()
    var rows = [Record]()
    for number in 0..<8 where !input.isAtEnd {
        let value = input.piece()
        let record = Record(key: number % 2 == 0 ? [] : value, value: value)
        var outcome = mapper.map(record, partition: 0, schemas: registry, into: &row)
        if case .evolve(let schema) = outcome {
            mapper.use(TableColumns(schema: schema))
            outcome = mapper.map(record, partition: 0, schemas: registry, into: &row)
            require(outcome == .row, "a record does not fit the schema that it asked for")
        }
        guard outcome == .row else { continue }
        rows.append(record)
        do {
            try mapper.schema.validate()
            let layout = try mapper.schema.parquetLayout()
            var writer = ParquetWriter(layout, .none, createdBy: "fuzz", groupSize: .max)
            _ = try writer.append(row)
        } catch { require(false, "a row or its schema is malformed: \(error)") }
    }
    for record in rows {
        let outcome = mapper.map(record, partition: 0, schemas: registry, into: &row)
        // A later column can make a value overflow, or give a field of a list a place.
        if case .bad(let reason) = outcome { require(false, "a replay makes a row bad: \(reason)") }
    }
}
