extension JSONValue {
    /// Returns a number as Java writes it. JSON has no infinity or NaN, so these become strings, as
    /// in Jackson.
    package static func double(_ value: Double) -> JSONValue {
        value.isFinite ? .number(javaText(value)) : .string(javaText(value))
    }

    /// Returns a JSON string, or JSON `null` if `text` is nil.
    package static func stringOrNull(_ text: String?) -> JSONValue {
        text.map { .string($0) } ?? .null
    }

    /// Returns an array of strings.
    package static func strings(_ strings: some Sequence<String>) -> JSONValue {
        .array(strings.map { .string($0) })
    }
}

// `JSONValue` is not expressible by an integer literal: byte arrays have an `append` for JSON
// values, and `bytes.append(0)` must still append a byte.
extension JSONValue: ExpressibleByStringInterpolation, ExpressibleByBooleanLiteral,
    ExpressibleByArrayLiteral, ExpressibleByDictionaryLiteral
{
    public init(stringLiteral text: String) { self = .string(text) }
    public init(booleanLiteral value: Bool) { self = .boolean(value) }
    public init(arrayLiteral elements: JSONValue...) { self = .array(elements) }
    public init(dictionaryLiteral members: (String, JSONValue)...) {
        self = .object(JSONObject(members))
    }
}

extension JSONObject: ExpressibleByDictionaryLiteral {
    public init(dictionaryLiteral members: (String, JSONValue)...) { self.init(members) }
}
