import KafkaText
import SchemaLanguages

extension RegistryState {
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
        guard !content.text.allSatisfy(\.isWhitespace) else { throw .emptySchema }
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
        for reference in content.references {
            // A new schema must not reference a soft-deleted one.
            guard let other = self.schema(Self.location(of: reference, in: subject)),
                !other.isDeleted || checks == .structure
            else { throw ReferenceResolver.missing(reference) }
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
                + "\(reference.subject), which does not exist or is deleted; register it first")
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
