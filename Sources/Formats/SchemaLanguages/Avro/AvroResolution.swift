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

    /// The maximum number of missing branches reported for one union. Each may have been compared
    /// with all of the reader's branches.
    private static let maxMissingBranches = 10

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
        if case .union(let branches) = read { return try compare(branches, written, at: location) }
        if case .union(let branches) = written {
            var found: [SchemaDifference] = []
            for (index, branch) in branches.enumerated() {
                found += try compare(read, branch, at: Self.join(location, "\(index)"))
            }
            return found
        }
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

    /// Returns MISSING_UNION_BRANCH for the writer's type, or for each branch of it, that no branch
    /// of the reader's union can read.
    private mutating func compare(
        _ branches: [AvroType], _ written: AvroType, at location: String
    ) throws(DataError) -> [SchemaDifference] {
        let union = try AvroUnionIndex(branches, reader.definitions, budget: budget)
        var types = [(type: written, location: location)]
        if case .union(let branches) = written {
            try budget.spend(branches.count * location.utf8.count / 256)
            types = branches.enumerated().map { ($1, Self.join(location, "\($0)")) }
        }
        var found: [SchemaDifference] = []
        for (type, location) in types where try !reads(union, type, at: location) {
            found.append(
                try budget.difference(
                    "MISSING_UNION_BRANCH", location,
                    "the union in the \(roles.reader) schema has no branch that can read type "
                        + "\(type.name) of the \(roles.writer) schema"))
            if found.count == Self.maxMissingBranches { break }
        }
        return found
    }

    private mutating func reads(
        _ union: AvroUnionIndex, _ written: AvroType, at location: String
    ) throws(DataError) -> Bool {
        try budget.spend(on: written.name)
        for branch in union.candidates(for: written).joined()
        where try compare(branch, written, at: location).isEmpty { return true }
        return false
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
                        + "\(missing.joined(separator: ", ").abbreviated) of the \(roles.writer) "
                        + "schema, and has no default symbol")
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
            let sources = names.compactMap { indexes[$0] }
            if let source = sources.first {
                found += try compare(field.type, written[source].type, at: location + "/type")
            }
            if sources.count > 1 {
                found.append(
                    try budget.difference(
                        "READER_FIELD_AMBIGUOUS", location,
                        "the name and aliases of field \(field.name) of \(record.name.full) in the "
                            + "\(roles.reader) schema match the \(roles.writer) schema more than "
                            + "once; remove an alias"))
            } else if sources.isEmpty, field.defaultValue == nil {
                found.append(
                    try budget.difference(
                        "READER_FIELD_MISSING_DEFAULT_VALUE", location,
                        "field \(field.name) of \(record.name.full) is in the \(roles.reader) "
                            + "schema but not in the \(roles.writer) schema, and has no default"))
            }
        }
        return found
    }
}

/// The branches of a reader's union, indexed by the names of the types that they may read.
private struct AvroUnionIndex {
    private var unnamed: [AvroType] = []
    /// The named branches by full name and by alias.
    private var byFullName: UTF8Dictionary<[AvroType]> = [:]
    private var byShortName: UTF8Dictionary<[AvroType]> = [:]

    init(
        _ branches: [AvroType], _ definitions: UTF8Dictionary<AvroDefinition>, budget: SchemaBudget
    ) throws(DataError) {
        for branch in branches {
            try budget.spend(on: branch.name)
            guard case .named(let name) = branch, let definition = definitions[name] else {
                unnamed.append(branch)
                continue
            }
            byFullName[name, default: []].append(branch)
            byShortName[definition.name.name, default: []].append(branch)
            for alias in definition.aliases {
                try budget.spend(on: alias.full)
                byFullName[alias.full, default: []].append(branch)
            }
        }
    }

    /// Returns the branches that may read a type, in groups with the most likely first.
    func candidates(for written: AvroType) -> [[AvroType]] {
        guard case .named(let name) = written else { return [unnamed] }
        return [byFullName[name] ?? [], byShortName[AvroName(name, in: "").name] ?? []]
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
