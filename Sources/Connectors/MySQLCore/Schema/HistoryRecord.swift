import KafkaText

/// A record of the schema history, in Debezium's JSON format.
package struct HistoryRecord: Sendable {
    /// The record as JSON.
    package let document: JSONValue

    /// Creates the record of a change.
    ///
    /// - Parameters:
    ///   - server: the connector's `topic.prefix`.
    ///   - position: the source offset of the statement.
    ///   - serverCharset: the session's `character_set_server`, on which CREATE DATABASE depends.
    package init(
        _ change: SchemaChange, server: String, position: JSONValue, milliseconds: Int64,
        serverCharset: String?, includesComments: Bool
    ) {
        var changes: [JSONValue] = []
        if let table = change.table, let type = change.kind.historyName {
            changes = [
                .members([
                    "type": .string(type), "id": .string(table.historyName),
                    "previousId": change.previous.map { .string($0.historyName) },
                    "table": change.definition?.json(includesComments),
                    "comment": change.definition.map {
                        .stringOrNull(includesComments ? $0.comment : nil)
                    },
                ])
            ]
        }
        document = .members([
            "source": .members(["server": .string(server)]), "position": position,
            "ts_ms": .integer(milliseconds), "databaseName": .string(change.database),
            "ddl": .string(change.statement), "tableChanges": .array(changes),
            "martlet.charset": change.kind == .database ? serverCharset.map { .string($0) } : nil,
            "martlet.inherited": change.definition?.isInherited == true ? .boolean(true) : nil,
        ])
    }

    /// Parses a stored record.
    ///
    /// - Throws: `DataError` if it is not a record of a schema history.
    package init(parsing bytes: [UInt8]) throws(DataError) {
        document = try JSONValue(parsing: bytes)
        guard server != nil, position != nil else {
            throw DataError("expected a JSON object with the members source and position")
        }
    }

    /// The `topic.prefix` of the connector that wrote the record.
    package var server: String? { document["source"]?["server"]?.string }
    package var position: JSONObject? { document["position"]?.object }
    package var statement: String { document["ddl"]?.string ?? "" }

    /// Whether the record is the first of a snapshot, which describes all tables again. Debezium's
    /// blocking snapshots describe only their own tables.
    package var startsSnapshot: Bool {
        statement.hasPrefix("SET character_set_server=")
            && position?["snapshot"].map { $0.string != "BLOCKING" } == true
    }

    /// The names of the changed tables, as one string.
    package var tableNames: String {
        (document["tableChanges"]?.array ?? []).compactMap { $0["id"]?.string }.joined()
    }

    fileprivate var database: String { document["databaseName"]?.string ?? "" }

    /// Returns the stored results. A dropped table has no definition.
    fileprivate func results() throws(DataError) -> [(
        id: TableID, previous: TableID?, definition: TableDefinition?
    )] {
        try (document["tableChanges"]?.array ?? []).map { change throws(DataError) in
            guard let id = change["id"]?.string.flatMap(TableID.init(historyName:)) else {
                throw DataError("a table change has no valid id")
            }
            return (
                id, change["previousId"]?.string.flatMap(TableID.init(historyName:)),
                change["type"]?.string == "DROP" ? nil : try TableDefinition(change)
            )
        }
    }
}

extension SchemaCatalog {
    /// Applies a change that Martlet stored. The stored definitions take precedence over the
    /// statement, whose meaning may have depended on its session.
    ///
    /// - Throws: `DataError` for an invalid table definition.
    package mutating func replay(_ record: HistoryRecord, dialect: SQLDialect) throws(DataError) {
        prepare(for: record)
        let results = try record.results()
        if results.isEmpty {
            _ = apply(record.statement, database: record.database, dialect: dialect)
        }
        let isInherited = record.document["martlet.inherited"]?.boolean ?? false
        for (id, previous, definition) in results {
            if let previous { self[previous] = nil }
            self[id] = definition
            self[id]?.isInherited = isInherited
        }
    }

    /// Applies a change that Debezium stored. Debezium itself recovers from the statements, and its
    /// stored definitions have errors that do not affect it. They are used only if the statement
    /// cannot be applied or results in other columns, as when the history has a gap.
    ///
    /// - Throws: `DataError` for an invalid table definition.
    package mutating func adopt(_ record: HistoryRecord, dialect: SQLDialect) throws(DataError) {
        prepare(for: record)
        _ = apply(record.statement, database: record.database, dialect: dialect)
        for (id, previous, stored) in try record.results() {
            if let previous, folded(previous) != folded(id), self[id] == nil {
                self[previous] = nil
            }
            guard let stored else {
                self[id] = nil
                continue
            }
            var table = stored.completed
            if let own = self[id], own.columns.count == stored.columns.count,
                stored.columns.allSatisfy({ own.index(of: $0.name) != nil })
            {
                table = own
                // The record key must not change when Martlet takes over.
                let key = stored.key.compactMap(own.index(of:)).map { own.columns[$0].name }
                if !key.isEmpty, key.count == stored.key.count { table.key = key }
            }
            table.isInherited = record.position?["snapshot"] == nil
            self[id] = table
        }
    }

    private mutating func prepare(for record: HistoryRecord) {
        if record.startsSnapshot { self = SchemaCatalog(foldsCase: foldsCase) }
        serverCharset = record.document["martlet.charset"]?.string ?? serverCharset
    }
}

extension SchemaChange.Kind {
    /// The type of the table change in records; nil if no table changes.
    package var historyName: String? {
        self == .create ? "CREATE" : self == .alter ? "ALTER" : self == .drop ? "DROP" : nil
    }
}

extension TableID {
    /// The name as Debezium's records have it: `"database"."table"`.
    package var historyName: String {
        [database, name].map { $0.enclosed(in: UInt8(ascii: "\"")) }.joined(separator: ".")
    }

    init?(historyName: String) {
        var tokens = SQLTokens(historyName, SQLDialect(sqlMode: 4))
        guard let table = try? tokens.tableName(), let database = table.database else { return nil }
        self.init(database: database, name: table.name)
    }
}

extension TableDefinition {
    fileprivate init(_ change: JSONValue) throws(DataError) {
        guard let table = change["table"], let stored = table["columns"]?.array,
            stored.count <= Self.maxColumns
        else { throw DataError("a table change has no valid list of columns") }
        self.init(
            key: table["primaryKeyColumnNames"]?.array?.compactMap(\.string) ?? [],
            charset: table["defaultCharsetName"]?.string?.withoutQuotes,
            comment: change["comment"]?.string)
        for column in stored {
            guard let name = column["name"]?.string, let type = column["typeName"]?.string else {
                throw DataError("a column has no name or no type")
            }
            func size(_ name: String) -> Int? {
                column[name]?.integer.flatMap { (0...Int(Int32.max)).contains($0) ? $0 : nil }
            }
            columns.append(
                ColumnDefinition(
                    name: name, typeName: type.uppercased(),
                    charset: column["charsetName"]?.string?.withoutQuotes,
                    length: size("length"), scale: size("scale"),
                    isOptional: column["optional"]?.boolean ?? true,
                    isGenerated: column["generated"]?.boolean ?? false,
                    comment: column["comment"]?.string,
                    defaultExpression: column["defaultValueExpression"]?.string,
                    members: column["enumValues"]?.array?.compactMap(\.string) ?? []))
        }
        // Debezium's keys keep an earlier spelling of their columns.
        key = key.map { name in
            columns.contains { $0.name.hasSameBytes(as: name) }
                ? name : index(of: name).map { columns[$0].name } ?? name
        }
    }

    /// The definition with the attributes that Debezium may omit, as the parser would set them.
    fileprivate var completed: TableDefinition {
        var table = self
        for (index, var column) in columns.enumerated() {
            if column.typeName == "SERIAL" { column.typeName = "BIGINT UNSIGNED" }
            if column.kind == .decimal {
                column.length = column.length ?? 10
                column.scale = column.scale ?? 0
            }
            if column.kind == .bit { column.length = column.length ?? 1 }
            if column.kind?.hasCharset != true || column.charset?.uppercased() == "DEFAULT" {
                column.charset = nil
            }
            table.columns[index] = column
        }
        table.resolveCharsets()
        return table
    }

    fileprivate func json(_ includesComments: Bool) -> JSONValue {
        let described = columns.enumerated().map { index, column -> JSONValue in
            let hasDefault = column.isOptional || column.defaultExpression != nil
            return .members([
                "name": .string(column.name), "jdbcType": .integer(column.jdbcType),
                "typeName": .string(column.typeName), "typeExpression": .string(column.typeName),
                "charsetName": .stringOrNull(column.charset),
                "length": column.length.map { .integer($0) },
                "scale": column.scale.map { .integer($0) }, "position": .integer(index + 1),
                "optional": .boolean(column.isOptional),
                "autoIncremented": .boolean(column.isGenerated),
                "generated": .boolean(column.isGenerated),
                "comment": .stringOrNull(includesComments ? column.comment : nil),
                "hasDefaultValue": .boolean(hasDefault),
                "defaultValueExpression": column.defaultExpression.map { .string($0) },
                "enumValues": .strings(column.members),
            ])
        }
        return .members([
            "defaultCharsetName": .stringOrNull(charset), "primaryKeyColumnNames": .strings(key),
            "columns": .array(described), "attributes": .array([]),
        ])
    }
}
