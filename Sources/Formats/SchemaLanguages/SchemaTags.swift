import KafkaText

/// The tags of one record or field, which select it for the rules of a data contract. They are part
/// of the schema's text: `confluent:tags` in Avro and JSON Schema, and the `tags` of
/// `confluent.message_meta` and `confluent.field_meta` in Protobuf.
package struct SchemaTags: Sendable, Equatable {
    /// Raw values are the registry's names.
    package enum Kind: String, Sendable {
        case record = "sr_record"
        case field = "sr_field"
    }

    package let kind: Kind
    /// `shop.Order.id` in Avro, `Order.id` in Protobuf, or `object.id` in JSON Schema.
    package let path: String
    package let tags: [String]

    package init(_ kind: Kind, path: String, tags: [String]) {
        self.kind = kind
        self.path = path
        self.tags = tags
    }
}

extension ParsedSchema {
    /// Returns the records and fields that have tags, excluding those of referenced schemas.
    ///
    /// - Throws: `DataError` for an exceeded limit.
    package func tags() throws(DataError) -> [SchemaTags] {
        var editor = TagEditor(adding: [], removing: [])
        _ = try editor.edit(self)
        return editor.found
    }

    /// Returns the schema's text after tags have been added and then others removed.
    ///
    /// - Throws: `DataError` if a path does not exist, or for an exceeded limit.
    package func text(adding: [SchemaTags], removing: [SchemaTags]) throws(DataError) -> String {
        var editor = TagEditor(adding: adding, removing: removing)
        let text = try editor.edit(self)
        if let entity = (adding + removing).first(where: { !editor.hasVisited($0) }) {
            throw DataError(
                "the schema has no \(entity.kind) at the path '\(entity.path.abbreviated)', so its "
                    + "tags cannot be changed")
        }
        return text
    }
}

/// Visits each record and field of a schema, collecting and changing their tags.
private struct TagEditor {
    private static let keyword = "confluent:tags"

    private(set) var found: [SchemaTags] = []
    private var added: UTF8Dictionary<[String]> = [:]
    private var removed: UTF8Dictionary<[String]> = [:]
    private var visited = UTF8Set()
    private let budget = SchemaBudget()

    init(adding: [SchemaTags], removing: [SchemaTags]) {
        for entity in adding {
            added[Self.key(entity.kind, entity.path), default: []] += entity.tags
        }
        for entity in removing {
            removed[Self.key(entity.kind, entity.path), default: []] += entity.tags
        }
    }

    private static func key(_ kind: SchemaTags.Kind, _ path: String) -> String {
        "\(kind.rawValue) \(path.dropFirst(path.hasPrefix(".") ? 1 : 0))"
    }

    func hasVisited(_ entity: SchemaTags) -> Bool {
        visited.contains(Self.key(entity.kind, entity.path))
    }

    /// Returns the edited schema's text.
    mutating func edit(_ schema: ParsedSchema) throws(DataError) -> String {
        switch schema {
        case .avro(let schema):
            budget.addInput(bytes: schema.size)
            let json = try JSONValue(parsing: schema.canonicalText)
            return try edit(avro: json, in: "").description
        case .json(let schema):
            budget.addInput(bytes: schema.size)
            return try edit(json: schema.json, at: "", isProperty: false).description
        case .protobuf(let schema):
            budget.addInput(bytes: schema.size)
            var file = schema.file
            for index in file.messages.indices { try edit(&file.messages[index], at: "") }
            let meta = "confluent/meta.proto"
            if !added.isEmpty, !file.allImports.contains(meta) { file.imports.append(meta) }
            return file.canonicalText
        }
    }

    /// Visits one record or field. Returns its new tags, or nil if they do not change.
    ///
    /// - Parameter paths: its path, followed by alternatives that requests may use.
    private mutating func visit(
        _ kind: SchemaTags.Kind, _ paths: [String], _ tags: [String]
    ) throws(DataError) -> [String]? {
        try budget.allocate(paths[0].utf8.count)
        if !tags.isEmpty { found.append(SchemaTags(kind, path: paths[0], tags: tags)) }
        let keys = paths.map { Self.key(kind, $0) }
            .filter { (added[$0] ?? removed[$0]) != nil && !visited.contains($0) }
        guard !keys.isEmpty else { return nil }
        visited.formUnion(keys)
        var excluded = UTF8Set(keys.flatMap { removed[$0] ?? [] })
        return (tags + keys.flatMap { added[$0] ?? [] }).filter { excluded.insert($0).inserted }
    }

    private mutating func visit(
        _ kind: SchemaTags.Kind, _ paths: [String], in object: inout JSONObject
    ) throws(DataError) {
        let tags = object[Self.keyword]?.array?.compactMap(\.string) ?? []
        guard let tags = try visit(kind, paths, tags) else { return }
        object[Self.keyword] = tags.isEmpty ? nil : .strings(tags)
    }

    // MARK: Avro

    private mutating func edit(avro json: JSONValue, in outer: String) throws(DataError)
        -> JSONValue
    {
        try budget.enter()
        defer { budget.leave() }
        if var branches = json.array {
            for index in branches.indices {
                branches[index] = try edit(avro: branches[index], in: outer)
            }
            return .array(branches)
        }
        guard var object = json.object else { return json }
        for key in ["items", "values"] {
            if let type = object[key] { object[key] = try edit(avro: type, in: outer) }
        }
        guard var fields = object["fields"]?.array else { return .object(object) }
        let name = AvroName(object["name"]?.string ?? "", in: object["namespace"]?.string ?? outer)
        try visit(.record, [name.full, name.name], in: &object)
        for index in fields.indices {
            guard var field = fields[index].object, let type = field["type"] else { continue }
            let suffix = ".\(field["name"]?.string ?? "")"
            try visit(.field, [name.full + suffix, name.name + suffix], in: &field)
            field["type"] = try edit(avro: type, in: name.namespace)
            fields[index] = .object(field)
        }
        object["fields"] = .array(fields)
        return .object(object)
    }

    // MARK: JSON Schema

    /// - Parameter path: empty, or with a trailing dot.
    private mutating func edit(
        json: JSONValue, at path: String, isProperty: Bool
    ) throws(DataError) -> JSONValue {
        try budget.enter()
        defer { budget.leave() }
        try budget.spend(on: path)
        guard var object = json.object else { return json }
        if isProperty {
            try visit(.field, [String(path.dropLast())], in: &object)
        } else if object["properties"] != nil || object["type"] == "object" {
            try visit(.record, [path + "object"], in: &object)
        }
        for keyword in ["properties", "definitions", "$defs"] {
            guard var members = object[keyword]?.object else { continue }
            let isProperty = keyword == "properties"
            let prefix = path + "object." + (isProperty ? "" : "\(keyword).")
            for member in members.members {
                members[member.name] = try edit(
                    json: member.value, at: "\(prefix)\(member.name).", isProperty: isProperty)
            }
            object[keyword] = .object(members)
        }
        for keyword in ["allOf", "anyOf", "oneOf"] {
            guard var parts = object[keyword]?.array else { continue }
            for index in parts.indices {
                let path = "\(path)\(keyword.lowercased()).\(index)."
                parts[index] = try edit(json: parts[index], at: path, isProperty: false)
            }
            object[keyword] = .array(parts)
        }
        for (keyword, name) in [("items", "array"), ("not", "not")] {
            guard let inner = object[keyword] else { continue }
            object[keyword] = try edit(json: inner, at: "\(path)\(name).", isProperty: false)
        }
        return .object(object)
    }

    // MARK: Protobuf

    private mutating func edit(_ message: inout ProtobufMessage, at prefix: String)
        throws(DataError)
    {
        let path = prefix + message.name
        try visit(.record, [path], in: &message.options)
        for index in message.fields.indices {
            let name = message.fields[index].name
            try visit(.field, ["\(path).\(name)"], in: &message.fields[index].options)
        }
        for (outer, oneof) in message.oneofs.enumerated() {
            for (index, field) in oneof.fields.enumerated() {
                try visit(
                    .field, ["\(path).\(field.name)", "\(path).\(oneof.name).\(field.name)"],
                    in: &message.oneofs[outer].fields[index].options)
            }
        }
        for index in message.messages.indices { try edit(&message.messages[index], at: path + ".") }
    }

    private mutating func visit(
        _ kind: SchemaTags.Kind, _ paths: [String], in options: inout [ProtobufOption]
    ) throws(DataError) {
        let name = kind == .record ? "(confluent.message_meta)" : "(confluent.field_meta)"
        // The option may be given as a whole, or part by part as in `(name).tags = "PII"`.
        let isMeta = { (option: ProtobufOption) in option.name.hasPrefix(name) }
        var parts = options.filter(isMeta).flatMap { option -> [ProtobufOption.Field] in
            if case .message(let fields) = option.value, option.name == name { return fields }
            return [.init(String(option.name.dropFirst(name.count + 1)), option.value)]
        }
        let tags = parts.filter { $0.name == "tags" }.flatMap(\.value.strings)
        guard let tags = try visit(kind, paths, tags) else { return }
        parts.removeAll { $0.name == "tags" }
        if !tags.isEmpty { parts.append(.init("tags", .list(tags.map { .string($0) }))) }
        options.removeAll(where: isMeta)
        if !parts.isEmpty { options.append(ProtobufOption(name, .message(parts))) }
    }
}

extension ProtobufOption.Value {
    fileprivate var strings: [String] {
        switch self {
        case .string(let text): [text]
        case .list(let elements): elements.flatMap(\.strings)
        default: []
        }
    }
}
