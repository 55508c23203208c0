import ConnectCore

/// The `snapshot` field of a record's source.
package enum SnapshotMark: String, CaseIterable, Sendable {
    case during = "true"
    case first
    case firstInTable = "first_in_data_collection"
    case lastInTable = "last_in_data_collection"
    case last
    case streamed = "false"
    case incremental
}

/// The fields with which the `source` field of every connector starts.
package enum SourceBlock {
    /// The Debezium version whose records are reproduced, field by field.
    package static let version = "3.6.3.Final"

    /// Returns the schema of a connector's `source` field.
    ///
    /// - Parameter own: the connector's fields, which follow the common ones.
    package static func schema(name: String, _ own: KeyValuePairs<String, ConnectSchema>)
        -> ConnectSchema
    {
        let marks = SnapshotMark.allCases.map(\.rawValue)
        var snapshot = SemanticTypes.enumeration(allowed: marks.joined(separator: ","))
        snapshot.isOptional = true
        snapshot.defaultValue = .string(SnapshotMark.streamed.rawValue)
        do throws(DataError) {
            var builder = SchemaBuilder(
                .struct(
                    name: name, version: 1,
                    [
                        "version": .string, "connector": .string, "name": .string, "ts_ms": .int64,
                        "snapshot": try snapshot.build(), "db": .string,
                        "sequence": .optionalString, "ts_us": .optionalInt64,
                        "ts_ns": .optionalInt64,
                    ]))
            for (name, schema) in own { builder.field(name, schema) }
            return try builder.build()
        } catch { preconditionFailure("invalid source schema: \(error)") }
    }

    /// Returns a record's `source` field.
    ///
    /// - Parameters:
    ///   - time: the time of the change, in µs since 1970.
    ///   - own: the values of the connector's own fields.
    package static func value(
        _ records: ChangeRecords, time: Int64, snapshot: SnapshotMark, database: String,
        sequence: String? = nil, _ own: [ConnectValue]
    ) -> ConnectValue {
        var values: [ConnectValue] = []
        values.reserveCapacity(9 + own.count)
        values.append(.string(version))
        values.append(.string(records.settings.dialect.name))
        values.append(.string(records.settings.names.prefix))
        values.append(.int64(time / 1000))
        // As in Debezium, a streamed change relies on the field's default.
        values.append(snapshot == .streamed ? .null : .string(snapshot.rawValue))
        values.append(.string(database))
        values.append(sequence.map { .string($0) } ?? .null)
        values.append(.int64(time))
        values.append(.int64(time &* 1000))
        values += own
        return .struct(ConnectStruct(records.settings.dialect.source, values))
    }
}
