import KafkaText
import KafkaWire

/// Generates random version 4 UUIDs in Java's format, such as
/// `123e4567-e89b-42d3-a456-426614174000`.
enum JavaUUID {
    static func random(using generator: inout any RandomNumberGenerator & Sendable) -> String {
        let high = generator.next() & ~0xF000 | 0x4000
        let low = generator.next() & ~(0b11 << 62) | (0b10 << 62)
        return Hex.uuid(KafkaUUID(high: high, low: low).bytes)
    }
}
