import KafkaWire

/// Brokers sorted by a key, and by index among equal keys. Finding the most or least loaded broker
/// after a move therefore needs no scan of all brokers.
struct BrokerOrder {
    /// A broker with its sort key.
    struct Entry {
        let key: Double
        let broker: Int
    }

    /// The brokers in ascending order.
    private(set) var entries: [Entry]

    /// - Parameter brokers: in ascending order of their index.
    init(_ brokers: [Int], key: (Int) -> Double) {
        entries = brokers.map { Entry(key: key($0), broker: $0) }.sorted { $0.key < $1.key }
    }

    /// Changes the key of a broker from `old` to `new`, or removes the broker if `new` is `nil`.
    /// Does nothing if the broker is not a member.
    mutating func update(_ broker: Int, from old: Double, to new: Double?) {
        let index = position(of: broker, old)
        guard index < entries.count, entries[index].broker == broker else { return }
        entries.remove(at: index)
        guard let new else { return }
        entries.insert(Entry(key: new, broker: broker), at: position(of: broker, new))
    }

    private func position(of broker: Int, _ key: Double) -> Int {
        entries.partitionPoint { $0.key < key || ($0.key == key && $0.broker < broker) }
    }
}
