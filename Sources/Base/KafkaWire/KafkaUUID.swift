import KafkaText

/// A 128-bit identifier of Kafka: topic id, directory id, incarnation id, cluster id.
///
/// Written as URL-safe base64 without padding, 22 characters (KIP-516).
public struct KafkaUUID: Hashable, Sendable, Comparable {
    public var high: UInt64
    public var low: UInt64

    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// No identifier (`AAAAAAAAAAAAAAAAAAAAAA`).
    public static let zero = KafkaUUID(high: 0, low: 0)
    /// The metadata topic, `__cluster_metadata` (KIP-595).
    public static let metadataTopic = KafkaUUID(high: 0, low: 1)

    public static func < (a: KafkaUUID, b: KafkaUUID) -> Bool {
        (a.high, a.low) < (b.high, b.low)
    }

    /// Returns a random version 4 identifier. It is never a reserved value, and its string form
    /// never starts with `-`.
    public static func random<G: RandomNumberGenerator>(using generator: inout G) -> KafkaUUID {
        while true {
            let high = (generator.next() as UInt64) & ~0xF000 | 0x4000
            let low = (generator.next() as UInt64) & ~(0b11 << 62) | (0b10 << 62)
            let id = KafkaUUID(high: high, low: low)
            if !id.description.hasPrefix("-") { return id }
        }
    }
}

extension KafkaUUID: CustomStringConvertible, LosslessStringConvertible {
    /// The sixteen bytes, most significant first.
    public var bytes: [UInt8] {
        (0..<8).map { UInt8(truncatingIfNeeded: high >> (56 - 8 * $0)) }
            + (0..<8).map { UInt8(truncatingIfNeeded: low >> (56 - 8 * $0)) }
    }

    public var description: String { Base64.encode(bytes, as: .urlSafeUnpadded) }

    /// Parses the 22 characters that `description` writes; `nil` for anything else.
    public init?(_ text: String) {
        guard let bytes = Base64.decode(text, as: .urlSafeUnpadded), bytes.count == 16 else {
            return nil
        }
        self.init(
            high: bytes[..<8].reduce(0) { $0 << 8 | UInt64($1) },
            low: bytes[8...].reduce(0) { $0 << 8 | UInt64($1) })
    }
}
