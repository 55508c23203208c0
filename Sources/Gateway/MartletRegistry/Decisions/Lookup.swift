import KafkaText
import SchemaLanguages

/// A registered schema, as the serializers of the gateway need it.
package struct SchemaHandle: Sendable {
    fileprivate let schema: RegisteredSchema

    /// A key that is equal only for the same schema with the same ID.
    package var key: String { "\(schema.id) \(schema.guid) \(schema.subject.context)" }

    /// Throws 422 if the schema has a rule that must run when a record is written, such as field
    /// encryption. Writing without it would bypass the protection that the rule promises.
    package func checkHasNoWriteRules() throws(RegistryError) {
        guard let rule = RuleSet.writeRule(of: schema.content.ruleSet) else { return }
        throw RegistryError(
            42203,
            "Schema \(schema.id) of subject \(schema.subject) has the rule '\(rule)', which the "
                + "gateway cannot execute. Produce with a serializer that executes rules, or "
                + "disable the rule")
    }
}

/// Looks up schemas by their content or ID.
extension RegistryState {
    /// Returns a subject, followed by those with its name in other contexts if it names no context.
    func inAllContexts(_ subject: SubjectName) -> [SubjectName] {
        guard subject.context == SubjectName.defaultContext else { return [subject] }
        let others = contexts.sortedByBytes().map { SubjectName(context: $0, name: subject.name) }
        return [subject] + others.filter { subjects[$0] != nil }
    }

    /// Returns the schema with an ID. IDs are per context, so a version of `subject` in any context
    /// takes precedence over other schemas in the subject's own.
    func schema(id: Int, near subject: SubjectName) throws(RegistryError) -> RegisteredSchema {
        for subject in inAllContexts(alias(of: subject)) {
            let locations = places[ContextID(context: subject.context, id: id)]
            if let found = locations?.first(where: { $0.subject == subject }).flatMap(schema) {
                return found
            }
        }
        guard let found = schema(ContextID(context: subject.context, id: id)) else {
            throw .schemaNotFound("\(id)")
        }
        return found
    }

    /// Returns the schema with an ID, even if all of its subjects are deleted.
    ///
    /// - Parameter subject: selects the context, such as `orders-value` for a value of that topic.
    /// - Throws: `RegistryError` 40403 for an unknown ID.
    package func handle(id: Int, subject: String = "") throws(RegistryError) -> SchemaHandle {
        SchemaHandle(schema: try schema(id: id, near: SubjectName(subject)))
    }

    /// Returns the schema with a GUID.
    ///
    /// - Throws: `RegistryError` 40403 for an unknown one.
    package func handle(guid: String) throws(RegistryError) -> SchemaHandle {
        guard let found = ids(guid: guid).first.flatMap(schema) else { throw .schemaNotFound(guid) }
        return SchemaHandle(schema: found)
    }

    /// Returns the names of the subjects that have a schema's ID, in its context.
    package func subjects(of handle: SchemaHandle) -> [String] {
        let id = ContextID(context: handle.schema.subject.context, id: handle.schema.id)
        return (places[id] ?? []).map(\.subject.name)
    }

    /// Parses a schema for encoding and decoding data.
    package func parse(_ handle: SchemaHandle, budget: SchemaBudget) throws(RegistryError)
        -> ParsedSchema
    {
        try parse(handle.schema.content, of: handle.schema.subject, budget: budget)
    }

    /// Returns the last of a subject's versions that has this content.
    func registered(_ content: SchemaContent, among versions: [RegisteredSchema])
        -> RegisteredSchema?
    {
        let budget = SchemaBudget()
        let versions = versions.filter {
            $0.content.language == content.language && content.hasContract(of: $0, isExact: false)
        }
        var same = versions.filter {
            $0.content.text.hasSameBytes(as: content.text)
                && $0.content.references == content.references
        }
        // Avro's Java library rewrites a default such as 0.0001 as 1.0E-4.
        if same.isEmpty, content.language == .avro {
            same = versions.filter {
                $0.content.references == content.references
                    && $0.content.text.isSameJSONExceptForNotation(as: content.text)
            }
        }
        // Martlet 0.1.0 stored the reserved names of an edition in quotes.
        if same.isEmpty, content.language == .protobuf, content.text.hasBytePrefix("edition") {
            same = versions.filter { version in
                // A version that cannot be parsed differs from this schema, which can.
                let other = try? parse(version.content, of: version.subject, budget: budget)
                return version.content.references == content.references
                    && (try? other?.text(format: ""))?.hasSameBytes(as: content.text) == true
            }
        }
        // The client may have inlined the schemas that an Avro version references.
        if same.isEmpty, content.language == .avro, content.references.isEmpty {
            same = versions.filter { version in
                guard !version.content.references.isEmpty else { return false }
                do {
                    let other = try parse(version.content, of: version.subject, budget: budget)
                    return try other.text(format: "resolved").hasSameBytes(as: content.text)
                } catch {
                    // A version that exceeds a limit differs from this schema, which does not.
                    return false
                }
            }
        }
        return same.last { content.hasContract(of: $0, isExact: true) } ?? same.last
    }

    /// Looks up the version under which a subject has a schema.
    func lookUp(
        _ request: SchemaRequest, under subject: SubjectName, normalizes: Bool,
        includesDeleted: Bool
    ) throws(RegistryError) -> RegisteredSchema {
        for candidate in inAllContexts(subject) {
            let settings = settings(of: candidate)
            let content: SchemaContent
            do throws(RegistryError) {
                content = try canonical(
                    request.content, of: candidate, normalizes: normalizes || settings.normalizes,
                    checks: .structure
                ).content
            } catch {
                // References are per context, so the schema need not be valid in the others.
                guard candidate != subject else { throw error }
                continue
            }
            // Try the schema as sent, then with the metadata and rules that it would inherit from
            // the previous version or the config, which clients need not resend.
            let versions = (subjects[candidate] ?? []).filter { includesDeleted || !$0.isDeleted }
            let inherited = settings.completed(content, after: live(candidate).last)
            if let found = registered(content, among: versions)
                ?? registered(inherited, among: versions)
            {
                return found
            }
        }
        let isThere = (subjects[subject] ?? []).contains { includesDeleted || !$0.isDeleted }
        throw isThere ? .schemaNotFound() : .subjectNotFound(subject)
    }
}

extension String {
    /// Returns whether two JSON texts differ at most in the notation of floating-point numbers.
    fileprivate func isSameJSONExceptForNotation(as other: String) -> Bool {
        func number(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
            text.prefix { "0123456789+-.eE".utf8.contains($0) }
        }
        func bits(_ number: ArraySlice<UInt8>) -> UInt64? {
            guard number.contains(where: { ".eE".utf8.contains($0) }) else { return nil }
            return Double(String(decoding: number, as: UTF8.self))?.bitPattern
        }
        var own = ArraySlice(utf8)
        var others = ArraySlice(other.utf8)
        var isInString = false
        var isEscaped = false
        while let byte = own.first {
            if !isInString, "-0123456789".utf8.contains(byte) {
                let left = number(own)
                let right = number(others)
                guard left.elementsEqual(right) || bits(left) != nil && bits(left) == bits(right)
                else { return false }
                own = own[left.endIndex...]
                others = others[right.endIndex...]
                continue
            }
            guard own.popFirst() == others.popFirst() else { return false }
            if byte == UInt8(ascii: "\""), !isEscaped { isInString.toggle() }
            isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
        }
        return others.isEmpty
    }
}
