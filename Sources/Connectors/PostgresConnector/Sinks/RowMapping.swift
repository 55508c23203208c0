import ConnectCore
import KafkaText

/// The change that a record requests.
struct RowChange {
    enum Operation: Sendable { case insert, upsert, update, delete, truncate }

    /// The properties of a change that determine its `RowShape`.
    struct Signature: Hashable {
        let topic: UTF8Key
        let table: UTF8Key?
        let operation: Operation
        let key: ConnectSchema?
        let value: ConnectSchema?
    }

    let topic: String
    /// The table, if the record's content selects it rather than its topic.
    var table: String?
    var operation: Operation
    /// The source of the primary key: a struct or a primitive.
    var key = SchemaAndValue.null
    /// The source of the other columns.
    var value = SchemaAndValue.null

    /// The schemas that describe the layout of `key` and `value`.
    var keySchema: ConnectSchema? { key.value.struct?.schema ?? key.schema }
    var valueSchema: ConnectSchema? { value.value.struct?.schema ?? value.schema }

    var signature: Signature {
        Signature(
            topic: UTF8Key(topic), table: table.map { UTF8Key($0) }, operation: operation,
            key: keySchema, value: valueSchema)
    }
}

/// The rules by which one of the original sink connectors maps records to rows.
protocol RowMapping: Sendable {
    /// Returns the change that a record requests, or nil if the connector ignores the record.
    func change(for record: SinkRecord) throws(DataError) -> RowChange?
    /// Returns the table and columns for all changes with the same signature.
    func shape(of change: RowChange) throws(DataError) -> RowShape
}

/// A row to write, with its parameters in text format.
struct Row: Sendable {
    /// The record's index in the write.
    let index: Int
    let shape: RowShape
    /// The values of `shape.keys`, followed by those of `shape.columns`.
    let values: [[UInt8]?]
}

/// Converts records to rows, and caches the shapes.
struct RowConverter {
    /// The number of shapes at which a cache of them is emptied.
    static let maxShapes = 1000

    private let mapping: any RowMapping
    private var shapes: [RowChange.Signature: RowShape] = [:]

    init(_ mapping: any RowMapping) { self.mapping = mapping }

    /// Returns a record's row, or nil if the connector ignores the record.
    ///
    /// - Throws: `DataError` if the record cannot be converted.
    mutating func row(_ record: SinkRecord, index: Int) throws(DataError) -> Row? {
        guard let change = try mapping.change(for: record) else { return nil }
        let shape = try shape(of: change)
        var values: [[UInt8]?] = []
        values.reserveCapacity(shape.keys.count + shape.columns.count)
        for column in shape.keys { values.append(try column.text(in: change.key.value)) }
        for column in shape.columns { values.append(try column.text(in: change.value.value)) }
        return Row(index: index, shape: shape, values: values)
    }

    private mutating func shape(of change: RowChange) throws(DataError) -> RowShape {
        let signature = change.signature
        if let shape = shapes[signature] { return shape }
        let shape = try mapping.shape(of: change)
        if shapes.count >= Self.maxShapes { shapes = [:] }
        shapes[signature] = shape
        return shape
    }
}

extension SinkRecord {
    /// The schema of `coordinates`, whose field names are the default column names.
    static let coordinateSchema = ConnectSchema.struct([
        "__connect_topic": .string, "__connect_partition": .int32, "__connect_offset": .int64,
    ])

    /// The record's topic, partition and offset, as a key.
    var coordinates: SchemaAndValue {
        let values: [ConnectValue] = [
            .string(topic), .int32(record.partition ?? originalPartition), .int64(offset),
        ]
        return SchemaAndValue(
            Self.coordinateSchema, .struct(ConnectStruct(Self.coordinateSchema, values)))
    }
}

extension SchemaAndValue {
    /// Returns the record's key or value as the source of a primary key.
    ///
    /// - Parameter part: `key` or `value`, for the error.
    func asPrimaryKey(_ part: String) throws(DataError) -> SchemaAndValue {
        guard let schema, !value.isNull else {
            throw DataError(
                "cannot derive the primary key: the record's \(part) is null or has no schema")
        }
        guard schema.type.isPrimitive || value.struct != nil else {
            throw DataError(
                "cannot derive the primary key: the record's \(part) has the type \(schema), but "
                    + "must be a struct or a primitive")
        }
        return self
    }

    /// The error for a record value that is not a struct.
    var notAStruct: DataError {
        DataError(
            "the record value \(schema.map { "has the type \($0)" } ?? "has no schema"), but the "
                + "JDBC sink requires a struct; use a converter that provides schemas, such as "
                + "JsonConverter with schemas.enable=true")
    }
}
