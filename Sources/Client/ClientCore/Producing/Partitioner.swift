import KafkaRecords
import KafkaWire

/// 32-bit MurmurHash2 with Kafka's seed, which Kafka's clients use for partitioning.
enum Murmur2 {
    static func hash(_ bytes: [UInt8]) -> UInt32 {
        let multiplier: UInt32 = 0x5BD1_E995
        var hash: UInt32 = 0x9747_B28C ^ UInt32(truncatingIfNeeded: bytes.count)
        let whole = bytes.count & ~3
        for start in stride(from: 0, to: whole, by: 4) {
            var word = UInt32(bytes[start])
            for byte in 1..<4 { word |= UInt32(bytes[start + byte]) << UInt32(8 * byte) }
            word &*= multiplier
            word ^= word >> 24
            hash = (hash &* multiplier) ^ (word &* multiplier)
        }
        if whole < bytes.count {
            for index in (whole..<bytes.count).reversed() {
                hash ^= UInt32(bytes[index]) << UInt32(8 * (index - whole))
            }
            hash &*= multiplier
        }
        hash ^= hash >> 13
        hash &*= multiplier
        return hash ^ (hash >> 15)
    }
}

extension Partitioning {
    /// Returns the key's partition among `count`, or `nil` if any partition may be used.
    package func partition(of key: [UInt8]?, count: Int) -> Int32? {
        guard let key else { return nil }
        switch self {
        case .murmur2: return Int32(Murmur2.hash(key) & 0x7FFF_FFFF) % Int32(count)
        case .crc32:
            // Safe: an array of bytes has no padding.
            let hash = CRC32.checksum(unsafe key.span.bytes)
            return key.isEmpty ? nil : Int32(hash % UInt32(count))
        }
    }
}

extension ProducerSettings {
    /// Returns the partition for a record's key, or `nil` if any partition may be used.
    func partition(of key: [UInt8]?, count: Int) -> Int32? {
        ignoresKeys ? nil : partitioning.partition(of: key, count: count)
    }
}

/// The sticky partitioner, for records that may go to any partition. It stays on one partition for
/// a batch's worth of bytes, then switches, preferring shorter queues (KIP-794).
struct StickyPartition {
    private(set) var current: Int32?
    private var bytes = 0

    /// Chooses the next partition from `available`, weighted toward shorter queues.
    mutating func choose(
        from available: [(partition: Int32, queued: Int)], using random: inout SplitMix64
    ) -> Int32 {
        let longest = available.map(\.queued).max() ?? 0
        let weights = available.map { longest + 1 - $0.queued }
        var mark = Int.random(in: 0..<weights.reduce(0, +), using: &random)
        var index = 0
        while mark >= weights[index] {
            mark -= weights[index]
            index += 1
        }
        current = available[index].partition
        bytes = 0
        return available[index].partition
    }

    /// Counts the bytes appended to the current partition. After `limit` bytes, another partition
    /// is chosen.
    mutating func count(_ size: Int, limit: Int) {
        bytes += size
        if bytes >= limit { current = nil }
    }
}
