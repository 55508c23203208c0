import KafkaText
import SchemaLanguages

/// A schema as a client sends it.
struct SchemaRequest: Sendable {
    var content: SchemaContent
    /// In IMPORT mode, the schema's ID in its original registry.
    var id: Int?
    /// The requested version number.
    var version: Int?

    /// - Throws: `RegistryError` for an invalid request.
    init(_ json: JSONValue) throws(RegistryError) {
        let type = json["schemaType"]?.string ?? SchemaLanguage.avro.rawValue
        guard let language = SchemaLanguage(rawValue: type) else {
            let types = SchemaLanguage.allCases.map(\.rawValue).joined(separator: ", ")
            throw .invalidSchema("unknown schema type \(type); supported types: \(types)")
        }
        content = SchemaContent(
            language: language, text: json["schema"]?.string ?? "",
            references: SchemaReference.list(json["references"]),
            metadata: json["metadata"].filled, ruleSet: json["ruleSet"].filled)
        if let references = json["references"]?.array,
            references.count != content.references.count
        {
            throw .invalidSchema("each reference needs a \"name\", a \"subject\" and a \"version\"")
        }
        id = json["id"]?.integer.flatMap { $0 < 0 ? nil : $0 }
        version = json["version"]?.integer.flatMap { $0 <= 0 ? nil : $0 }
        for case (let name, let number?) in [("id", id), ("version", version)]
        where number > Int32.max {
            throw .invalidSchema("the \(name) \(number) is too large; use at most \(Int32.max)")
        }
    }
}

extension RegistryState {
    /// Returns the parsed schema with an ID, for encoding and decoding data.
    ///
    /// - Throws: `RegistryError` 40403 for an unknown ID.
    package func schema(id: Int, budget: SchemaBudget = SchemaBudget()) throws(RegistryError)
        -> ParsedSchema
    {
        let location = ContextID(context: SubjectName.defaultContext, id: id)
        guard let found = schema(location) else { throw .schemaNotFound("\(id)") }
        return try parse(found.content, of: found.subject, budget: budget)
    }

    /// Parses a schema that is or will be registered under a subject.
    ///
    /// - Throws: `RegistryError` 42201 that describes the problem.
    func parse(
        _ content: SchemaContent, of subject: SubjectName, checks: SchemaChecks = .structure,
        budget: SchemaBudget = SchemaBudget()
    ) throws(RegistryError) -> ParsedSchema {
        var resolver = ReferenceResolver(state: self, budget: budget)
        try resolver.add(content.references, of: subject, depth: 0)
        do throws(DataError) {
            return try ParsedSchema(
                content.language, content.text, imports: resolver.imports, checks: checks,
                budget: budget)
        } catch { throw .invalidSchema(error.description) }
    }

    /// Returns the content as it is stored: canonical text, and references with explicit versions.
    func canonical(
        _ content: SchemaContent, of subject: SubjectName, normalizes: Bool, checks: SchemaChecks
    ) throws(RegistryError) -> (content: SchemaContent, schema: ParsedSchema) {
        var content = content
        guard !content.text.allSatisfy(\.isWhitespace) else {
            throw .invalidSchema(
                "the schema is empty or not a string; \"schema\" must be a JSON string that "
                    + "contains the text of the schema")
        }
        guard content.references.count <= ReferenceResolver.limit else {
            throw ReferenceResolver.tooMany
        }
        content.references = content.references.map { reference in
            guard reference.version < 0 else { return reference }
            let latest = subjects[subject.reference(reference.subject)]?.last { !$0.isDeleted }?
                .version
            return SchemaReference(
                name: reference.name, subject: reference.subject, version: latest ?? -1)
        }
        for reference in content.references
        where self.schema(Self.location(of: reference, in: subject)) == nil {
            throw ReferenceResolver.missing(reference)
        }
        var schema = try parse(content, of: subject, checks: checks)
        if normalizes {
            schema = schema.normalized
            content.references = Set(content.references).sorted { $0.key < $1.key }
        }
        content.text = schema.canonicalText
        if normalizes, checks == .all {
            do throws(RegistryError) { _ = try parse(content, of: subject) } catch {
                throw .invalidSchema(
                    "the normalized form of the schema cannot be parsed (\(error.message)); "
                        + "register it without normalize"
                )
            }
        }
        return (content, schema)
    }
}

/// Collects the schemas that a schema references, in dependency order.
private struct ReferenceResolver {
    /// The maximum total number of referenced schemas.
    static let limit = 1000
    static let tooMany = RegistryError.invalidSchema(
        "the references exceed the limit of \(limit) schemas in \(SchemaLimits.depth) levels; "
            + "combine some of them")

    private let state: RegistryState
    private let budget: SchemaBudget
    private(set) var imports: [SchemaImport] = []
    private var seen = UTF8Set()

    init(state: RegistryState, budget: SchemaBudget) {
        self.state = state
        self.budget = budget
    }

    static func missing(_ reference: SchemaReference) -> RegistryError {
        .invalidSchema(
            "the reference \(reference.name) points to version \(reference.version) of subject "
                + "\(reference.subject), which does not exist; register it first")
    }

    mutating func add(
        _ references: [SchemaReference], of subject: SubjectName, depth: Int
    ) throws(RegistryError) {
        guard depth < SchemaLimits.depth, imports.count < Self.limit else { throw Self.tooMany }
        for reference in references {
            do throws(DataError) { try budget.spend(on: reference.name) } catch {
                throw .invalidSchema(error.description)
            }
            guard seen.insert(reference.name).inserted else { continue }
            guard let other = state.referenced(by: reference, in: subject) else {
                throw Self.missing(reference)
            }
            try add(other.content.references, of: other.subject, depth: depth + 1)
            imports.append(SchemaImport(name: reference.name, text: other.content.text))
        }
    }
}
