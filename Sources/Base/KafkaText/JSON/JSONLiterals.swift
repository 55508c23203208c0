extension JSONValue {
    /// Returns a number as Java writes it. JSON has no infinity or NaN, so these become strings, as
    /// in Jackson.
    package static func double(_ value: Double) -> JSONValue {
        value.isFinite ? .number(javaText(value)) : .string(javaText(value))
    }

    /// Returns a string, or `null` for nil.
    package static func stringOrNull(_ text: String?) -> JSONValue {
        text.map { .string($0) } ?? .null
    }

    /// Returns an array of strings.
    package static func strings(_ strings: some Sequence<String>) -> JSONValue {
        .array(strings.map { .string($0) })
    }
}

// Integers have no literal, because `bytes.append(0)` must keep meaning a byte.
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
