import KafkaText

/// The resources that references can resolve to: a schema, the schemas that it references, and
/// their subschemas that have an `$id`. The schema itself has the index 0.
struct JSONSchemaResources: Sendable {
    /// A schema with its own base URI.
    struct Resource: Sendable {
        let json: JSONValue
        let uri: String
        let dialect: JSONSchemaDialect
        /// The index of the resource at the top of the same document.
        let root: Int
        var isMetaschema = false
        var anchors: UTF8Dictionary<JSONValue> = [:]
        var dynamicAnchors: UTF8Dictionary<JSONValue> = [:]
        /// The indexes of the resources directly inside this one, by their `$id` as written.
        var embedded: UTF8Dictionary<Int> = [:]
    }

    /// A subschema, and the index of the resource to which its references are relative.
    typealias Target = (schema: JSONValue, resource: Int)

    private var resources: [Resource] = []
    private var byURI: UTF8Dictionary<Int> = [:]
    /// The documents by reference name, which takes precedence over URI resolution.
    private var byName: UTF8Dictionary<Int> = [:]
    private var needsMetaschemas = false
    /// Whether a reference without an exact match may use a Unicode-equivalent name. Earlier
    /// releases compared names that way, and the schemas that they stored must still load.
    private let acceptsEquivalentNames: Bool

    subscript(index: Int) -> Resource { resources[index] }

    /// Indexes a schema and its references.
    init(
        _ json: JSONValue, imports: [(name: String, json: JSONValue)], checks: SchemaChecks,
        budget: SchemaBudget
    ) throws(DataError) {
        acceptsEquivalentNames = checks == .structure
        var dialect = Self.dialect(of: json, inheriting: JSONSchemaDialect())
        if let uri = json["$schema"]?.string, dialect.draft == nil,
            let custom = imports.first(where: { $0.name.hasSameBytes(as: uri) })?.json
        {
            dialect = Self.dialect(of: custom, inheriting: dialect)
            dialect.hasValidation =
                custom["$vocabulary"]?.object?.members.contains { $0.name.hasSuffix("/validation") }
                ?? true
        }
        try add(json, name: "", dialect, budget)
        for (name, json) in imports {
            try add(json, name: name, Self.dialect(of: json, inheriting: dialect), budget)
        }
        guard needsMetaschemas else { return }
        for json in JSONMetaschemas.all {
            // The metaschemas have a fixed size, so they do not count toward the caller's limits.
            let index = resources.count
            try add(json, name: "", Self.dialect(of: json, inheriting: dialect), SchemaBudget())
            resources[index].isMetaschema = true
        }
    }

    private static func dialect(
        of json: JSONValue, inheriting outer: JSONSchemaDialect
    ) -> JSONSchemaDialect {
        json["$schema"]?.string.flatMap { JSONSchemaDraft(uri: $0) }
            .map { JSONSchemaDialect(draft: $0) } ?? outer
    }

    // MARK: Indexing

    private mutating func add(
        _ json: JSONValue, name: String, _ dialect: JSONSchemaDialect, _ budget: SchemaBudget
    ) throws(DataError) {
        let index = resources.count
        let name = URIReference(name).resource
        let identifier = URIReference((json["$id"] ?? json["id"])?.string ?? "")
        let uri = identifier.resolved(against: name)
        try add(Resource(json: json, uri: uri, dialect: dialect, root: index), budget)
        for name in [name, identifier.resource] where !name.isEmpty && byName[name] == nil {
            byName[name] = index
        }
        try scan(json, in: index, depth: 0, budget)
    }

    private mutating func add(_ resource: Resource, _ budget: SchemaBudget) throws(DataError) {
        try budget.allocate(4 * (SchemaBudget.valueSize + resource.uri.utf8.count))
        if byURI[resource.uri] == nil { byURI[resource.uri] = resources.count }
        resources.append(resource)
    }

    /// The keywords whose values are objects of subschemas.
    private static let mapKeywords: UTF8Set = [
        "properties", "patternProperties", "definitions", "$defs", "dependencies",
        "dependentSchemas",
    ]
    /// The keywords whose values are a subschema or an array of subschemas.
    private static let schemaKeywords: UTF8Set = [
        "items", "prefixItems", "additionalItems", "unevaluatedItems", "contains",
        "additionalProperties", "unevaluatedProperties", "propertyNames", "allOf", "anyOf", "oneOf",
        "not", "if", "then", "else", "contentSchema",
    ]

    /// Records the identifiers and anchors of a subschema and of those inside it.
    private mutating func scan(
        _ json: JSONValue, in outer: Int, depth: Int, _ budget: SchemaBudget
    ) throws(DataError) {
        guard depth < SchemaLimits.depth, let object = json.object else { return }
        try budget.spend(1 + object.members.count / 8)
        let index = try enter(object, in: outer, isRoot: depth == 0, budget)
        for member in object.members {
            var children: [JSONValue] = []
            if Self.mapKeywords.contains(member.name) {
                children = member.value.object?.members.map(\.value) ?? []
            } else if Self.schemaKeywords.contains(member.name) {
                children = member.value.array ?? [member.value]
            } else if member.name == "$ref", let reference = member.value.string {
                needsMetaschemas = needsMetaschemas || Self.isMetaschema(reference)
            }
            for child in children { try scan(child, in: index, depth: depth + 1, budget) }
        }
    }

    /// Records the `$id` and anchors of one subschema, and returns the index of its resource.
    private mutating func enter(
        _ object: JSONObject, in outer: Int, isRoot: Bool, _ budget: SchemaBudget
    ) throws(DataError) -> Int {
        var index = outer
        var names = [object["$anchor"]?.string, object["$dynamicAnchor"]?.string]
        let dialect = Self.dialect(of: .object(object), inheriting: resources[outer].dialect)
        if let text = dialect.identifier(of: object),
            object["$ref"] == nil || dialect.appliesReferenceSiblings
        {
            let identifier = URIReference(text)
            let base = resources[outer].uri
            if !isRoot, !identifier.resource.isEmpty {
                try budget.spend((text.utf8.count + base.utf8.count) / 8)
                index = resources.count
                try add(
                    Resource(
                        json: .object(object), uri: identifier.resolved(against: base),
                        dialect: dialect, root: resources[outer].root), budget)
                // Two subschemas with one `$id` are indistinguishable, so the first keeps it.
                if resources[outer].embedded[text] == nil {
                    resources[outer].embedded[text] = index
                }
            }
            if !identifier.fragment.isEmpty { names.append(identifier.fragment) }
        }
        for case let name? in names where resources[index].anchors[name] == nil {
            resources[index].anchors[name] = .object(object)
        }
        if let name = object["$dynamicAnchor"]?.string {
            resources[index].dynamicAnchors[name] = .object(object)
        }
        return index
    }

    // MARK: Resolution

    /// Returns whether a reference points to the site of the metaschemas.
    static func isMetaschema(_ reference: String) -> Bool {
        reference.utf8.first != UInt8(ascii: "#") && reference.contains("json-schema.org/")
    }

    /// Returns the resource of a subschema that is directly inside the resource `outer`.
    func resource(of json: JSONValue, in outer: Int) -> Int {
        let embedded = resources[outer].embedded
        guard !embedded.isEmpty, let text = json["$id"]?.string ?? json["id"]?.string else {
            return outer
        }
        return embedded[text] ?? outer
    }

    /// Returns the index of the resource that a reference names, or nil if there is none.
    func resource(
        named reference: URIReference, in base: Int, budget: SchemaBudget
    ) throws(DataError) -> Int? {
        let name = reference.resource
        guard !name.isEmpty else { return base }
        let own = resources[base].uri
        let root = resources[resources[base].root].uri
        try budget.spend(1 + (name.utf8.count + own.utf8.count + root.utf8.count) / 8)
        let uri = reference.resolved(against: own)
        if let index = byName[name] ?? byURI[uri] ?? byName[uri] { return index }
        // Generators give each subschema an `$id`, and still mean references relative to the root.
        let fromRoot = reference.resolved(against: root)
        if let index = byURI[fromRoot] ?? byName[fromRoot] { return index }
        guard acceptsEquivalentNames else { return nil }
        try budget.spend(byName.count * (1 + uri.utf8.count / 8))
        return byName.sortedByKey().first { $0.key == name || $0.key == fromRoot }?.value
    }

    /// Returns the subschema at a JSON pointer or anchor, or nil if there is none. If an embedded
    /// resource lacks it, the top of its document is tried.
    func target(
        at fragment: String, in index: Int, budget: SchemaBudget
    ) throws(DataError) -> Target? {
        if fragment.isEmpty { return (resources[index].json, index) }
        try budget.spend(1 + fragment.utf8.count / 8)
        let root = resources[index].root
        let fragment = PercentEncoding.decodeLeniently(fragment[...])
        if fragment.hasBytePrefix("/") {
            if let found = try follow(fragment, in: index, budget) { return found }
            return index == root ? nil : try follow(fragment, in: root, budget)
        }
        if let schema = resources[index].anchors[fragment] { return (schema, index) }
        let found = try anchor(fragment, in: resources[root].json, depth: 0, budget)
        return found.map { ($0, root) }
    }

    private func follow(
        _ pointer: String, in index: Int, _ budget: SchemaBudget
    ) throws(DataError) -> Target? {
        var target: Target = (resources[index].json, index)
        let tokens = pointer.utf8.split(
            separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        for token in tokens.dropFirst() {
            var name = String(decoding: token, as: UTF8.self)
            if token.contains(UInt8(ascii: "~")) {
                name = name.replacing("~1", with: "/").replacing("~0", with: "~")
            }
            var next = target.schema[name]
            if let elements = target.schema.array, let position = Int(name) {
                next = elements.indices.contains(position) ? elements[position] : nil
            } else if next == nil, acceptsEquivalentNames, let object = target.schema.object {
                try budget.spend(object.members.count * (1 + name.utf8.count / 8))
                next = object.members.first { $0.name == name }?.value
            }
            guard let next else { return nil }
            target = (next, resource(of: next, in: target.resource))
        }
        return target
    }

    /// Searches a whole document for an anchor, including the values of unknown keywords.
    private func anchor(
        _ name: String, in json: JSONValue, depth: Int, _ budget: SchemaBudget
    ) throws(DataError) -> JSONValue? {
        guard depth < SchemaLimits.depth else { return nil }
        let children = json.array ?? json.object?.members.map(\.value) ?? []
        try budget.spend(1 + children.count / 16)
        for (keyword, prefix) in [
            ("$anchor", ""), ("$dynamicAnchor", ""), ("$id", "#"), ("id", "#"),
        ] {
            guard let text = json[keyword]?.string else { continue }
            try budget.spend(1 + (text.utf8.count + name.utf8.count) / 8)
            let wanted = prefix + name
            if acceptsEquivalentNames ? text == wanted : text.hasSameBytes(as: wanted) {
                return json
            }
        }
        for child in children where child.object != nil || child.array != nil {
            if let found = try anchor(name, in: child, depth: depth + 1, budget) { return found }
        }
        return nil
    }
}

/// A reference or fragment, and the index of the resource to which it is relative.
struct JSONSchemaLocation: Hashable, Sendable {
    let resource: Int
    let text: UTF8Key
}
