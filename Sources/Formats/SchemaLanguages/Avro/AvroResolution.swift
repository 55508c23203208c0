import KafkaText

extension AvroSchema {
    /// Returns the reasons why this schema cannot read data written with `writer`, by Avro's schema
    /// resolution rules. The result is empty if it can.
    ///
    /// - Throws: `DataError` if the comparison exceeds the budget.
    package func differences(
        reading writer: AvroSchema, _ roles: SchemaRoles = .backward,
        budget: SchemaBudget = SchemaBudget()
    ) throws(DataError) -> [SchemaDifference] {
        budget.addInput(bytes: size + writer.size)
        var comparison = AvroComparison(reader: self, writer: writer, roles: roles, budget: budget)
        return Array(
            try comparison.compare(root, writer.root, at: "/").prefix(SchemaLimits.differences))
    }
}

/// A comparison of a reader's schema with a writer's.
///
/// Each pair of records is compared once. A pair counts as compatible while its comparison is in
/// progress, which allows recursive types.
private struct AvroComparison {
    private struct Pair: Hashable {
        let reader: UTF8Key
        let writer: UTF8Key
    }

    let reader: AvroSchema
    let writer: AvroSchema
    let roles: SchemaRoles
    private var known: [Pair: [SchemaDifference]] = [:]
    private let budget: SchemaBudget

    init(reader: AvroSchema, writer: AvroSchema, roles: SchemaRoles, budget: SchemaBudget) {
        self.budget = budget
        self.reader = reader
        self.writer = writer
        self.roles = roles
    }

    private static func join(_ location: String, _ part: String) -> String {
        location == "/" ? "/\(part)" : "\(location)/\(part)"
    }

    mutating func compare(
        _ read: AvroType, _ written: AvroType, at location: String
    ) throws(DataError) -> [SchemaDifference] {
        try budget.enter()
        defer { budget.leave() }
        try budget.spend(location.utf8.count / 256)
        if case .union(let branches) = written {
            var found: [SchemaDifference] = []
            for (index, branch) in branches.enumerated() {
                let location = Self.join(location, "\(index)")
                if case .union(let readable) = read {
                    found += try compare(readable, branch, at: location)
                } else {
                    found += try compare(read, branch, at: location)
                }
            }
            return found
        }
        if case .union(let branches) = read { return try compare(branches, written, at: location) }
        switch (read, written) {
        case (.array(let read, _), .array(let written, _)):
            return try compare(read, written, at: Self.join(location, "items"))
        case (.map(let read, _), .map(let written, _)):
            return try compare(read, written, at: Self.join(location, "values"))
        case (.primitive(let read, _), .primitive(let written, _)) where read.reads(written):
            return []
        case (.named(let read), .named(let written)):
            return try compare(read, written, at: location)
        default:
            return [
                try budget.difference(
                    "TYPE_MISMATCH", location,
                    "type \(read.name) in the \(roles.reader) schema cannot read type "
                        + "\(written.name) of the \(roles.writer) schema")
            ]
        }
    }

    /// Returns no differences if at least one branch of the reader's union can read the writer's
    /// type, otherwise MISSING_UNION_BRANCH.
    private mutating func compare(
        _ branches: [AvroType], _ written: AvroType, at location: String
    ) throws(DataError) -> [SchemaDifference] {
        for branch in branches where try !hasOtherName(branch, than: written) {
            if try compare(branch, written, at: location).isEmpty { return [] }
        }
        return [
            try budget.difference(
                "MISSING_UNION_BRANCH", location,
                "the union in the \(roles.reader) schema has no branch that can read type "
                    + "\(written.name) of the \(roles.writer) schema")
        ]
    }

    /// Returns whether both types are named and their names rule out a match. Skipping such pairs
    /// keeps a union of hundreds of records cheap.
    private func hasOtherName(_ read: AvroType, than written: AvroType) throws(DataError) -> Bool {
        guard case .named(let read) = read, case .named(let written) = written else { return false }
        try budget.spend(1 + (read.utf8.count + written.utf8.count) / 128)
        guard let read = reader.definitions[read], let written = writer.definitions[written] else {
            return false
        }
        return try !matches(read, written.name)
    }

    private func matches(_ read: AvroDefinition, _ written: AvroName) throws(DataError) -> Bool {
        if read.name.name.hasSameBytes(as: written.name) { return true }
        for alias in read.aliases {
            try budget.spend(on: alias.full)
            if alias == written { return true }
        }
        return false
    }

    private mutating func compare(
        _ read: String, _ written: String, at location: String
    ) throws(DataError) -> [SchemaDifference] {
        try budget.spend((read.utf8.count + written.utf8.count) / 64)
        let pair = Pair(reader: UTF8Key(read), writer: UTF8Key(written))
        guard let read = reader.definitions[read], let written = writer.definitions[written] else {
            return []
        }
        if let differences = known[pair] {
            try budget.allocate(differences.count * SchemaBudget.valueSize)
            return differences
        }
        try budget.allocate(SchemaBudget.valueSize)
        known[pair] = []
        var found: [SchemaDifference] = []
        if try !matches(read, written.name) {
            found.append(
                try budget.difference(
                    "NAME_MISMATCH", Self.join(location, "name"),
                    "\(written.name.full) of the \(roles.writer) schema is named "
                        + "\(read.name.full) in the \(roles.reader) schema; add the alias "
                        + "\(written.name.full) to it"))
        }
        found += try compare(read, written, at: location)
        found = Array(found.prefix(SchemaLimits.differences))
        known[pair] = found
        return found
    }

    private mutating func compare(
        _ read: AvroDefinition, _ written: AvroDefinition, at location: String
    ) throws(DataError) -> [SchemaDifference] {
        switch (read.kind, written.kind) {
        case (.record(let readFields, _), .record(let writtenFields, _)):
            return try compare(readFields, writtenFields, written.indexes, of: read, at: location)
        case (.enumeration(_, let fallback), .enumeration(let symbols, _)):
            for symbol in symbols { try budget.spend(on: symbol) }
            let missing = symbols.filter { read.indexes[$0] == nil }
            guard !missing.isEmpty, fallback == nil else { return [] }
            return [
                try budget.difference(
                    "MISSING_ENUM_SYMBOLS", Self.join(location, "symbols"),
                    "enum \(read.name.full) of the \(roles.reader) schema lacks the symbols "
                        + "\(missing.joined(separator: ", ")) of the \(roles.writer) schema, and "
                        + "has no default symbol")
            ]
        case (.fixed(let readSize), .fixed(let size)):
            guard readSize != size else { return [] }
            return [
                try budget.difference(
                    "FIXED_SIZE_MISMATCH", Self.join(location, "size"),
                    "fixed \(read.name.full) has \(readSize) bytes in the \(roles.reader) schema "
                        + "but \(size) in the \(roles.writer) schema")
            ]
        default:
            return [
                try budget.difference(
                    "TYPE_MISMATCH", location,
                    "\(read.name.full) is of type \(read.kind.name) in the \(roles.reader) schema "
                        + "but \(written.kind.name) in the \(roles.writer) schema")
            ]
        }
    }

    private mutating func compare(
        _ read: [AvroField], _ written: [AvroField], _ indexes: UTF8Dictionary<Int>,
        of record: AvroDefinition, at location: String
    ) throws(DataError) -> [SchemaDifference] {
        var found: [SchemaDifference] = []
        for (index, field) in read.enumerated() {
            let location = Self.join(location, "fields/\(index)")
            let names = [field.name] + field.aliases
            for name in names { try budget.spend(on: name) }
            if let source = names.compactMap({ indexes[$0] }).first {
                found += try compare(field.type, written[source].type, at: location + "/type")
            } else if field.defaultValue == nil, try !hasDefaultSymbol(field.type) {
                found.append(
                    try budget.difference(
                        "READER_FIELD_MISSING_DEFAULT_VALUE", location,
                        "field \(field.name) of \(record.name.full) is in the \(roles.reader) "
                            + "schema but not in the \(roles.writer) schema, and has no default"))
            }
        }
        return found
    }

    private func hasDefaultSymbol(_ type: AvroType) throws(DataError) -> Bool {
        try budget.spend(on: type.name)
        guard case .named(let name) = type,
            case .enumeration(_, _?) = reader.definitions[name]?.kind
        else { return false }
        return true
    }
}

extension AvroPrimitive {
    /// Returns whether this reader type accepts a writer type, either as is or by promotion.
    fileprivate func reads(_ written: AvroPrimitive) -> Bool {
        switch (self, written) {
        case (.long, .int), (.float, .int), (.float, .long), (.double, .int), (.double, .long),
            (.double, .float), (.bytes, .string), (.string, .bytes):
            true
        default: self == written
        }
    }
}
