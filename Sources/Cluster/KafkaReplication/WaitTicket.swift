import KafkaWire

/// Identifies a delayed request by its event loop and its number on that loop.
///
/// A ticket can safely outlive its request, because a loop ignores unknown numbers.
public struct WaitTicket: Hashable, Sendable {
    /// The index of the event loop that owns the request.
    public var loop: Int32
    /// The request's number on that loop, never used twice.
    public var request: UInt64

    public init(loop: Int32, request: UInt64) {
        self.loop = loop
        self.request = request
    }

    /// Starts the first loop's checks for replicas to withdraw. A loop numbers its requests from 1.
    package static let withdrawals = WaitTicket(loop: 0, request: 0)
    /// Starts the queued repairs. No loop has enough requests to reach this number.
    package static let repairs = WaitTicket(loop: 0, request: .max)
    /// Passes messages to the agent that compares replicas. With the index of another loop, it
    /// starts the truncations for that loop.
    package static let comparisons = WaitTicket(loop: 0, request: .max - 1)

    /// Returns the hash that `Set` and `Dictionary` use.
    public func _rawHashValue(seed: Int) -> Int {
        (request &+ UInt64(truncatingIfNeeded: loop) << 48).quickHash(seed: seed)
    }
}

extension UInt64 {
    /// Returns a hash at a tenth of `Hasher`'s cost. Use it only for numbers that the node
    /// generates, because clients could choose values that collide.
    package func quickHash(seed: Int) -> Int {
        var mixer = SplitMix64(seed: self ^ UInt64(truncatingIfNeeded: seed))
        return Int(truncatingIfNeeded: mixer.next())
    }
}
