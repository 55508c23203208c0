import KafkaText

/// The position at which following a topic starts.
public enum FollowStart: Sendable, Equatable {
    case earliest
    case latest
    /// An offset in the single partition that is followed.
    case offset(Int64)
    /// The first record at or after this timestamp, in milliseconds since the epoch.
    case time(Int64)
    /// Resumes at these offsets after a disconnect. Other partitions start at their end.
    case positions([Int32: Int64])

    /// - Parameters:
    ///   - text: `earliest`, `latest`, an offset or an ISO 8601 timestamp; defaults to `latest`.
    ///   - lastEvent: `Last-Event-ID`, which takes precedence.
    /// - Throws: 400.
    public init(_ text: String?, lastEvent: String?, hasPartition: Bool) throws(RESTError) {
        if let lastEvent, let positions = RecordEvent.positions(lastEvent) {
            self = .positions(positions)
            return
        }
        switch text {
        case nil, "latest": self = .latest
        case "earliest": self = .earliest
        case let text?:
            if let offset = Int64(text), offset >= 0 {
                guard hasPartition else {
                    throw RESTError(
                        400,
                        "from=\(text) is an offset, which requires the parameter "
                            + "partition=NUMBER")
                }
                self = .offset(offset)
            } else if let time = ISOInstant(text, .utc)?.milliseconds {
                self = .time(time)
            } else {
                throw RESTError(
                    400,
                    "from must be earliest, latest, an offset, or a time such as "
                        + "2021-02-05T19:14:42Z, got \(JSONValue.string(text).excerpt)")
            }
        }
    }
}

/// Encodes records as server-sent events. An event's ID holds the next offset of every partition,
/// so a browser can reconnect without gaps or duplicates.
public struct RecordEvent: Sendable {
    /// The next offset of each partition.
    public private(set) var positions: [Int32: Int64]

    public init(positions: [Int32: Int64]) { self.positions = positions }

    /// Parses an event ID such as `0:42,1:7`.
    static func positions(_ id: String) -> [Int32: Int64]? {
        var positions: [Int32: Int64] = [:]
        for part in id.split(separator: ",", omittingEmptySubsequences: false) {
            let numbers = part.split(separator: ":", omittingEmptySubsequences: false)
            guard numbers.count == 2, let partition = Int32(numbers[0]), partition >= 0,
                let offset = Int64(numbers[1]), offset >= 0
            else { return nil }
            positions[partition] = offset
        }
        return positions
    }

    /// Appends the event for a record. JSON is embedded as is, other UTF-8 as a string, and binary
    /// data as base64, indicated by an `_encoding` field.
    public mutating func append(
        partition: Int32, offset: Int64, timestamp: Int64, key: [UInt8]?, value: [UInt8]?,
        headers: [(name: String, value: [UInt8]?)], to bytes: inout [UInt8]
    ) {
        positions[partition] = offset + 1
        bytes += "id: ".utf8
        for (index, (partition, offset)) in positions.sorted(by: { $0.key < $1.key }).enumerated() {
            bytes += "\(index > 0 ? "," : "")\(partition):\(offset)".utf8
        }
        bytes += "\ndata: {\"partition\":".utf8
        bytes.append(number: Int64(partition))
        bytes += ",\"offset\":".utf8
        bytes.append(number: offset)
        if timestamp >= 0 {
            bytes += ",\"timestamp\":\"".utf8
            ISOInstant(milliseconds: timestamp).append(to: &bytes)
            bytes.append(UInt8(ascii: "\""))
        }
        Self.append("key", key, to: &bytes)
        Self.append("value", value, to: &bytes)
        if !headers.isEmpty {
            bytes += ",\"headers\":[".utf8
            for (index, header) in headers.enumerated() {
                bytes += (index > 0 ? ",{\"name\":" : "{\"name\":").utf8
                bytes.append(quoted: header.name)
                Self.append("value", header.value, to: &bytes)
                bytes.append(UInt8(ascii: "}"))
            }
            bytes.append(UInt8(ascii: "]"))
        }
        bytes += "}\n\n".utf8
    }

    private static func append(_ name: String, _ data: [UInt8]?, to bytes: inout [UInt8]) {
        bytes += ",\"\(name)\":".utf8
        guard let data else {
            bytes += "null".utf8
            return
        }
        if let json = EmbeddedJSON.valid(data) {
            bytes += json
        } else if let text = String(validating: data, as: UTF8.self) {
            bytes.append(quoted: text)
        } else {
            bytes.append(UInt8(ascii: "\""))
            Base64.encode(data, into: &bytes)
            bytes += "\",\"\(name)_encoding\":\"base64\"".utf8
        }
    }

    /// Appends the error event that ends the stream.
    public static func append(_ error: RESTError, to bytes: inout [UInt8]) {
        bytes += "event: error\ndata: ".utf8
        bytes += error.body.bytes
        bytes += "\n\n".utf8
    }
}
