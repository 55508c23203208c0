import KafkaWire

/// Names one delayed request: which event loop holds it, and its number there.
///
/// A ticket outlives its request harmlessly: a loop ignores a number that it no longer knows.
public struct WaitTicket: Hashable, Sendable {
    /// The index of the event loop that owns the request.
    public var loop: Int32
    /// The request's number on that loop, never used twice.
    public var request: UInt64

    public init(loop: Int32, request: UInt64) {
        self.loop = loop
        self.request = request
    }

    /// What sets and dictionaries call.
    public func _rawHashValue(seed: Int) -> Int {
        (request &+ UInt64(truncatingIfNeeded: loop) << 48).quickHash(seed: seed)
    }
}

extension UInt64 {
    /// A hash for numbers that the node gives out itself, at a tenth of `Hasher`'s cost. Not for
    /// what clients choose: they could aim at collisions.
    package func quickHash(seed: Int) -> Int {
        var mixer = SplitMix64(seed: self ^ UInt64(truncatingIfNeeded: seed))
        return Int(truncatingIfNeeded: mixer.next())
    }
}

/// When a replica counts as holding a batch (`martlet.durability`, ADR 2).
public enum Durability: String, Sendable, CaseIterable {
    /// Once the batch is synced to disk.
    case flushed
    /// Once the batch is in the page cache, as Apache Kafka does.
    case replicated
}
