import KafkaText

/// A JSON document that references can resolve to.
struct JSONSchemaDocument: Sendable {
    let json: JSONValue
    /// The names by which other documents refer to it.
    let names: UTF8Set
    /// Whether a reference without an exact match may use a Unicode-equivalent name. Earlier
    /// releases compared names that way, and the schemas that they stored must still load.
    let acceptsEquivalentNames: Bool

    /// Returns a schema's `$id`, or its `id` in draft 4, without a trailing `#`.
    static func identifier(of json: JSONValue) -> String? {
        (json["$id"] ?? json["id"])?.string.map { trimmed($0) }
    }

    /// Returns a schema URI without a trailing `#`.
    static func trimmed(_ reference: String) -> String {
        reference.hasSuffix("#") ? String(reference.dropLast()) : reference
    }

    /// Returns the subschema at a JSON pointer or anchor.
    func part(at fragment: String, budget: SchemaBudget) throws(DataError) -> JSONValue? {
        if fragment.isEmpty { return json }
        try budget.spend(1 + fragment.utf8.count / 8)
        guard fragment.hasBytePrefix("/") else {
            let exact = try Self.anchor(in: json, depth: 0, budget) {
                $0.hasSameBytes(as: fragment)
            }
            guard exact == nil, acceptsEquivalentNames else { return exact }
            return try Self.anchor(in: json, depth: 0, budget) { $0 == fragment }
        }
        var current = json
        let tokens = fragment.utf8.split(
            separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        for token in tokens.dropFirst() {
            let name = Self.unescaped(Substring(token))
            switch current {
            case .object(let object):
                guard let next = try member(name, of: object, budget) else { return nil }
                current = next
            case .array(let elements):
                guard let index = Int(name), elements.indices.contains(index) else { return nil }
                current = elements[index]
            default: return nil
            }
        }
        return current
    }

    private func member(
        _ name: String, of object: JSONObject, _ budget: SchemaBudget
    ) throws(DataError) -> JSONValue? {
        if let exact = object[name] { return exact }
        guard acceptsEquivalentNames else { return nil }
        try budget.spend(object.members.count * (1 + name.utf8.count / 8))
        return object.members.first { $0.name == name }?.value
    }

    private static func anchor(
        in json: JSONValue, depth: Int, _ budget: SchemaBudget, _ isWanted: (String) -> Bool
    ) throws(DataError) -> JSONValue? {
        guard depth < SchemaLimits.depth else { return nil }
        var children = json.array ?? []
        if let object = json.object {
            var names = ["$anchor", "$dynamicAnchor"].compactMap { object[$0]?.string }
            if let identifier = identifier(of: json) {
                try budget.spend(on: identifier)
                if identifier.hasPrefix("#") { names.append(String(identifier.dropFirst())) }
            }
            for name in names {
                try budget.spend(1 + name.utf8.count / 8)
                if isWanted(name) { return json }
            }
            children = object.members.map(\.value)
        }
        try budget.spend(1 + children.count / 16)
        for child in children where child.object != nil || child.array != nil {
            if let found = try anchor(in: child, depth: depth + 1, budget, isWanted) {
                return found
            }
        }
        return nil
    }

    /// Decodes URL percent escapes and JSON pointer tilde escapes.
    private static func unescaped(_ token: Substring) -> String {
        PercentEncoding.decodeLeniently(token.replacing("~1", with: "/").replacing("~0", with: "~"))
    }
}

/// The target of a reference.
struct JSONSchemaLocation: Hashable, Sendable {
    let document: Int
    /// The part after the `#`.
    let fragment: String

    static func == (a: JSONSchemaLocation, b: JSONSchemaLocation) -> Bool {
        a.document == b.document && a.fragment.hasSameBytes(as: b.fragment)
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(document)
        hasher.combine(UTF8Key(fragment))
    }
}

extension [JSONSchemaDocument] {
    /// Resolves a `$ref` in the document with this index. Returns nil if it has no target.
    func location(of reference: String, in document: Int, budget: SchemaBudget) throws(DataError)
        -> JSONSchemaLocation?
    {
        try budget.spend(1 + reference.utf8.count / 8)
        let parts = reference.split(
            separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
        let fragment = parts.count > 1 ? String(parts[1]) : ""
        guard let name = parts.first, !name.isEmpty else {
            return JSONSchemaLocation(document: document, fragment: fragment)
        }
        let base = JSONSchemaDocument.identifier(of: self[document].json) ?? ""
        try budget.spend(base.utf8.count / 8)
        let candidates = [String(name), self[document].resolved(String(name))]
        for candidate in candidates {
            try budget.spend(count * (16 + candidate.utf8.count) / 128)
            if let index = firstIndex(where: { $0.names.contains(candidate) }) {
                return JSONSchemaLocation(document: index, fragment: fragment)
            }
        }
        guard self[document].acceptsEquivalentNames else { return nil }
        for candidate in candidates {
            try budget.spend(count * (1 + candidate.utf8.count / 8))
            if let index = firstIndex(where: { $0.names.contains { $0 == candidate } }) {
                return JSONSchemaLocation(document: index, fragment: fragment)
            }
        }
        return nil
    }
}

extension JSONSchemaDocument {
    /// Resolves a relative URL against the document's own.
    fileprivate func resolved(_ reference: String) -> String {
        guard let base = Self.identifier(of: json), !reference.contains("://") else {
            return reference
        }
        guard let scheme = base.firstRange(of: "://") else { return reference }
        let path = base[scheme.upperBound...]
        if reference.hasPrefix("/") {
            return base[..<scheme.upperBound] + path.prefix { $0 != "/" } + reference
        }
        guard let slash = path.lastIndex(of: "/") else { return "\(base)/\(reference)" }
        return base[...slash] + reference
    }
}
