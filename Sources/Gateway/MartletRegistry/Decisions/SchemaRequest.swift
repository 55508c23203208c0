import KafkaText
import SchemaLanguages

/// A schema as a client sends it.
struct SchemaRequest: Sendable {
    var content: SchemaContent
    /// In IMPORT mode, the schema's ID in its original registry.
    var id: Int?
    /// The requested version number.
    var version: Int?
    /// Whether the schema must become the latest version, even if an earlier one equals it
    /// (`"version": -1`, or tags to add or remove).
    var isLatest = false
    var tagsToAdd: [SchemaTags] = []
    var tagsToRemove: [SchemaTags] = []
    /// Whether the schema gets the tags of the previous version.
    var propagatesTags = false

    /// Whether the request has no text, which stands for that of the previous version.
    var isEmpty: Bool { content.text.allSatisfy(\.isWhitespace) }
    /// Whether the registry changes the schema's tags.
    var changesTags: Bool { !tagsToAdd.isEmpty || !tagsToRemove.isEmpty || propagatesTags }
}

extension SchemaRequest {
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
            metadata: try SchemaMetadata.validated(json["metadata"], "metadata"),
            ruleSet: try RuleSet.validated(json["ruleSet"], "ruleSet"))
        if let references = json["references"]?.array,
            references.count != content.references.count
        {
            throw .invalidSchema("each reference needs a \"name\", a \"subject\" and a \"version\"")
        }
        id = try Self.number("id", of: json, min: 0)
        version = try Self.number("version", of: json, min: 1)
        tagsToAdd = try Self.tags("schemaTagsToAdd", of: json)
        tagsToRemove = try Self.tags("schemaTagsToRemove", of: json)
        isLatest = version == nil && (json["version"]?.integer == -1 || changesTags)
        propagatesTags = json["propagateSchemaTags"] == true
        // Only a request that changes something else may omit the text.
        let changesContract = content.metadata != nil || content.ruleSet != nil || changesTags
        if isEmpty, !changesContract || json["schema"].filled.map({ $0.string == nil }) == true {
            throw .emptySchema
        }
    }

    /// Parses a request to `…/versions/V/tags`, which registers a new version with other tags.
    ///
    /// - Parameter previous: returns the version that precedes the requested new one, or the latest
    ///   for nil.
    init(
        tagging schema: RegisteredSchema, _ json: JSONValue, previous: (Int?) -> RegisteredSchema?
    ) throws(RegistryError) {
        content = schema.content
        version = try Self.number("newVersion", of: json, min: 1)
        tagsToAdd = try Self.tags("tagsToAdd", of: json)
        tagsToRemove = try Self.tags("tagsToRemove", of: json)
        let metadata = try SchemaMetadata.validated(json["metadata"], "metadata")
        content.metadata = SchemaMetadata.setting(
            version: version ?? 0, in: metadata ?? content.metadata)
        content.ruleSet = try RuleSet.validated(json["ruleSet"], "ruleSet")
        guard json["rulesToMerge"].filled != nil || json["rulesToRemove"].filled != nil else {
            return
        }
        guard content.ruleSet == nil else {
            throw RegistryError(42210, "Omit ruleSet when specifying rulesToMerge or rulesToRemove")
        }
        let removed = UTF8Set(try json["rulesToRemove"].strings("rulesToRemove"))
        let merged = SubjectSettings.merged(
            previous(version)?.content.ruleSet,
            try RuleSet.validated(json["rulesToMerge"], "rulesToMerge"))
        content.ruleSet = merged.map { RuleSet.removing(removed, from: $0) }
    }

    /// Reads an ID or version. One below `min` counts as absent.
    private static func number(_ name: String, of json: JSONValue, min: Int) throws(RegistryError)
        -> Int?
    {
        guard let number = json[name]?.integer, number >= min else { return nil }
        guard number <= Int32.max else {
            throw .invalidSchema("the \(name) \(number) is too large; use at most \(Int32.max)")
        }
        return number
    }

    private static func tags(_ name: String, of json: JSONValue) throws(RegistryError)
        -> [SchemaTags]
    {
        guard let value = json[name].filled else { return [] }
        guard let elements = value.array else { throw .invalidField(name, "an array", value) }
        return try elements.map { element throws(RegistryError) in
            let entity = element["schemaEntity"]
            guard let path = entity?["entityPath"]?.string,
                let type = entity?["entityType"]?.string,
                let kind = SchemaTags.Kind(rawValue: type.lowercased())
            else {
                throw .invalidField(
                    "\(name)[].schemaEntity",
                    "an object with an entityPath and the entityType sr_record or sr_field",
                    entity ?? .null)
            }
            return SchemaTags(kind, path: path, tags: try element["tags"].strings("\(name)[].tags"))
        }
    }
}
