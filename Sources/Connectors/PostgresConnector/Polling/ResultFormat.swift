import ConnectCore
import Logging
import MartletConnect
import PostgresWire

/// Converts the rows of a query result to record values.
struct ResultFormat {
    private struct Field {
        let place: Int
        let name: String
        let read: PolledType.Reader
    }

    let columns: [ResultColumn]
    /// Whether each column is NOT NULL.
    let required: [Bool]
    private let fields: [Field]
    private let schema: ConnectSchema

    /// - Parameter name: the table name, used as the schema name; nil for a query.
    init(
        _ name: String?, _ columns: [ResultColumn], required: [Bool], _ types: PostgresTypes,
        _ settings: PollingSettings, _ zone: TimeZoneOffsets, _ log: Logger
    ) throws(DataError) {
        self.columns = columns
        self.required = required
        var fields: [Field] = []
        var builder = SchemaBuilder(.struct)
        builder.name = name
        for (place, column) in columns.enumerated() {
            guard var type = PolledType(column, types, settings, zone) else {
                let type = types.name(of: column.type)
                log.warning(
                    """
                    \(name ?? "the query"): skipping the column \(column.name) because its type \
                    \(type) is not supported
                    """
                )
                continue
            }
            type.schema.isOptional = !required[place]
            builder.field(column.name, try type.schema.build())
            fields.append(Field(place: place, name: column.name, read: type.read))
        }
        self.fields = fields
        schema = try builder.build()
    }

    /// - Throws: `DataError` naming a value that does not fit the schema.
    func value(_ row: RowText) throws(DataError) -> SchemaAndValue {
        var values: [ConnectValue] = []
        values.reserveCapacity(fields.count)
        for field in fields {
            guard case .text(let text) = row[field.place] else {
                values.append(.null)
                continue
            }
            let value = field.read(text)
            guard !value.isNull else {
                throw DataError(
                    "the value \(String(decoding: text.prefix(50), as: UTF8.self)) of column "
                        + "\(field.name) does not fit the column's Connect type; give the column a "
                        + "precision and scale that hold its values, or cast it in a custom query"
                )
            }
            values.append(value)
        }
        return SchemaAndValue(schema, .struct(ConnectStruct(schema, values)))
    }
}

extension PostgresTypes {
    func name(of oid: UInt32) -> String { resolve(oid, -1)?.0.name ?? "\(oid)" }
}
