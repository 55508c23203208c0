/// Reproduces the iteration order of Java's `HashMap`.
///
/// Kafka Connect reads JSON objects into such maps, and some transforms create them. Their order
/// affects the serialized bytes, and a key's bytes determine partitioning and compaction. A
/// connector migrated from a Java worker must therefore produce the same order.
package struct JavaHashOrder: Sendable {
    /// The number of buckets, a power of two.
    private let buckets: Int

    /// The order of a map created with the default capacity.
    package static let filled = JavaHashOrder(buckets: 16)

    /// Returns the order of a map created with an initial capacity of `count`.
    static func sized(_ count: Int) -> JavaHashOrder {
        JavaHashOrder(buckets: powerOfTwo(atLeast: count))
    }

    /// Returns the order of a `HashMap` copied from a map with `count` entries, as before Java 19.
    /// In later versions, copies with 3, 6, 12, … entries have half as many buckets.
    static func copied(_ count: Int) -> JavaHashOrder {
        count == 0 ? filled : sized(count * 4 / 3 + 1)
    }

    private init(buckets: Int) { self.buckets = buckets }

    private static func powerOfTwo(atLeast count: Int) -> Int {
        var power = 1
        while power < count { power *= 2 }
        return power
    }

    /// Reorders entries with unique keys from insertion order to the map's iteration order.
    package func callAsFunction(_ entries: [ConnectMap.Entry]) -> ConnectMap {
        guard entries.count > 1 else { return ConnectMap(uniqueEntries: entries) }
        var buckets = buckets
        while entries.count > buckets * 3 / 4 { buckets *= 2 }
        var order: [(bucket: UInt32, index: Int)] = []
        order.reserveCapacity(entries.count)
        var isSorted = true
        for (index, entry) in entries.enumerated() {
            let hash = entry.key.javaHash
            let bucket = (hash ^ hash >> 16) & UInt32(truncatingIfNeeded: buckets - 1)
            if let last = order.last, last.bucket > bucket { isSorted = false }
            order.append((bucket, index))
        }
        if isSorted { return ConnectMap(uniqueEntries: entries) }
        order.sort { ($0.bucket, $0.index) < ($1.bucket, $1.index) }
        return ConnectMap(uniqueEntries: order.map { entries[$0.index] })
    }
}

extension ConnectValue {
    /// Java's `hashCode` for the usual key types. It is 0 for other types, whose Java hash is
    /// identity-based or expensive to compute.
    var javaHash: UInt32 {
        switch self {
        case .string(let text): javaStringHash(text)
        case .int8(let value): UInt32(bitPattern: Int32(value))
        case .int16(let value): UInt32(bitPattern: Int32(value))
        case .int32(let value): UInt32(bitPattern: value)
        case .int64(let value), .date(let value): fold(UInt64(bitPattern: value))
        case .boolean(let value): value ? 1231 : 1237
        case .float32(let value): value.isNaN ? 0x7fc0_0000 : value.bitPattern
        case .float64(let value): fold(value.isNaN ? 0x7ff8_0000_0000_0000 : value.bitPattern)
        default: 0
        }
    }
}

private func fold(_ bits: UInt64) -> UInt32 { UInt32(truncatingIfNeeded: bits ^ bits >> 32) }

private func javaStringHash(_ text: String) -> UInt32 {
    var hash: UInt32 = 0
    for byte in text.utf8 {
        guard byte < 0x80 else { return text.utf16.reduce(0) { $0 &* 31 &+ UInt32($1) } }
        hash = hash &* 31 &+ UInt32(byte)
    }
    return hash
}
