import KafkaText

/// Reads the members of a JSON object, with errors that name the object and the member. A member
/// whose value is null counts as absent.
struct Members {
    private let object: JSONObject
    private let subject: String

    /// - Parameter subject: the object's name in errors, such as `a snapshot`.
    init(_ json: JSONValue, of subject: String) throws(DataError) {
        guard let object = json.object else {
            throw DataError("\(subject) must be a JSON object, not \(json.kind)")
        }
        self.object = object
        self.subject = subject
    }

    /// Returns a member, or nil if it is absent.
    func optional<Value: MemberValue>(_ name: String) throws(DataError) -> Value? {
        guard let json = object[name] else { return nil }
        if case .null = json { return nil }
        do { return try Value(json: json) } catch {
            throw DataError("in \"\(name)\" of \(subject): \(error)")
        }
    }

    /// Returns a member that must be present.
    func required<Value: MemberValue>(_ name: String) throws(DataError) -> Value {
        guard let value: Value = try optional(name) else {
            throw DataError("\(subject) lacks the member \"\(name)\"")
        }
        return value
    }

    /// Returns all members except the named ones.
    func others(than names: [String]) -> JSONObject {
        JSONObject(object.members.filter { !names.contains($0.name) }.map { ($0.name, $0.value) })
    }
}

/// A value with a form in Iceberg's JSON.
protocol MemberValue {
    init(json: JSONValue) throws(DataError)
    var json: JSONValue { get }
}

private func expect<Value>(_ value: Value?, _ kind: String, _ json: JSONValue) throws(DataError)
    -> Value
{
    guard let value else {
        let found = json.double == nil ? json.kind : String(json.description.prefix(40))
        throw DataError("expected \(kind), got \(found)")
    }
    return value
}

/// IDs and counts, which have 32 bits in Iceberg.
extension Int: MemberValue {
    init(json: JSONValue) throws(DataError) {
        self.init(try expect(json.int64.flatMap { Int32(exactly: $0) }, "a 32-bit integer", json))
    }
    var json: JSONValue { .integer(self) }
}

extension Int64: MemberValue {
    init(json: JSONValue) throws(DataError) {
        self = try expect(json.int64, "a 64-bit integer", json)
    }
    var json: JSONValue { .integer(self) }
}

extension Bool: MemberValue {
    init(json: JSONValue) throws(DataError) { self = try expect(json.boolean, "a boolean", json) }
    var json: JSONValue { .boolean(self) }
}

extension String: MemberValue {
    init(json: JSONValue) throws(DataError) { self = try expect(json.string, "a string", json) }
    var json: JSONValue { .string(self) }
}

extension Array: MemberValue where Element: MemberValue {
    init(json: JSONValue) throws(DataError) {
        self = try expect(json.array, "an array", json).map(Element.init(json:))
    }
    var json: JSONValue { .array(map(\.json)) }
}

extension Dictionary: MemberValue where Key == String, Value: MemberValue {
    init(json: JSONValue) throws(DataError) {
        self = [:]
        for member in try expect(json.object, "an object", json).members {
            self[member.name] = try Value(json: member.value)
        }
    }
    var json: JSONValue {
        .object(JSONObject(sorted { UTF8Key($0.key) < UTF8Key($1.key) }.map { ($0, $1.json) }))
    }
}

extension JSONValue: MemberValue {
    init(json: JSONValue) { self = json }
    var json: JSONValue { self }

    /// Returns this object with more members at its end.
    func adding(_ others: JSONObject) -> JSONValue {
        guard !others.isEmpty, var object else { return self }
        for member in others.members where object[member.name] == nil {
            object[member.name] = member.value
        }
        return .object(object)
    }
}

extension JSONReader {
    /// Reads a whole document of at most `limit` bytes with `read`.
    static func document<Value>(
        _ bytes: [UInt8], limit: Int, _ read: (inout JSONReader) throws(DataError) -> Value
    ) throws(DataError) -> Value {
        guard bytes.count <= limit else {
            throw DataError("the document has \(bytes.count) bytes; the limit is \(limit)")
        }
        var reader = JSONReader(bytes.span)
        let value = try read(&reader)
        try reader.end()
        return value
    }

    /// Reads an object without building a tree for its largest member, which `read` consumes unless
    /// it is null. Returns the other members.
    mutating func object(
        streaming large: String, _ read: (inout JSONReader) throws(DataError) -> Void
    ) throws(DataError) -> JSONValue {
        var others = JSONObject()
        var isFirst = true
        try open(.brace)
        while try next(until: .closingBrace, isFirst: &isFirst) {
            let name = try name()
            if name != large {
                others[name] = try anyValue()
            } else if !null() {
                try read(&self)
            }
        }
        return .object(others)
    }
}

extension [UInt8] {
    /// Appends an object that has members, and one more member whose value `write` appends.
    mutating func append(_ object: JSONValue, streaming name: String, _ write: (inout Self) -> Void)
    {
        append(object)
        self[count - 1] = .comma
        append(quoted: name)
        append(.colon)
        write(&self)
        append(.closingBrace)
    }
}
