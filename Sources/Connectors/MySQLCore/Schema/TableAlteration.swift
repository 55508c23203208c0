/// The clauses of one ALTER TABLE statement. As in the server, clauses refer to columns by the
/// names that they had before the statement, so that one statement can swap two names.
struct TableAlteration {
    private enum Edit {
        case drop
        case replace(ParsedColumn)
        case rename(String)
    }
    private enum Placement {
        case add(ParsedColumn)
        /// The replaced column with this new name moves.
        case move(String, ParsedColumn.Position)
    }

    /// The first words of clauses that change neither columns nor keys.
    private static let neutral: Set<Substring> = Set(
        """
        ALGORITHM ANALYZE AUTOEXTEND_SIZE AUTO_INCREMENT AVG_ROW_LENGTH CHAR CHARACTER CHARSET \
        CHECK CHECKSUM COALESCE COLLATE COMMENT COMPRESSION CONNECTION DATA DEFAULT \
        DELAY_KEY_WRITE DISABLE DISCARD ENABLE ENCRYPTION ENGINE ENGINE_ATTRIBUTE EXCHANGE FORCE \
        IMPORT INDEX INSERT_METHOD KEY_BLOCK_SIZE LOCK MAX_ROWS MIN_ROWS OPTIMIZE ORDER PACK_KEYS \
        PAGE_CHECKSUM PARTITION REBUILD REMOVE REORGANIZE REPAIR ROW_FORMAT SECONDARY_ENGINE \
        SECONDARY_ENGINE_ATTRIBUTE SECONDARY_LOAD SECONDARY_UNLOAD STATS_AUTO_RECALC \
        STATS_PERSISTENT STATS_SAMPLE_PAGES STORAGE TABLESPACE TRANSACTIONAL TRUNCATE UNION \
        UPGRADE WITH WITHOUT
        """.split(separator: " "))

    private let original: TableDefinition
    private var table: TableDefinition
    private var edits: [Int: Edit] = [:]
    private var placements: [Placement] = []
    private var keys: [ParsedKey] = []
    private var namedCharset: String?
    private var convertsCharset = false
    /// The table's new name, if the statement renames it.
    private(set) var newName: (database: String?, name: String)?

    /// Parses the clauses.
    ///
    /// - Parameter databaseCharset: the meaning of `CONVERT TO CHARACTER SET DEFAULT`.
    init(
        _ tokens: inout SQLTokens, of table: TableDefinition, databaseCharset: String?
    ) throws(DDLError) {
        original = table
        self.table = table
        var clauses = 0
        while !tokens.isAtEnd {
            clauses += 1
            guard clauses <= 2 * TableDefinition.maxColumns else {
                throw DDLError("the statement has more than \(clauses - 1) clauses")
            }
            let isOpenEnded = try clause(&tokens, databaseCharset)
            // Partitioning and ORDER BY have commas of their own, and end the statement.
            if isOpenEnded || tokens.keyword == "PARTITION" { break }
            if !tokens.isAtEnd { try tokens.expect(",") }
        }
        while !tokens.isAtEnd { tokens.next() }
    }

    /// Returns whether the clause extends to the end of the statement.
    private mutating func clause(
        _ tokens: inout SQLTokens, _ databaseCharset: String?
    ) throws(DDLError) -> Bool {
        let isPartitioning = tokens.peek(1)?.keyword == "PARTITION" || tokens.keyword == "PARTITION"
        if isPartitioning && tokens.keyword != "FORCE" || tokens.take("ORDER", "BY") { return true }
        switch tokens.take(anyOf: "ADD", "DROP", "CHANGE", "MODIFY", "ALTER", "RENAME", "CONVERT") {
        case "ADD": try add(&tokens)
        case "DROP": try drop(&tokens)
        case "CHANGE": try replace(&tokens, renames: true)
        case "MODIFY": try replace(&tokens, renames: false)
        case "ALTER": try alterDefault(&tokens)
        case "RENAME": try rename(&tokens)
        case "CONVERT":
            convertsCharset = tokens.take("TO")
            if convertsCharset { table.charset = databaseCharset }
        default:
            guard Self.neutral.contains(tokens.keyword[...]) || tokens.peek(1)?.keyword == "="
            else {
                throw tokens.unexpected("a known clause of ALTER TABLE")
            }
        }
        while !tokens.isAtSeparator, tokens.keyword != "PARTITION" {
            if try !tokens.tableOption(&table, charset: &namedCharset) { tokens.skip() }
        }
        return false
    }

    private mutating func add(_ tokens: inout SQLTokens) throws(DDLError) {
        if tokens.keyword == "SYSTEM", tokens.peek(1)?.keyword == "VERSIONING" { return }
        let isColumn = tokens.take("COLUMN")
        let isConditional = tokens.take("IF", "NOT", "EXISTS")
        let isList = tokens.take("(")
        repeat {
            if !isColumn || isList, tokens.isAtConstraint {
                if let key = try tokens.constraint() { keys.append(key) }
                continue
            }
            let name = try tokens.columnName()
            let parsed = try tokens.column(named: name)
            if isConditional, original.index(of: name) != nil || added(name) != nil { continue }
            guard placements.count < TableDefinition.maxColumns else {
                throw DDLError("a table has more than \(TableDefinition.maxColumns) columns")
            }
            placements.append(.add(parsed))
            note(keysOf: parsed)
        } while isList && tokens.take(",")
        if isList { try tokens.expect(")") }
    }

    private mutating func drop(_ tokens: inout SQLTokens) throws(DDLError) {
        if tokens.take("PRIMARY", "KEY") {
            table.key = []
            return
        }
        if tokens.keyword == "SYSTEM", tokens.peek(1)?.keyword == "VERSIONING" { return }
        if tokens.isAtConstraint {
            tokens.next()
            tokens.take("IF", "EXISTS")
            if tokens.peek()?.text.uppercased() == "PRIMARY" { table.key = [] }
            return tokens.skipElement()
        }
        tokens.take("COLUMN")
        let isConditional = tokens.take("IF", "EXISTS")
        if let index = try index(try tokens.columnName(), isConditional) { edits[index] = .drop }
    }

    private mutating func replace(_ tokens: inout SQLTokens, renames: Bool) throws(DDLError) {
        tokens.take("COLUMN")
        let isConditional = tokens.take("IF", "EXISTS")
        let old = try tokens.columnName()
        let name = renames ? try tokens.columnName() : old
        var parsed = try tokens.column(named: name)
        if original.index(of: old) == nil, let index = added(old) {
            // MariaDB can modify a column that the same statement adds.
            placements[index] = .add(parsed)
        } else if let index = try index(old, isConditional) {
            // As in Debezium, CHANGE keeps the comment, and MODIFY does not.
            if renames {
                parsed.column.comment = parsed.column.comment ?? table.columns[index].comment
            }
            edits[index] = .replace(parsed)
            if let position = parsed.position { placements.append(.move(name, position)) }
        } else {
            return
        }
        note(keysOf: parsed)
    }

    private mutating func alterDefault(_ tokens: inout SQLTokens) throws(DDLError) {
        if tokens.isAtConstraint { return tokens.skipElement() }
        tokens.take("COLUMN")
        let isConditional = tokens.take("IF", "EXISTS")
        let name = try tokens.columnName()
        let sets = tokens.take("SET", "DEFAULT")
        guard sets || tokens.take("DROP", "DEFAULT") else { return }
        let value = sets ? tokens.defaultValue() : nil
        if let index = added(name), case .add(var parsed) = placements[index] {
            parsed.column.defaultExpression = value
            placements[index] = .add(parsed)
        } else if let index = try index(name, isConditional) {
            table.columns[index].defaultExpression = value
        }
    }

    private mutating func rename(_ tokens: inout SQLTokens) throws(DDLError) {
        if tokens.take(anyOf: "INDEX", "KEY") != nil { return tokens.skipElement() }
        guard tokens.take("COLUMN") else {
            tokens.take(anyOf: "TO", "AS", "=")
            newName = try tokens.tableName()
            return
        }
        let isConditional = tokens.take("IF", "EXISTS")
        let old = try tokens.columnName()
        try tokens.expect("TO")
        let name = try tokens.columnName()
        if let index = try index(old, isConditional) { edits[index] = .rename(name) }
    }

    private mutating func note(keysOf parsed: ParsedColumn) {
        if parsed.isPrimary {
            keys.append(ParsedKey(isPrimary: true, columns: [parsed.column.name]))
        }
    }

    private func index(_ name: String, _ isConditional: Bool) throws(DDLError) -> Int? {
        let index = original.index(of: name)
        guard index != nil || isConditional else { throw DDLError("unknown column \(name)") }
        return index
    }

    private func added(_ name: String) -> Int? {
        placements.firstIndex {
            if case .add(let parsed) = $0 { parsed.column.isNamed(name) } else { false }
        }
    }

    /// Returns the table after the statement.
    func result() throws(DDLError) -> TableDefinition {
        var result = table
        var keyNames: [String?] = table.key
        result.columns = []
        for (index, old) in table.columns.enumerated() {
            var column: ColumnDefinition? = old
            switch edits[index] {
            case .drop: column = nil
            case .replace(let parsed): column = parsed.column
            case .rename(let name): column?.name = name
            case nil: break
            }
            if let part = table.key.firstIndex(where: old.isNamed) { keyNames[part] = column?.name }
            if let column { result.columns.append(column) }
        }
        result.key = keyNames.compactMap { $0 }
        for placement in placements {
            switch placement {
            case .add(let parsed):
                guard result.index(of: parsed.column.name) == nil else {
                    throw DDLError("the column \(parsed.column.name) exists already")
                }
                try result.insert(parsed)
            case .move(let name, let position):
                guard let index = result.index(of: name) else { continue }
                let column = result.columns.remove(at: index)
                try result.insert(ParsedColumn(column: column, position: position))
            }
        }
        for key in keys { try result.add(key) }
        for index in result.columns.indices where convertsCharset {
            if result.columns[index].charset != "binary" { result.columns[index].charset = nil }
        }
        result.resolveCharsets()
        return result
    }
}

extension SQLTokens {
    /// Reads the name of a table, with its database if it is qualified.
    mutating func tableName() throws(DDLError) -> (database: String?, name: String) {
        take(".")
        let first = try name()
        return take(".") ? (first, try name()) : (nil, first)
    }
}
