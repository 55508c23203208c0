import KafkaText
import KafkaWire

/// Reads the members of the JSON objects that brokers exchange. Unknown members are ignored.
package struct JSONFields {
    /// The maximum length of an object in bytes, which is that of a config value.
    package static let maxBytes = Int(Int16.max)

    private let object: JSONValue

    /// Returns `nil` unless the string is an object of at most `maxBytes`.
    package init?(_ json: String) {
        guard json.utf8.count <= Self.maxBytes, let value = try? JSONValue(parsing: json) else {
            return nil
        }
        self.init(value: value)
    }

    /// Returns `nil` unless the value is an object.
    package init?(value: JSONValue?) {
        guard let value, value.object != nil else { return nil }
        object = value
    }

    /// Returns a member of any type.
    package subscript(name: String) -> JSONValue? { object[name] }

    /// Returns a string member.
    package func text(_ name: String) -> String? { object[name]?.string }

    /// Returns the strings of an array.
    package func texts(_ name: String) -> [String] {
        (object[name]?.array ?? []).compactMap(\.string)
    }

    /// Returns whether a member is `true`.
    package func flag(_ name: String) -> Bool { object[name]?.boolean == true }

    /// Returns an ID in Kafka's notation.
    package func id(_ name: String) -> KafkaUUID? { text(name).flatMap { KafkaUUID($0) } }

    /// Returns the case that a string member names.
    package func choice<Value: RawRepresentable<String>>(_ name: String) -> Value? {
        text(name).flatMap(Value.init)
    }

    /// Returns a number that is not negative.
    package func number<Value: BinaryInteger>(_ name: String) -> Value? {
        Self.number(object[name])
    }

    /// The largest `amount`, 1 PiB. Sums of thousands of them cannot overflow.
    package static let maxAmount: Int64 = 1 << 50

    /// Returns a size, rate or count, reduced to `maxAmount`.
    package func amount(_ name: String) -> Int64? {
        number(name).map { min($0, Self.maxAmount) }
    }

    /// Returns the objects of an array.
    package func objects(_ name: String) -> [JSONFields] {
        (object[name]?.array ?? []).compactMap { JSONFields(value: $0) }
    }

    /// Returns the numbers of an array that are not negative.
    package func numbers<Value: BinaryInteger>(_ name: String) -> [Value] {
        (object[name]?.array ?? []).compactMap { Self.number($0) }
    }

    /// Returns the elements of an array that are arrays of `width` integers.
    package func rows(_ name: String, width: Int) -> [[Int64]] {
        (object[name]?.array ?? []).map { ($0.array ?? []).compactMap(\.int64) }
            .filter { $0.count == width }
    }

    private static func number<Value: BinaryInteger>(_ value: JSONValue?) -> Value? {
        value?.int64.flatMap { $0 < 0 ? nil : Value(exactly: $0) }
    }
}

extension JSONValue {
    /// Returns an array of integers; `nil` if there are none, so that the member is omitted.
    package static func integers(_ values: [some BinaryInteger]) -> JSONValue? {
        values.isEmpty ? nil : .array(values.map { .integer($0) })
    }

    /// Returns an array of arrays of integers; `nil` if there are none.
    package static func rows(_ rows: [[Int64]]) -> JSONValue? {
        rows.isEmpty ? nil : .array(rows.map { .array($0.map { .integer($0) }) })
    }
}
