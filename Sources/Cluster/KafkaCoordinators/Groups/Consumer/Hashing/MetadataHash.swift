import KafkaText
import KafkaWire

/// The hash with which a consumer group detects changes to its topics (KIP-1101). It is stored in
/// the group's record, so all brokers of a cluster must compute exactly the same value.
///
/// Numbers are hashed as little-endian bytes, and strings as their UTF-16 code units followed by
/// the count.
enum MetadataHash {
    /// The version of the topic hash.
    private static let version: UInt8 = 0

    /// Returns the hash of a topic's id, name, partition count and per-partition racks.
    static func topic(_ topic: GroupTopic) -> Int64 {
        var bytes: [UInt8] = [version]
        append(topic.id.high, to: &bytes)
        append(topic.id.low, to: &bytes)
        append(topic.name, to: &bytes)
        append(topic.partitionCount, to: &bytes)
        for partition in 0..<topic.partitionCount {
            append(partition, to: &bytes)
            guard Int(partition) < topic.racks.count else { continue }
            for rack in topic.racks[Int(partition)].sorted(by: javaOrder) {
                append(Int32(clamping: rack.utf16.count), to: &bytes)
                append(rack, to: &bytes)
            }
        }
        return Int64(bitPattern: XXH3.hash(bytes))
    }

    /// Returns the hash of a group from the hashes of its topics, or 0 if it has none.
    static func group(_ topics: UTF8Dictionary<Int64>) -> Int64 {
        guard !topics.isEmpty else { return 0 }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(topics.count * 8)
        for name in topics.keys.sorted(by: javaOrder) {
            if let hash = topics[name] { append(hash, to: &bytes) }
        }
        return Int64(bitPattern: XXH3.hash(bytes))
    }

    private static func append(_ number: some FixedWidthInteger, to bytes: inout [UInt8]) {
        for shift in stride(from: 0, to: number.bitWidth, by: 8) {
            bytes.append(UInt8(truncatingIfNeeded: number >> shift))
        }
    }

    private static func append(_ text: String, to bytes: inout [UInt8]) {
        for unit in text.utf16 { append(unit, to: &bytes) }
        append(Int32(clamping: text.utf16.count), to: &bytes)
    }

    /// Compares strings by UTF-16 code units, as Java does.
    private static func javaOrder(_ a: String, _ b: String) -> Bool {
        a.utf8Span.isKnownASCII && b.utf8Span.isKnownASCII
            ? a < b : a.utf16.lexicographicallyPrecedes(b.utf16)
    }
}
