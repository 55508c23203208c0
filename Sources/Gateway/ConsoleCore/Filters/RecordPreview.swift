import KafkaText

/// Selects the part of a JSON key or value that a list of records shows: the payload of Connect's
/// envelope, and of that the fields that the user has chosen. It builds no tree.
package struct RecordPreview: Sendable {
    private let fields: [(name: String, path: [FilterTerm.Step])]

    /// The preview without a choice of fields.
    package static let payload = RecordPreview()

    private init() { fields = [] }

    /// Parses paths as filters write them, separated by whitespace or commas. The leading dot is
    /// optional.
    ///
    /// - Throws: `FilterError` for an invalid path, or beyond the limits of a filter.
    package init(fields text: String) throws(FilterError) {
        guard text.utf8.count <= RecordFilter.maxBytes else {
            throw FilterError(
                "the list of fields exceeds \(RecordFilter.maxBytes) bytes", remedy: "Shorten it.")
        }
        var parser = FilterParser(text)
        fields = try parser.fields()
    }

    /// Returns the JSON to show, or nil to show `json` itself. Missing fields are omitted.
    package func of(_ json: [UInt8]) -> [UInt8]? {
        let payload = Self.payload(of: json)
        guard !fields.isEmpty, let whole = Self.children(of: json) else { return payload }
        let inner = payload.flatMap(Self.children)
        let members = fields.compactMap { name, path -> [UInt8]? in
            let found =
                inner.flatMap { Self.value(at: path[...], in: $0) }
                ?? Self.value(at: path[...], in: whole)
            return found.map { JSONValue.string(name).bytes + ":".utf8 + $0 }
        }
        return Self.list(members, "{", "}")
    }

    /// A member of an object, or without a name, an element of an array.
    private typealias Child = (name: String?, json: [UInt8])

    private static func payload(of json: [UInt8]) -> [UInt8]? {
        guard let members = children(of: json), members.count == 2,
            let schema = members.first(where: { $0.name == "schema" }),
            schema.json.first == .brace || schema.json.elementsEqual("null".utf8)
        else { return nil }
        return members.first { $0.name == "payload" }?.json
    }

    private static func value(
        at path: ArraySlice<FilterTerm.Step>, in children: [Child]
    ) -> [UInt8]? {
        func descend(_ json: [UInt8], _ rest: ArraySlice<FilterTerm.Step>) -> [UInt8]? {
            rest.isEmpty ? json : Self.children(of: json).flatMap { value(at: rest, in: $0) }
        }
        let isArray = children.first?.name == nil
        switch path.first {
        case .index(let index)? where isArray:
            let position = index < 0 ? children.count + index : index
            guard children.indices.contains(position) else { return nil }
            return descend(children[position].json, path.dropFirst())
        case .member? where isArray:
            let found = children.compactMap { descend($0.json, path) }
            return found.isEmpty ? nil : list(found, "[", "]")
        case .member(let name)?:
            let member = children.last { $0.name?.hasSameBytes(as: name) == true }
            return member.flatMap { descend($0.json, path.dropFirst()) }
        default: return nil
        }
    }

    /// The maximum number of members or elements that a preview looks into.
    private static let maxChildren = 10_000

    /// Returns nil unless `json` is a valid object or array within the limit.
    private static func children(of json: [UInt8]) -> [Child]? {
        var reader = JSONReader(json.span)
        let opening = reader.peek()
        guard opening == .brace || opening == .bracket else { return nil }
        let closing: UInt8 = opening == .brace ? .closingBrace : .closingBracket
        var children: [Child] = []
        var isFirst = true
        do {
            try reader.open(opening)
            while try reader.next(until: closing, isFirst: &isFirst) {
                guard children.count < maxChildren else { return nil }
                let name = opening == .brace ? try reader.name() : nil
                _ = reader.peek()
                let start = reader.position
                try reader.skip()
                children.append((name, Array(json[start..<reader.position])))
            }
            try reader.end()
        } catch { return nil }
        return children
    }

    private static func list(_ parts: [[UInt8]], _ opening: String, _ closing: String) -> [UInt8] {
        Array(opening.utf8) + Array(parts.joined(separator: ",".utf8)) + Array(closing.utf8)
    }
}
