import KafkaText

/// Writes consumed records as a JSON array.
public struct ConsumedRecords: Sendable {
    /// The array, which is complete once `end` has been called.
    public private(set) var bytes = [UInt8(ascii: "[")]
    let format: EmbeddedFormat

    public init(_ format: EmbeddedFormat) { self.format = format }

    /// Whether no record has been added.
    public var isEmpty: Bool { bytes.count == 1 }

    /// Adds a record.
    ///
    /// - Throws: 422, 42203 if the format requires JSON and the data is not valid JSON.
    public mutating func add(
        topic: String, partition: Int32, offset: Int64, key: [UInt8]?, value: [UInt8]?
    ) throws(RESTError) {
        let start = bytes.count
        if !isEmpty { bytes.append(UInt8(ascii: ",")) }
        bytes += "{\"topic\":".utf8
        bytes.append(quoted: topic)
        do throws(RESTError) {
            bytes += ",\"key\":".utf8
            try append(key)
            bytes += ",\"value\":".utf8
            try append(value)
        } catch {
            bytes.removeSubrange(start...)
            throw RESTError(
                422, 42203,
                "The record at offset \(offset) of \(topic)-\(partition) is not valid JSON. Use "
                    + "a consumer instance with the format binary")
        }
        bytes += ",\"partition\":".utf8
        bytes.append(number: Int64(partition))
        bytes += ",\"offset\":".utf8
        bytes.append(number: offset)
        bytes.append(UInt8(ascii: "}"))
    }

    private mutating func append(_ data: [UInt8]?) throws(RESTError) {
        guard let data else {
            bytes += "null".utf8
            return
        }
        guard format != .binary else {
            bytes.append(UInt8(ascii: "\""))
            Base64.encode(data, into: &bytes)
            return bytes.append(UInt8(ascii: "\""))
        }
        guard let json = EmbeddedJSON.valid(data) else {
            throw .invalidData("data", "invalid JSON")
        }
        bytes += json
    }

    /// Closes the array.
    public mutating func end() { bytes.append(UInt8(ascii: "]")) }
}
