import KafkaText
import KafkaWire

/// A member of a manifest, which may be absent. Errors name its path.
struct ManifestField {
    private let value: JSONValue?
    private let path: String

    init(_ value: JSONValue?, path: String = "") {
        self.value = value
        self.path = path
    }

    /// The member with this name.
    subscript(_ name: String) -> ManifestField {
        ManifestField(value?[name], path: path.isEmpty ? name : "\(path).\(name)")
    }

    /// Whether the member is missing or null.
    var isAbsent: Bool { value ?? .null == .null }

    /// Returns the value as a string.
    func string() throws(DataError) -> String { try require(value?.string, "a string") }

    /// Returns the value as a boolean.
    func boolean() throws(DataError) -> Bool { try require(value?.boolean, "a boolean") }

    /// Returns the value as an id in Kafka's Base64 form.
    func uuid() throws(DataError) -> KafkaUUID {
        try require(value?.string.flatMap { KafkaUUID($0) }, "an id of 22 characters")
    }

    /// Returns the names of an object's members.
    func names() throws(DataError) -> [String] {
        try require(value?.object, "an object").members.map(\.name)
    }

    /// Returns the value as an integer within `range`.
    func integer<Number: FixedWidthInteger>(
        in range: ClosedRange<Number>
    ) throws(DataError) -> Number {
        if let number = value?.int64.flatMap({ Number(exactly: $0) }), range.contains(number) {
            return number
        }
        throw mismatch("an integer from \(range.lowerBound) to \(range.upperBound)")
    }

    /// Returns the value as a size or position, which is a non-negative Java `int`.
    func size() throws(DataError) -> Int { try integer(in: 0...Int(Int32.max)) }

    private func require<Value>(_ found: Value?, _ expected: String) throws(DataError) -> Value {
        guard let found else { throw mismatch(expected) }
        return found
    }

    private func mismatch(_ expected: String) -> DataError {
        guard let value else { return DataError("\(path) is missing") }
        return DataError("\(path) is \(value.description.prefix(40)); expected \(expected)")
    }
}
