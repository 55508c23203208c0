import KafkaWire

/// Detects followers that keep fetching the same records. A leader sends batches without checking
/// their CRC, so this is its only sign that a follower rejects them.
package struct RepeatedFetches {
    private var followers: [(broker: BrokerID, offset: Offset, repeats: Int)] = []
    /// The records are verified at this repetition, and then once in each period.
    private static let threshold = 3
    private static let period = 64

    /// Records that a follower is sent the records at `offset`. Returns whether to verify them.
    package mutating func record(_ broker: BrokerID, at offset: Offset) -> Bool {
        guard let index = followers.firstIndex(where: { $0.broker == broker }) else {
            followers.append((broker, offset, 0))
            return false
        }
        let repeats = followers[index].offset == offset ? followers[index].repeats + 1 : 0
        followers[index] = (broker, offset, repeats)
        return repeats % Self.period == Self.threshold
    }
}
