import ConnectWorkerCore
import MySQLCore

/// The tables that table map events have announced, each checked against its known definition.
struct MappedTables {
    /// A captured table, with the storage formats of its columns.
    struct Mapped {
        let table: CapturedTable
        let types: [StoredType]
    }

    /// The number of announcements above which they are forgotten between transactions.
    private static let maxCount = 10_000

    private let schemas: SchemaTracker
    /// `mapped` is nil for a table whose rows are skipped.
    private var announced: [UInt64: (content: [UInt8], mapped: Mapped?)] = [:]
    private var formats: [TableID: CapturedTable] = [:]

    init(_ schemas: SchemaTracker) { self.schemas = schemas }

    /// Returns whether the same announcement has been registered since the last DDL statement.
    func isCurrent(_ map: TableMap) -> Bool {
        announced[map.id]?.content.elementsEqual(map.content) ?? false
    }

    /// Returns the table of a row event; nil if its rows are skipped.
    func table(_ id: UInt64, at location: @autoclosure () -> String) throws -> Mapped? {
        guard let entry = announced[id] else {
            throw RunFailure(
                "the row event at \(location()) has no table map, so the offset is not at the "
                    + "start of a transaction; correct it, or take a new snapshot")
        }
        return entry.mapped
    }

    /// Forgets the announcements, because definitions may have changed.
    mutating func invalidate() { announced = [:] }

    /// Forgets the announcements and the formats, at the start of a file.
    mutating func removeAll() {
        announced = [:]
        formats = [:]
    }

    /// Bounds the number of announcements. Call it between transactions.
    mutating func trim() { if announced.count > Self.maxCount { removeAll() } }

    /// Returns the format of a table; nil if it is not captured or not known.
    mutating func captured(_ id: TableID) async throws -> CapturedTable? {
        guard schemas.context.config.captures(id), let definition = schemas.definition(of: id)
        else { return nil }
        if let known = formats[id], known.definition == definition { return known }
        let charsets = try await schemas.charsets(of: definition)
        let table = try CapturedTable(id, definition, schemas.context, charsets: charsets)
        table.format.warnOfUnmaskedColumns()
        formats[id] = table
        return table
    }

    /// Registers an announcement.
    ///
    /// - Parameter isDropped: whether a captured table's rows are skipped.
    /// - Returns: the change of the catalog, if the table's definition was read from the server.
    /// - Throws: `RunFailure` if the table is captured and its definition is unknown or differs,
    ///   unless `inconsistent.schema.handling.mode` skips it.
    mutating func register(
        _ map: TableMap, at cursor: BinlogCursor, isDropped: (TableID) -> Bool
    ) async throws -> [SchemaChange] {
        let names = try map.names()
        let id = TableID(database: names.database, name: names.table)
        announced[map.id] = (Array(map.content), nil)
        guard schemas.context.config.captures(id) else { return [] }
        let columns = try map.columns()
        func fits(_ table: TableDefinition) -> Bool {
            table.mismatch(with: Array(columns.prefix(table.columns.count))) == nil
        }
        let known = schemas.definition(of: id)
        if known == nil, try await isSequence(id, columns) { return [] }
        if isDropped(id) { return [] }
        var changes: [SchemaChange] = []
        if known.map({ $0.isInherited && !fits($0) }) ?? true {
            changes = try await schemas.lookUp(id, at: cursor.committed, fits: fits)
        }
        var problem =
            "is not in the schema history, and the server no longer has it or denies SELECT on it"
        if let table = try await captured(id) {
            let hidden = try await hiddenColumnCount(of: table, columns, at: cursor.committed)
            guard let mismatch = table.definition.mismatch(with: columns.dropLast(hidden)) else {
                announced[map.id]?.mapped = Mapped(table: table, types: columns.map(\.type))
                return changes
            }
            problem = "differs from the schema history: \(mismatch)"
        }
        try schemas.context.config.unknownSchemas.handle(
            "the definition of \(id) at \(cursor.source.location) \(problem). Take a new snapshot "
                + "by resetting the offsets, or delete the schema history and set "
                + "snapshot.mode=recovery",
            key: "inconsistent.schema.handling.mode", schemas.context.log)
        return changes
    }

    /// Returns whether the columns are those of a MariaDB sequence, which may have been dropped.
    private func isSequence(_ id: TableID, _ columns: [TableMap.Column]) async throws -> Bool {
        let last: [StoredType] = [8, 8, 1, 8].map { .integer(size: $0) }
        guard schemas.server.isMariaDB, columns.count == 8, columns.suffix(4).map(\.type) == last,
            !columns.contains(where: \.isNullable)
        else { return false }
        return try await schemas.count("TABLES", id, "TABLE_TYPE = 'BASE TABLE'") == 0
    }

    /// Returns the number of columns that MariaDB has appended for the hashes of long unique keys.
    private func hiddenColumnCount(
        of table: CapturedTable, _ columns: [TableMap.Column], at offset: BinlogOffset
    ) async throws -> Int {
        let extra = columns.dropFirst(table.definition.columns.count)
        guard schemas.server.isMariaDB, !extra.isEmpty,
            extra.allSatisfy({
                $0.type == .integer(size: 8) && $0.name?.hasPrefix("DB_ROW_HASH_") != false
            })
        else { return 0 }
        let condition = "INDEX_TYPE = 'HASH' AND NON_UNIQUE = 0 AND SEQ_IN_INDEX = 1"
        let present = try await schemas.count("STATISTICS", table.id, condition)
        guard present < extra.count else { return extra.count }
        // The server's present keys disprove the hashes only if none was dropped in the meantime.
        let isOutdated = try await schemas.mayLoseKeys(table.id, after: offset)
        return isOutdated ? extra.count : present
    }
}

extension TableDefinition {
    /// Returns the first difference from the columns of a table map event; nil if there is none.
    func mismatch(with logged: [TableMap.Column]) -> String? {
        guard logged.count == columns.count else {
            return "the binlog has \(logged.count) columns, and the history \(columns.count)"
        }
        for (column, logged) in zip(columns, logged) {
            let difference: String
            if !column.isStored(as: logged.type) {
                difference = "has the type \(logged.type)"
            } else if let name = logged.name, !column.isNamed(name) {
                difference = "has the name \(name)"
            } else if let isUnsigned = logged.isUnsigned, isUnsigned != column.isUnsigned {
                difference = isUnsigned ? "is unsigned" : "is signed"
            } else if logged.isNullable, !column.isOptional {
                difference = "is nullable"
            } else {
                continue
            }
            return "the column \(column.name) (\(column.typeName)) \(difference) in the binlog"
        }
        return nil
    }
}

extension ColumnDefinition {
    /// Returns whether a server may store this column in a format.
    fileprivate func isStored(as type: StoredType) -> Bool {
        guard let kind else { return false }
        switch type {
        case .integer(let size):
            return kind == .integer(size: size) || kind == .boolean && size == 1
        case .float: return kind == .float || kind == .real
        case .double: return kind == .double || kind == .real || kind == .float && length ?? 0 > 24
        case .decimal(let precision, let digits):
            return kind == .decimal && length == precision && scale == digits
        case .bit(let count): return kind == .bit && length == count
        case .year: return kind == .year
        case .date: return kind == .date
        case .time(let digits): return kind == .time && length ?? 0 == digits
        case .dateTime(let digits): return kind == .dateTime && length ?? 0 == digits
        case .timestamp(let digits): return kind == .timestamp && length ?? 0 == digits
        case .oldTime: return kind == .time && length ?? 0 == 0
        case .oldDateTime: return kind == .dateTime && length ?? 0 == 0
        case .oldTimestamp: return kind == .timestamp && length ?? 0 == 0
        case .fixed(let maxBytes):
            return [.uuid, .inet4, .inet6].contains(kind)
                || [.char, .binary].contains(kind) && holds(maxBytes)
        case .varying(let maxBytes):
            return kind == .vector || [.varchar, .varbinary].contains(kind) && holds(maxBytes)
        case .blob, .compressed:
            // Servers convert a VARCHAR that is too long to TEXT, and MariaDB's JSON is TEXT.
            return [.text, .blob, .json, .varchar, .varbinary].contains(kind)
        case .json: return kind == .json
        case .geometry: return kind == .geometry || kind == .point
        case .vector: return kind == .vector
        case .enumeration(let size):
            return kind == .enumeration && size == (members.count > 255 ? 2 : 1)
        case .set(let size): return kind == .set && members.count <= 8 * size
        }
    }

    /// Returns whether the length in characters matches a length in bytes.
    private func holds(_ maxBytes: Int) -> Bool {
        // Both forms of UTF-8 are decoded in the same way, and Debezium's history confuses them.
        let name = charset?.lowercased() ?? "binary"
        let sizes = name.hasPrefix("utf8") ? [3, 4] : [Charset.maxBytes(of: name)]
        return maxBytes == 0 || sizes.contains { maxBytes == (length ?? 1) * $0 }
    }
}
