import KafkaText

/// A `.proto` file with the files that it imports.
package struct ProtobufSchema: Sendable {
    /// The definition of a message or enum.
    package struct TypeEntry: Sendable {
        package enum Kind: Sendable {
            case message(ProtobufMessage)
            case enumeration(ProtobufEnum)
        }
        package let kind: Kind
        let package: String
        /// Whether the defining file is proto3.
        package let isProto3: Bool
        /// The defaults of the defining file.
        let features: ProtobufFeatures
        /// The key and value types, for a message that a compiler generated for a map.
        let mapTypes: (key: String, value: String)?
        /// The constants of an enum, indexed once for all fields of this type.
        let constants: (names: [Int: String], numbers: UTF8Dictionary<Int>)?

        fileprivate init(_ kind: Kind, _ file: ProtobufFile, _ features: ProtobufFeatures) {
            self.kind = kind
            self.features = features
            package = file.package ?? ""
            isProto3 = file.isProto3
            switch kind {
            case .message(let message):
                constants = nil
                let types = [1, 2].compactMap { number in
                    message.fields.first { $0.number == number }?.type
                }
                mapTypes = message.isMapEntry && types.count == 2 ? (types[0], types[1]) : nil
            case .enumeration(let type):
                mapTypes = nil
                constants = (
                    names: Dictionary(type.constants.map { ($0.number, $0.name) }) { first, _ in
                        first
                    },
                    numbers: UTF8Dictionary(type.constants.map { ($0.name, $0.number) })
                )
            }
        }
    }

    package let file: ProtobufFile
    /// The messages and enums of all files, by full name without a leading dot.
    package let types: ProtobufTypes
    /// The extensions of all files, each with its declaring scope.
    let extensions: [(scope: String, extension: ProtobufExtension)]
    /// The size of its text and of the schemas that it references, in bytes.
    let size: Int

    /// Parses a file from source or from a base64 `FileDescriptorProto`, which some clients send.
    ///
    /// - Parameter imports: the files that it imports, transitively. Protobuf's well-known files
    ///   may be omitted.
    /// - Throws: `DataError` with the line and column, or the invalid field.
    package init(
        _ text: String, imports: [SchemaImport] = [], checks: SchemaChecks = .all,
        budget: SchemaBudget = SchemaBudget()
    ) throws(DataError) {
        size = text.utf8.count + imports.size
        budget.addInput(bytes: size)
        file = try Self.parse(text, imports: imports, budget: budget)
        var symbols = ProtobufSymbols(budget: budget)
        try symbols.add(file, imports: imports, checks: checks)
        try symbols.chargeForUse(with: [:])
        types = symbols.types
        extensions = symbols.extensions
        guard checks == .all else { return }
        try ProtobufChecks(types: types, budget: budget).check(file)
        if ProtobufFile.isSerialized(text) { try checkText() }
    }

    /// Checks that a descriptor can be written as source. It may contain names that no `.proto`
    /// file can, but a registry stores the source.
    private func checkText() throws(DataError) {
        let text = canonicalText
        let reason = "the descriptor cannot be written as a .proto file"
        let again: ProtobufFile
        do throws(DataError) { again = try ProtobufParser.parse(text) } catch {
            throw DataError("\(reason): \(error)")
        }
        guard again.canonicalText.hasSameBytes(as: text) else {
            throw DataError("\(reason); use only letters, digits and _ in names")
        }
    }

    /// Creates a copy of `other` with a rewritten `file`, such as its normalized form.
    init(_ file: ProtobufFile, _ other: ProtobufSchema) {
        self.file = file
        types = other.types
        extensions = other.extensions
        size = other.size
    }

    /// The schema of the descriptor messages.
    static let descriptor: ProtobufSchema = {
        do throws(DataError) {
            return try ProtobufSchema(WellKnownProtobuf.meta, checks: .structure)
        } catch { preconditionFailure("the built-in descriptor schema must be valid: \(error)") }
    }()

    /// Parses a file from source or from a descriptor.
    fileprivate static func parse(
        _ text: String, imports: [SchemaImport] = [],
        budget: SchemaBudget
    ) throws(DataError) -> ProtobufFile {
        try budget.spend(text.utf8.count / 4)
        try budget.allocate(text.utf8.count * 16)
        let serialized = try ProtobufFile.reading(serialized: text, budget: budget) {
            () throws(DataError) in
            try budget.spend(descriptor.size)
            var symbols = ProtobufSymbols(budget: budget)
            for other in imports { try symbols.add(try parse(other.text, budget: budget)) }
            try symbols.chargeForUse(with: descriptor.types)
            return ProtobufCodec(
                types: symbols.types.adding(descriptor.types),
                extensions: symbols.extensions + descriptor.extensions, isPlain: true)
        }
        if let serialized { return serialized }
        return try ProtobufParser.parse(text)
    }

    package var canonicalText: String { file.canonicalText }
}

/// Collects the definitions of files.
private struct ProtobufSymbols {
    private let budget: SchemaBudget
    private var files: [ProtobufFile] = []
    /// The features of the file being added.
    private var features = ProtobufFeatures()
    private(set) var types: ProtobufTypes = [:]
    private(set) var extensions: [(scope: String, extension: ProtobufExtension)] = []

    init(budget: SchemaBudget) { self.budget = budget }

    /// Charges the budget in advance for formatting, normalizing and building codecs from the added
    /// files, because those operations cannot throw. See `ProtobufCosts`.
    func chargeForUse(with others: ProtobufTypes) throws(DataError) {
        let costs = ProtobufCosts(types: types.adding(others), budget: budget)
        for file in files { try costs.charge(for: file) }
    }

    /// Adds a file's imports, and then the file itself.
    mutating func add(
        _ file: ProtobufFile, imports: [SchemaImport], checks: SchemaChecks
    ) throws(DataError) {
        let texts = UTF8Dictionary(imports.reversed().map { ($0.name, $0.text) })
        var seen = UTF8Set()
        var waiting = file.allImports
        while let name = waiting.popLast() {
            guard seen.insert(name).inserted else { continue }
            var text = texts[name] ?? WellKnownProtobuf.files[name]
            if text == nil, checks == .structure {
                // For a stored schema, fall back to a reference with a Unicode-equivalent name,
                // which earlier releases accepted.
                try budget.spend(imports.count * (1 + name.utf8.count / 8))
                text = imports.first { $0.name == name }?.text
            }
            guard let text else {
                guard checks == .all else { continue }
                throw DataError(
                    "import \"\(name)\" is not among the schema's references; register that file "
                        + "and list it in \"references\"")
            }
            do throws(DataError) {
                let other = try ProtobufSchema.parse(text, budget: budget)
                try add(other)
                waiting += other.allImports
            } catch { throw DataError("in the imported file \(name): \(error)") }
        }
        try add(file)
    }

    mutating func add(_ file: ProtobufFile) throws(DataError) {
        files.append(file)
        let scope = file.package ?? ""
        features = ProtobufFeatures(file)
        try add(file.messages + file.extensions.groupTypes, file.enums, in: scope, file)
        extensions += file.extensions.map { (scope, $0) }
    }

    private mutating func add(
        _ messages: [ProtobufMessage], _ enums: [ProtobufEnum], in scope: String,
        _ file: ProtobufFile
    ) throws(DataError) {
        for message in messages {
            let name = try add(.message(message), named: message.name, in: scope, file)
            try add(message.nestedMessages, message.enums, in: name, file)
            extensions += message.extensions.map { (name, $0) }
        }
        for type in enums { _ = try add(.enumeration(type), named: type.name, in: scope, file) }
    }

    /// Registers a message or enum under its fully qualified name, and returns that name.
    private mutating func add(
        _ kind: ProtobufSchema.TypeEntry.Kind, named name: String, in scope: String,
        _ file: ProtobufFile
    ) throws(DataError) -> String {
        try budget.allocate(4 * (SchemaBudget.valueSize + scope.utf8.count + name.utf8.count))
        let name = scope.isEmpty ? name : "\(scope).\(name)"
        types[name] = .init(kind, file, features)
        return name
    }
}

/// Types by full name, without a leading dot.
package typealias ProtobufTypes = UTF8Dictionary<ProtobufSchema.TypeEntry>

extension ProtobufTypes {
    /// Returns these types and those of `others` whose names are new.
    func adding(_ others: ProtobufTypes) -> ProtobufTypes {
        var all = self
        for (name, entry) in others where all[name] == nil { all[name] = entry }
        return all
    }

    /// Returns the key and value types of a map field, whether it is declared as a map or compiled
    /// to repeated entry messages.
    func mapTypes(of field: ProtobufField, in scope: String) -> (key: String, value: String)? {
        if let types = field.mapTypes { return types }
        guard field.label == .repeated else { return nil }
        return resolve(field.type, in: scope).flatMap { self[$0]?.mapTypes }
    }
}

extension UTF8Dictionary {
    /// Resolves the name of a type or extension used in `scope` to its full name. The innermost
    /// match wins.
    package func resolve(_ name: String, in scope: String) -> String? {
        if name.hasPrefix(".") {
            let name = String(name.dropFirst())
            return self[name] == nil ? nil : name
        }
        var scope = scope[...]
        while true {
            let candidate = scope.isEmpty ? name : "\(scope).\(name)"
            if self[candidate] != nil { return candidate }
            guard !scope.isEmpty else { return nil }
            scope = scope.lastIndex(of: ".").map { scope[..<$0] } ?? ""
        }
    }
}

/// Protobuf's built-in scalar types.
package enum ProtobufScalar: String, Sendable {
    case double, float, int32, int64, uint32, uint64, sint32, sint64, fixed32, fixed64, sfixed32
    case sfixed64, bool, string, bytes
}
