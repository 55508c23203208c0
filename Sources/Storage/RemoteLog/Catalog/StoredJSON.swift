import KafkaRecords
import KafkaText
import KafkaWire

/// A JSON object of the bucket, with typed access to its members.
///
/// The first member is `version`. The last is `crc32c`, the checksum of the compact JSON of the
/// object without that member.
package struct StoredJSON {
    /// The maximum size of an encoded object, in bytes.
    package static let maxBytes = 16 << 20

    /// The object's key, for messages.
    package let key: String
    package let value: JSONValue

    /// Returns the encoding of an object with these members.
    package static func encode(_ members: [(String, JSONValue)]) -> [UInt8] {
        var object = JSONObject([("version", number(Int64(BucketLayout.formatVersion)))] + members)
        let sum = checksum(object)
        object["crc32c"] = number(sum)
        return JSONValue.object(object).bytes
    }

    /// Returns an integer as JSON.
    package static func number(_ value: Int64) -> JSONValue { .number(String(value)) }

    /// Wraps a value that is nested in the object with this key.
    package init(key: String, value: JSONValue) {
        self.key = key
        self.value = value
    }

    /// Parses an object.
    ///
    /// - Throws: `corrupt` if it is malformed or too large, `rejected` if its version is unknown.
    package init(decoding bytes: [UInt8], key: String, limit: Int = maxBytes) throws(StoreError) {
        guard bytes.count <= limit else {
            throw Self.corrupt(key, "it has \(bytes.count) bytes; the limit is \(limit)")
        }
        let parsed: JSONValue
        do throws(DataError) { parsed = try JSONValue(parsing: bytes) } catch {
            throw Self.corrupt(key, "\(error)")
        }
        self.init(key: key, value: parsed)
        let version: Int = try integer("version")
        guard version == BucketLayout.formatVersion else {
            throw StoreError(
                .rejected,
                "the object \(key) has format version \(version), but this release reads only "
                    + "version \(BucketLayout.formatVersion); upgrade Martlet")
        }
        let expected: Int64 = try integer("crc32c")
        var object = parsed.object ?? JSONObject()
        object["crc32c"] = nil
        guard Self.checksum(object) == expected else { throw corrupt("its checksum is wrong") }
    }

    /// Returns an integer member.
    package func integer<Value: FixedWidthInteger>(_ name: String) throws(StoreError) -> Value {
        guard let number = value[name]?.int64, let exact = Value(exactly: number) else {
            throw invalid(name)
        }
        return exact
    }

    /// Returns a string member.
    package func string(_ name: String) throws(StoreError) -> String {
        guard let text = value[name]?.string else { throw invalid(name) }
        return text
    }

    /// Returns a member that is a UUID in Kafka's Base64.
    package func uuid(_ name: String) throws(StoreError) -> KafkaUUID {
        guard let id = KafkaUUID(try string(name)) else { throw invalid(name) }
        return id
    }

    /// Returns the elements of an array member.
    package func objects(_ name: String) throws(StoreError) -> [StoredJSON] {
        guard let elements = value[name]?.array else { throw invalid(name) }
        return elements.map { StoredJSON(key: key, value: $0) }
    }

    /// Returns the error for a member that is missing or has a wrong value.
    package func invalid(_ name: String) -> StoreError {
        corrupt("its member \"\(name)\" is missing or invalid")
    }

    /// Returns the error for a damaged object.
    package func corrupt(_ reason: String) -> StoreError { Self.corrupt(key, reason) }

    private static func corrupt(_ key: String, _ reason: String) -> StoreError {
        StoreError(.corrupt, "the object \(key) is corrupt: \(reason)")
    }

    private static func checksum(_ object: JSONObject) -> Int64 {
        let bytes = JSONValue.object(object).bytes
        // Bytes have no padding.
        return Int64(unsafe CRC32C.checksum(bytes.span.bytes))
    }
}
