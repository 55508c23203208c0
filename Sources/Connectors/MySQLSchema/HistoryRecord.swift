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
}

extension SchemaCatalog {
    /// Applies a stored change. The stored definitions take precedence over the statement, whose
    /// meaning may have depended on its session.
    ///
    /// - Throws: `DataError` for an invalid table definition.
    package mutating func replay(_ record: HistoryRecord, dialect: SQLDialect) throws(DataError) {
        let document = record.document
        let statement = document["ddl"]?.string ?? ""
        if statement.hasPrefix("SET character_set_server="), record.position?["snapshot"] != nil {
            // A snapshot describes all tables again.
            self = SchemaCatalog(foldsCase: foldsCase)
        }
        serverCharset = document["martlet.charset"]?.string ?? serverCharset
        let changes = document["tableChanges"]?.array ?? []
        let database = document["databaseName"]?.string ?? ""
        if changes.isEmpty { _ = apply(statement, database: database, dialect: dialect) }
        for change in changes {
            guard let id = change["id"]?.string.flatMap(TableID.init(historyName:)) else {
                throw DataError("a table change has no valid id")
            }
            if let previous = change["previousId"]?.string.flatMap(TableID.init(historyName:)) {
                self[previous] = nil
            } else if change["type"]?.string == "ALTER", self[id] == nil {
                // Debezium does not store the old name for ALTER TABLE … RENAME.
                _ = apply(statement, database: database, dialect: dialect)
            }
            if change["type"]?.string == "DROP" {
                self[id] = nil
            } else {
                self[id] = try TableDefinition(change)
            }
        }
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
            charset: table["defaultCharsetName"]?.string, comment: change["comment"]?.string)
        for column in stored {
            guard let name = column["name"]?.string, let type = column["typeName"]?.string else {
                throw DataError("a column has no name or no type")
            }
            func size(_ name: String) -> Int? {
                column[name]?.integer.flatMap { (0...Int(Int32.max)).contains($0) ? $0 : nil }
            }
            columns.append(
                ColumnDefinition(
                    name: name, typeName: type.uppercased(), charset: column["charsetName"]?.string,
                    length: size("length"), scale: size("scale"),
                    isOptional: column["optional"]?.boolean ?? true,
                    isGenerated: column["generated"]?.boolean ?? false,
                    comment: column["comment"]?.string,
                    defaultExpression: column["defaultValueExpression"]?.string,
                    members: column["enumValues"]?.array?.compactMap(\.string) ?? []))
        }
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
