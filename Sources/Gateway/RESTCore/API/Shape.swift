package import KafkaText

/// The expected type of a parameter or part of a body. It drives both request validation and the
/// OpenAPI document.
public indirect enum Shape: Sendable {
    /// A string. As in the REST Proxy, numbers and Booleans are converted to strings.
    case text
    /// One of these strings, in upper or lower case.
    case choice([String])
    /// An integer, or a string that contains one.
    case integer(ClosedRange<Int64>)
    /// `true` or `false`, as a Boolean or a string.
    case flag
    /// Any JSON value.
    case anything
    case nullable(Shape)
    case list(Shape)
    case object([Member])
    /// An object with client-chosen member names.
    case dictionary(Shape)

    /// A member of an object.
    public struct Member: Sendable {
        let name: String
        let shape: Shape
        let isRequired: Bool
        let help: String

        init(_ name: String, _ shape: Shape, isRequired: Bool = false, _ help: String = "") {
            self.name = name
            self.shape = shape
            self.isRequired = isRequired
            self.help = help
        }
    }

    /// A partition or node ID.
    static let id = Shape.integer(0...Int64(Int32.max))
    /// An offset or timestamp.
    static let position = Shape.integer(0...Int64.max)
}

// MARK: Checking

extension Shape {
    /// Validates a value in a body.
    ///
    /// - Parameter path: its path, such as `configs[0].name`; empty for the whole body.
    /// - Throws: 422 if something is missing; 400 for a wrong type.
    func check(_ value: JSONValue, at path: String) throws(RESTError) {
        switch self {
        case .anything: return
        case .nullable(let shape): if value != .null { try shape.check(value, at: path) }
        case .text: if value.scalarText == nil { throw mismatch(value, path) }
        case .choice(let words):
            guard let text = value.string, words.contains(text.uppercased()) || words.contains(text)
            else { throw mismatch(value, path) }
        case .integer(let range):
            guard let number = value.integerValue, range.contains(number) else {
                throw mismatch(value, path)
            }
        case .flag: if value.booleanValue == nil { throw mismatch(value, path) }
        case .list(let shape):
            guard let elements = value.array else { throw mismatch(value, path) }
            for (index, element) in elements.enumerated() {
                try shape.check(element, at: "\(path)[\(index)]")
            }
        case .dictionary(let shape):
            guard let object = value.object else { throw mismatch(value, path) }
            for entry in object.members {
                try shape.check(entry.value, at: Self.join(path, entry.name))
            }
        case .object(let members): try check(value, members, at: path)
        }
    }

    private func check(
        _ value: JSONValue, _ members: [Member], at path: String
    ) throws(RESTError) {
        guard let object = value.object else { throw mismatch(value, path) }
        for entry in object.members {
            let name = entry.name
            guard let member = members.first(where: { $0.name == name }) else {
                let known = members.map(\.name).joined(separator: ", ")
                throw RESTError(
                    422, "Unrecognized field \(Self.join(path, name)): expected one of \(known)")
            }
            // For an optional member, null is equivalent to absent.
            if entry.value == .null, !member.isRequired { continue }
            try member.shape.check(entry.value, at: Self.join(path, name))
        }
        for member in members where member.isRequired && object[member.name] == nil {
            throw RESTError(
                422, "\(Self.join(path, member.name)) is missing: expected \(member.shape)")
        }
    }

    /// The number of Unicode scalars of a member's name that error messages quote.
    private static let maxQuotedName = 256

    /// Returns the path of a member, for error messages. A long name is truncated, because the
    /// path is copied for every value nested in the member.
    static func join(_ path: String, _ name: String) -> String {
        let name =
            name.utf8.count <= maxQuotedName
            ? name : String(Substring(name.unicodeScalars.prefix(maxQuotedName))) + "…"
        return path.isEmpty ? name : "\(path).\(name)"
    }

    private func mismatch(_ value: JSONValue, _ path: String) -> RESTError {
        let subject = path.isEmpty ? "The request body" : path
        return RESTError(400, "\(subject) must be \(self), got \(value.excerpt)")
    }
}

extension Shape: CustomStringConvertible {
    /// The expected type as a phrase for error messages, such as `an array`.
    public var description: String {
        switch self {
        case .text: "a string"
        case .choice(let words): "one of \(words.joined(separator: ", "))"
        case .integer(let range):
            range.upperBound < Int64(Int32.max)
                ? "an integer between \(range.lowerBound) and \(range.upperBound)"
                : "an integer of at least \(range.lowerBound)"
        case .flag: "true or false"
        case .anything: "a value"
        case .nullable(let shape): "\(shape) or null"
        case .list: "an array"
        case .object, .dictionary: "an object"
        }
    }
}

extension JSONValue {
    /// Parses a request body. A body that is empty or only whitespace yields null.
    package init(parsingBody bytes: [UInt8]) throws(DataError) {
        let isBlank = bytes.allSatisfy { " \t\r\n".utf8.contains($0) }
        self = isBlank ? .null : try JSONValue(parsing: bytes)
    }

    /// The value of a string, or the string form of a number or Boolean.
    var scalarText: String? {
        switch self {
        case .string(let text): text
        case .boolean(let value): value ? "true" : "false"
        // Format the parsed number as Java does, so that `1.50` and `15e-1` both become `1.5`.
        case .number(let text) where text.contains(where: ".eE".contains): double.map(javaText)
        case .number(let text): int64.map { "\($0)" } ?? text
        default: nil
        }
    }

    var integerValue: Int64? { int64 ?? string.flatMap { Int64($0) } }

    var booleanValue: Bool? {
        boolean ?? string.flatMap { Bool($0) }
    }

    /// The start of the value's JSON, for error messages.
    var excerpt: String {
        let text = String(decoding: bytes, as: UTF8.self)
        return text.count > 60 ? "\(text.prefix(60))…" : text
    }
}

// MARK: Describing

extension Shape {
    /// The equivalent OpenAPI 3.0 schema.
    var schema: JSONValue {
        switch self {
        case .text: return .object(["type": "string"])
        case .choice(let words):
            return .object(["type": "string", "enum": .strings(words)])
        case .integer(let range):
            var schema: JSONObject = [
                "type": "integer",
                "format": .string(range.upperBound > Int32.max ? "int64" : "int32"),
                "minimum": .integer(range.lowerBound),
            ]
            if range.upperBound < .max { schema["maximum"] = .integer(range.upperBound) }
            return .object(schema)
        case .flag: return .object(["type": "boolean"])
        case .anything: return .object([:])
        case .nullable(let shape):
            guard var schema = shape.schema.object else { return .object([:]) }
            schema["nullable"] = .boolean(true)
            return .object(schema)
        case .list(let shape): return .object(["type": "array", "items": shape.schema])
        case .dictionary(let shape):
            return .object(["type": "object", "additionalProperties": shape.schema])
        case .object(let members): return Self.schema(members)
        }
    }

    private static func schema(_ members: [Member]) -> JSONValue {
        var properties = JSONObject()
        for member in members {
            guard var schema = member.shape.schema.object else { continue }
            if !member.help.isEmpty { schema["description"] = .string(member.help) }
            properties[member.name] = .object(schema)
        }
        var schema: JSONObject = [
            "type": "object", "additionalProperties": .boolean(false),
            "properties": .object(properties),
        ]
        let required = members.filter(\.isRequired)
        if !required.isEmpty {
            schema["required"] = .array(required.map { .string($0.name) })
        }
        return .object(schema)
    }
}
