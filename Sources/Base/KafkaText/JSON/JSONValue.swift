/// A JSON value that preserves member order and the original text of numbers. Strings and member
/// names are compared by their UTF-8 bytes.
public indirect enum JSONValue: Sendable {
    case null
    case boolean(Bool)
    /// A number as its JSON text, such as `1.50` or `2e3`.
    case number(String)
    case string(String)
    case array([JSONValue])
    case object(JSONObject)

    /// Returns an integer as a JSON number.
    package static func integer(_ value: some BinaryInteger) -> JSONValue { .number("\(value)") }

    /// Returns an object from members with unique names, omitting those with a nil value.
    package static func members(_ members: KeyValuePairs<String, JSONValue?>) -> JSONValue {
        .object(JSONObject(members.compactMap { name, value in value.map { (name, $0) } }))
    }

    package var string: String? { if case .string(let text) = self { text } else { nil } }
    package var object: JSONObject? { if case .object(let object) = self { object } else { nil } }
    package var array: [JSONValue]? {
        if case .array(let elements) = self { elements } else { nil }
    }
    package var boolean: Bool? { if case .boolean(let value) = self { value } else { nil } }
    /// The value if it is an integer literal that fits in `Int`. It is nil for `1.0` and `1e3`.
    package var integer: Int? { if case .number(let text) = self { Int(text) } else { nil } }
    /// The value if it is an integer literal that fits in `Int64`.
    package var int64: Int64? { if case .number(let text) = self { Int64(text) } else { nil } }
    /// The value as the nearest `Double`, or nil if it is not a number.
    package var double: Double? { if case .number(let text) = self { Double(text) } else { nil } }

    /// The member with this name, or nil if it is missing or the value is not an object.
    package subscript(_ name: String) -> JSONValue? { object?[name] }

    /// The value's type for error messages, such as `a string` or `an object`.
    package var kind: String {
        switch self {
        case .null: "null"
        case .boolean: "a boolean"
        case .number: "a number"
        case .string: "a string"
        case .array: "an array"
        case .object: "an object"
        }
    }

    /// The value with the members of all objects sorted by name.
    package var sorted: JSONValue {
        switch self {
        case .array(let elements): .array(elements.map(\.sorted))
        case .object(let object):
            .object(
                JSONObject(
                    object.members.map { ($0.name, $0.value.sorted) }
                        .sorted { UTF8Key($0.0) < UTF8Key($1.0) }))
        default: self
        }
    }
}

extension JSONValue: Hashable {
    public static func == (a: JSONValue, b: JSONValue) -> Bool {
        switch (a, b) {
        case (.null, .null): true
        case (.boolean(let a), .boolean(let b)): a == b
        case (.number(let a), .number(let b)), (.string(let a), .string(let b)):
            a.hasSameBytes(as: b)
        case (.array(let a), .array(let b)): a == b
        case (.object(let a), .object(let b)): a == b
        default: false
        }
    }

    public func hash(into hasher: inout Hasher) {
        switch self {
        case .null: hasher.combine(0 as UInt8)
        case .boolean(let value): hasher.combine(value ? 1 : 2 as UInt8)
        case .number(let text):
            hasher.combine(3 as UInt8)
            hasher.combine(UTF8Key(text))
        case .string(let text):
            hasher.combine(4 as UInt8)
            hasher.combine(UTF8Key(text))
        case .array(let elements):
            hasher.combine(5 as UInt8)
            hasher.combine(elements)
        case .object(let object):
            hasher.combine(6 as UInt8)
            hasher.combine(object)
        }
    }
}

/// An ordered JSON object with unique member names.
public struct JSONObject: Sendable {
    /// A member of a JSON object.
    package struct Member: Sendable, Hashable {
        package let name: String
        package var value: JSONValue

        package static func == (a: Member, b: Member) -> Bool {
            a.name.hasSameBytes(as: b.name) && a.value == b.value
        }

        package func hash(into hasher: inout Hasher) {
            hasher.combine(UTF8Key(name))
            hasher.combine(value)
        }
    }

    package private(set) var members: [Member] = []
    /// Member indexes by name. Empty for small objects, where a linear search is faster.
    private var indexes: UTF8Dictionary<Int> = [:]

    package init() {}

    /// Creates an object. A duplicate name keeps its first position and its last value.
    package init(_ members: some Sequence<(String, JSONValue)>) {
        for (name, value) in members { self[name] = value }
    }

    package var isEmpty: Bool { members.isEmpty }

    private func index(of name: String) -> Int? {
        guard members.count <= 8 else { return indexes[name] }
        let length = name.utf8.count
        var index = 0
        while index < members.count {
            let other = members[index].name
            if other.utf8.count == length, other.hasSameBytes(as: name) { return index }
            index += 1
        }
        return nil
    }

    /// The value of a member. Setting nil removes it; a new one goes to the end.
    package subscript(_ name: String) -> JSONValue? {
        get { index(of: name).map { members[$0].value } }
        set {
            guard let newValue else { return remove(name) }
            if let index = index(of: name) {
                members[index].value = newValue
                return
            }
            members.append(Member(name: name, value: newValue))
            if !indexes.isEmpty {
                indexes[name] = members.count - 1
            } else if members.count > 8 {
                index()
            }
        }
    }

    private mutating func remove(_ name: String) {
        guard let index = index(of: name) else { return }
        members.remove(at: index)
        indexes = [:]
        if members.count > 8 { self.index() }
    }

    private mutating func index() {
        for (index, member) in members.enumerated() { indexes[member.name] = index }
    }
}

/// Equality ignores the order of members.
extension JSONObject: Hashable {
    public static func == (a: JSONObject, b: JSONObject) -> Bool {
        // Look up the members in one direction only: checking both directions would double the work
        // at every level of nesting.
        a.members.count == b.members.count && a.members.allSatisfy { b[$0.name] == $0.value }
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(members.reduce(0) { $0 ^ $1.hashValue })
    }
}

extension JSONValue {
    /// Parses a document with exactly one value.
    ///
    /// - Throws: `DataError` with the position of the syntax error.
    package init(parsing bytes: [UInt8]) throws(DataError) {
        var reader = JSONReader(bytes.span)
        self = try reader.anyValue()
        try reader.end()
    }

    /// Parses a string with exactly one value.
    package init(parsing text: String) throws(DataError) {
        try self.init(parsing: Array(text.utf8))
    }

    /// Parses a handwritten document.
    ///
    /// - Throws: `DataError` with the line of the syntax error and the text that follows it.
    package init(parsingDocument text: String) throws(DataError) {
        let bytes = Array(text.utf8)
        var reader = JSONReader(bytes.span)
        do {
            self = try reader.anyValue()
            try reader.end()
        } catch {
            // Compute the error's line number by counting the lines before it. The appended "x"
            // adds the error's own line if the error is at the start of that line.
            let line = (String(decoding: bytes.prefix(reader.position), as: UTF8.self) + "x")
                .textLines.count
            let rest = String(decoding: bytes.dropFirst(reader.position).prefix(80), as: UTF8.self)
            let near = rest.textLines.first?.prefix(20) ?? ""
            throw DataError("\(error) in line \(line), near '\(near)'")
        }
    }
}

extension JSONReader {
    /// Reads a value of any type.
    package mutating func anyValue() throws(DataError) -> JSONValue {
        switch peek() {
        case .brace:
            var object = JSONObject()
            try open(.brace)
            var isFirst = true
            while try next(until: .closingBrace, isFirst: &isFirst) {
                let name = try name()
                object[name] = try anyValue()
            }
            return .object(object)
        case .bracket:
            var elements: [JSONValue] = []
            try open(.bracket)
            var isFirst = true
            while try next(until: .closingBracket, isFirst: &isFirst) {
                elements.append(try anyValue())
            }
            return .array(elements)
        case .quote: return .string(try string())
        case UInt8(ascii: "t"), UInt8(ascii: "f"): return .boolean(try boolean())
        case UInt8(ascii: "n") where null(): return .null
        default: return .number(text(try number()))
        }
    }
}
