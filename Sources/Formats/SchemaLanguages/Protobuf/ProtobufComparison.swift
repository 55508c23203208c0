import KafkaText

extension ProtobufSchema {
    /// Returns the reasons why this schema cannot read messages written with `writer`; empty if it
    /// can. Fields are matched by number and messages by name.
    ///
    /// - Throws: `DataError` if the comparison exceeds the budget.
    package func differences(
        reading writer: ProtobufSchema, _ roles: SchemaRoles = .backward,
        budget: SchemaBudget = SchemaBudget()
    ) throws(DataError) -> [SchemaDifference] {
        budget.addInput(bytes: size + writer.size)
        var comparison = ProtobufComparison(old: writer, new: self, roles: roles, budget: budget)
        return try comparison.compare()
    }
}

/// Compares the writer's file (`old`) with the reader's. The rules and their names follow
/// Confluent's registry.
private struct ProtobufComparison {
    let old: ProtobufSchema
    let new: ProtobufSchema
    let roles: SchemaRoles
    /// Pairs of messages that have been compared, or are being compared.
    private var seen: Set<[UTF8Key]> = []
    /// The number of fields through which the current messages were reached.
    private var hops = 0
    /// The full names of message pairs that were reached through too many fields to recurse
    /// further. They are compared last, so that a chain of messages may have any length.
    private var deferred: [(old: String, new: String)] = []
    private static let maxHops = 32
    private let budget: SchemaBudget

    init(old: ProtobufSchema, new: ProtobufSchema, roles: SchemaRoles, budget: SchemaBudget) {
        self.budget = budget
        self.old = old
        self.new = new
        self.roles = roles
    }

    private func incompatibility(_ rule: String, _ location: String, _ reason: String)
        throws(DataError)
        -> [SchemaDifference]
    {
        [try budget.difference(rule, "#/\(location)", reason)]
    }

    mutating func compare() throws(DataError) -> [SchemaDifference] {
        var found: [SchemaDifference] = []
        let package = (old: old.file.package ?? "", new: new.file.package ?? "")
        if package.old != package.new {
            found += try incompatibility(
                "PACKAGE_CHANGED", "",
                "the package is '\(package.new)' in the \(roles.reader) schema but "
                    + "'\(package.old)' in the \(roles.writer) schema")
        }
        found += try compare(
            old.file.messages, new.file.messages, scopes: (package.old, package.new), at: "")
        while let names = deferred.popLast() {
            found += try compareMessages(
                names.old, names.new, "message \(names.old) has changed", at: names.old)
        }
        return Array(found.prefix(SchemaLimits.differences))
    }

    private mutating func compare(
        _ old: [ProtobufMessage], _ new: [ProtobufMessage], scopes: (old: String, new: String),
        at location: String
    ) throws(DataError) -> [SchemaDifference] {
        for message in old + new {
            try budget.spend(
                1 + message.options.count / 8 + (location.utf8.count + message.name.utf8.count) / 64
            )
        }
        let byName = UTF8Dictionary(new.reversed().map { ($0.name, $0) })
        var found: [SchemaDifference] = []
        for message in old where !message.isMapEntry {
            let location = location.isEmpty ? message.name : "\(location)/\(message.name)"
            guard let other = byName[message.name] else {
                found += try incompatibility(
                    "MESSAGE_REMOVED", location,
                    "message \(message.name) is not in the \(roles.reader) schema")
                continue
            }
            found += try compare(message, other, in: scopes, at: location)
        }
        return found
    }

    private mutating func compare(
        _ old: ProtobufMessage, _ new: ProtobufMessage, in scopes: (old: String, new: String),
        at location: String
    ) throws(DataError) -> [SchemaDifference] {
        let scopes = (
            old: scopes.old.isEmpty ? old.name : "\(scopes.old).\(old.name)",
            new: scopes.new.isEmpty ? new.name : "\(scopes.new).\(new.name)"
        )
        try budget.allocate(SchemaBudget.valueSize + scopes.old.utf8.count + scopes.new.utf8.count)
        guard seen.insert([UTF8Key(scopes.old), UTF8Key(scopes.new)]).inserted else { return [] }
        try budget.enter()
        defer { budget.leave() }
        try budget.spend(old.allFields.count + new.allFields.count)
        for oneof in old.oneofs + new.oneofs { try budget.spend(on: oneof.name) }
        let features = (
            old: self.old.types[scopes.old]?.features ?? ProtobufFeatures(),
            new: self.new.types[scopes.new]?.features ?? ProtobufFeatures()
        )
        let fields = ProtobufFieldComparison(old, new, features, roles, budget)
        var found = try fields.memberships(at: location)
        for field in old.allFields.sorted(by: { $0.number < $1.number }) {
            try budget.spend(on: location)
            let location = "\(location)/\(field.number)"
            if let other = fields.newFields[field.number] {
                found += try compare(field, other, of: fields, scopes, at: location)
            } else {
                found += try fields.removed(field, at: location)
            }
        }
        found += try fields.added(at: location)
        return found + (try compare(old.messages, new.messages, scopes: scopes, at: location))
    }

    // MARK: Fields

    private enum Kind: Equatable {
        /// A scalar or enum, by wire encoding. Types with the same encoding are compatible.
        case scalar(String)
        case message(String)
        case map(key: String, value: String)

        var isMap: Bool { if case .map = self { true } else { false } }
    }

    private func kind(
        _ field: ProtobufField, in scope: String, _ schema: ProtobufSchema
    ) throws(DataError) -> Kind {
        if let scalar = ProtobufScalar(rawValue: field.type) { return .scalar(scalar.wireKind) }
        try budget.spend(ProtobufCosts.resolution(of: field.type, in: scope))
        if let types = schema.types.mapTypes(of: field, in: scope) {
            return .map(key: types.key, value: types.value)
        }
        return try kind(field.type, in: scope, schema)
    }

    private func kind(_ type: String, in scope: String, _ schema: ProtobufSchema) throws(DataError)
        -> Kind
    {
        if let scalar = ProtobufScalar(rawValue: type) { return .scalar(scalar.wireKind) }
        try budget.spend(ProtobufCosts.resolution(of: type, in: scope))
        guard let name = schema.types.resolve(type, in: scope), let entry = schema.types[name]
        else {
            return .message(type)
        }
        if case .enumeration = entry.kind { return .scalar(ProtobufScalar.int32.wireKind) }
        return .message(name)
    }

    private mutating func compare(
        _ old: ProtobufField, _ new: ProtobufField, of fields: ProtobufFieldComparison,
        _ scopes: (old: String, new: String), at location: String
    ) throws(DataError) -> [SchemaDifference] {
        let message = fields.old
        let kinds = try (kind(old, in: scopes.old, self.old), kind(new, in: scopes.new, self.new))
        let change =
            "field \(new.name) = \(new.number) of \(message.name) is \(new.type) in the "
            + "\(roles.reader) schema but \(old.type) in the \(roles.writer) schema"
        try budget.spend(on: change)
        if case .scalar(let kind) = kinds.0, kinds.0 == kinds.1 {
            guard let before = old.label, let after = new.label, before != after,
                kind != ProtobufScalar.string.wireKind
            else { return [] }
            return try incompatibility(
                "FIELD_NUMERIC_LABEL_CHANGED", location,
                "field \(new.name) = \(new.number) of \(message.name) is \(after.rawValue) in the "
                    + "\(roles.reader) schema but \(before.rawValue) in the \(roles.writer) "
                    + "schema")
        }
        if case (.message, .message) = kinds,
            fields.features.old.resolved(for: old).isDelimited
                != fields.features.new.resolved(for: new).isDelimited
        {
            return try incompatibility(
                "FIELD_KIND_CHANGED", location,
                "field \(new.name) = \(new.number) of \(message.name) has a different "
                    + "features.message_encoding in the \(roles.reader) schema")
        }
        return try compare(kinds.0, kinds.1, scopes, change, at: location)
    }

    private mutating func compare(
        _ old: Kind, _ new: Kind, _ scopes: (old: String, new: String), _ change: String,
        at location: String
    ) throws(DataError) -> [SchemaDifference] {
        switch (old, new) {
        case (.scalar(let old), .scalar(let new)):
            return try old == new
                ? [] : incompatibility("FIELD_SCALAR_KIND_CHANGED", location, change)
        case (.map(let oldKey, let oldValue), .map(let newKey, let newValue)):
            var found: [SchemaDifference] = []
            for (before, after) in [(oldKey, newKey), (oldValue, newValue)] {
                found += try compare(
                    kind(before, in: scopes.old, self.old), kind(after, in: scopes.new, self.new),
                    scopes, change, at: location)
            }
            return found
        case (.message(let old), .message(let new)):
            return try compareMessages(old, new, change, at: location)
        default: return try incompatibility("FIELD_KIND_CHANGED", location, change)
        }
    }

    private mutating func compareMessages(
        _ oldName: String, _ newName: String, _ change: String, at location: String
    ) throws(DataError) -> [SchemaDifference] {
        guard let old = old.types[oldName], let new = new.types[newName],
            case .message(let oldMessage) = old.kind, case .message(let newMessage) = new.kind
        else {
            return try oldName == newName
                ? [] : incompatibility("FIELD_NAMED_TYPE_CHANGED", location, change)
        }
        guard old.localName(oldName) == new.localName(newName) else {
            return try incompatibility("FIELD_NAMED_TYPE_CHANGED", location, change)
        }
        guard hops < Self.maxHops else {
            deferred.append((oldName, newName))
            return []
        }
        hops += 1
        defer { hops -= 1 }
        // Compare the two message types. If they were already compared at their definitions, this
        // reports no differences again.
        let scopes = (old: Self.scope(of: oldName), new: Self.scope(of: newName))
        let found = try compare(oldMessage, newMessage, in: scopes, at: old.localName(oldName))
        return try found.isEmpty
            ? [] : found + incompatibility("FIELD_NAMED_TYPE_CHANGED", location, change)
    }

    private static func scope(of name: String) -> String {
        name.lastIndex(of: ".").map { String(name[..<$0]) } ?? ""
    }
}

extension ProtobufMessage {
    /// Whether this is the entry message that compilers generate for a map.
    var isMapEntry: Bool {
        options.contains(.init(name: "map_entry", value: .identifier("true")))
    }
}

extension ProtobufSchema.TypeEntry {
    /// Returns the name without its package.
    fileprivate func localName(_ name: String) -> String {
        package.isEmpty || !name.hasPrefix("\(package).")
            ? name : String(name.dropFirst(package.count + 1))
    }
}

extension ProtobufScalar {
    /// The name of the type's wire encoding. A field may change between types that share it.
    fileprivate var wireKind: String {
        switch self {
        case .int32, .int64, .uint32, .uint64, .bool: "varint"
        case .sint32, .sint64: "zigzag"
        case .string, .bytes: "bytes"
        case .fixed32, .sfixed32: "fixed32"
        case .fixed64, .sfixed64: "fixed64"
        case .float: "float"
        case .double: "double"
        }
    }
}
