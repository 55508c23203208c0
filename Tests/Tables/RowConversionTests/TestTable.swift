import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaRecords
import KafkaText
import MartletParquet
import RowConversion
import SchemaLanguages
import Testing

/// A table and a registry, which show rows and schemas as short text.
final class TestTable: SchemaLookup {
    var mapper: RowMapper
    var row = ParquetRow()
    /// Without it, the table is as an earlier version has left it.
    var ownsColumns = false
    var isRegistryDown = false
    private(set) var lookups = 0
    private var schemas: [ParsedSchema] = []
    private var history: [(record: Record, isRow: Bool)] = []

    init(_ mode: TableSettings.Mode = .append, isRaw: Bool = false) {
        mapper = RowMapper(mode: mode, isRaw: isRaw)
    }

    func schema(_ reference: SchemaID, isKey: Bool) -> SchemaLookupResult {
        let id =
            switch reference {
            case .number(let number): Int(number)
            case .guid(let bits): Int(truncatingIfNeeded: bits)
            }
        lookups += 1
        if isRegistryDown { return .unavailable("down") }
        return schemas.indices.contains(id) ? .found(schemas[id]) : .invalid("not found")
    }

    func use(_ schema: IcebergSchema, lastID: Int = 0, reservedNames: [String] = []) {
        var columns = TableColumns(schema: schema, lastID: lastID)
        columns.reservedNames = reservedNames
        if ownsColumns { columns.firstOwnID = KafkaColumns.schema.highestFieldID + 1 }
        mapper.use(columns)
    }

    /// Registers a schema, and returns its codec.
    func register(_ language: SchemaLanguage, _ text: String, imports: [SchemaImport] = []) throws
        -> SchemaCodec
    {
        schemas.append(try ParsedSchema(language, text, imports: imports, checks: .structure))
        return SchemaCodec(id: Int32(schemas.count - 1), schemas[schemas.count - 1])
    }

    /// Registers an Avro record with one field, `f`, and adds a value for it in hexadecimal.
    func add(avro type: String, _ hex: String) throws -> String {
        let text = #"{"type":"record","name":"R","fields":[{"name":"f","type":\#(type)}]}"#
        return try add(register(.avro, text), hex: hex)
    }

    func add(_ codec: SchemaCodec, hex: String) throws -> String {
        let data = try #require(Hex.decode(hex.utf8.filter { $0 != 32 }))
        return add(MessagePrefix(schemaID: codec.id).bytes + data)
    }

    func add(_ codec: SchemaCodec, json: String) throws -> String {
        codec.language == .json
            ? add(MessagePrefix(schemaID: codec.id).bytes + json.utf8)
            : add(try codec.encode(Array(json.utf8)))
    }

    func add(_ json: String) -> String { add(Array(json.utf8)) }

    func add(_ value: [UInt8]?, key: [UInt8]? = [1]) -> String {
        add(Record(key: key, value: value))
    }

    /// Maps a record, evolving the schema, and returns its outcome, or its non-null columns
    /// followed by `+` and its overflow.
    func add(_ record: Record) -> String {
        var outcome = mapper.map(record, partition: 7, schemas: self, into: &row)
        if case .evolve(let schema) = outcome {
            use(schema)
            outcome = mapper.map(record, partition: 7, schemas: self, into: &row)
            #expect(outcome == .row)
        }
        history.append((record, outcome == .row))
        return switch outcome {
        case .row: cells(isMetadata: false)
        case .bad(let reason): "bad: \(reason)"
        case .stop(let reason): "stop: \(reason)"
        case .inapplicable(let reason): "inapplicable: \(reason)"
        default: "\(outcome)"
        }
    }

    /// Whether the final schema judges every record as the schema of its time did.
    var replaysAlike: Bool {
        history.allSatisfy {
            switch mapper.map($0.record, partition: 7, schemas: self, into: &row) {
            case .row, .evolve: $0.isRow
            default: !$0.isRow
            }
        }
    }

    /// Replaces the columns of the values, as another engine would.
    func alter(lastID: Int = 50, _ change: (inout [IcebergField]) -> Void) {
        var schema = mapper.schema
        change(&schema.fields)
        use(schema, lastID: lastID)
    }

    /// The columns of the values.
    var types: String { Self.text(mapper.schema.fields.filter { !KafkaColumns.contains($0.name) }) }

    static func text(_ fields: [IcebergField]) -> String {
        fields.map { "\($0.name):\(text($0.type))" }.joined(separator: " ")
    }

    private static func text(_ type: IcebergType) -> String {
        switch type {
        case .structure(let fields): "{\(text(fields))}"
        case .list(let element): "[\(text(element.type))]"
        case .map(let key, let value): "<\(text(key.type)),\(text(value.type))>"
        default: type.description.filter { $0 != " " }
        }
    }

    func cells(isMetadata: Bool) -> String {
        do {
            let layout = try mapper.schema.parquetLayout()
            var writer = ParquetWriter(layout, .none, createdBy: "test", groupSize: 1 << 30)
            _ = try writer.append(row)
            let cells = layout.fields.filter { KafkaColumns.contains($0.name) == isMetadata }
                .map { ($0.name, row.value(of: $0)) }.filter { $1 != .null }
                .map { "\($0)=\(Self.text($1))" }
            let overflow = layout.fields.first { $0.name == KafkaColumns.overflow }
            guard !isMetadata, case .string(let json)? = overflow.map(row.value(of:)) else {
                return cells.joined(separator: " ")
            }
            return (cells + ["+" + json]).joined(separator: " ")
        } catch { return "malformed: \(error)" }
    }

    private static func text(_ value: ParquetValue) -> String {
        switch value {
        case .null: "null"
        case .boolean(let value): "\(value)"
        case .integer(let value): "\(value)"
        case .float(let value): "\(value)"
        case .double(let value): "\(value)"
        case .string(let value): "'\(value)'"
        case .bytes(let value): "x\(Hex.encode(value))"
        case .group(let values): "{\(values.map(text).joined(separator: " "))}"
        case .list(let values): "[\(values.map(text).joined(separator: " "))]"
        }
    }
}

/// Expects exactly this row, or an outcome of the same kind whose reason contains the rest.
func check(_ actual: String, _ expected: String, _ location: SourceLocation = #_sourceLocation) {
    let kind = ["bad: ", "stop: ", "inapplicable: "].first(where: expected.hasPrefix)
    let matches =
        kind.map { actual.hasPrefix($0) && actual.contains(expected.dropFirst($0.count)) }
        ?? (actual == expected)
    if !matches {
        Issue.record("expected \(expected), got \(actual.prefix(600))", sourceLocation: location)
    }
}

/// Returns one of JsonConverter's values.
func connect(_ fields: String, _ payload: String) -> String {
    #"{"schema":{"type":"struct","fields":[\#(fields)]},"payload":\#(payload)}"#
}
