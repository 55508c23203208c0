import ClusterController

/// Recently fenced brokers, which Metadata responses keep listing for a short time.
///
/// A client that learns of a partition's new leader and of the old leader's removal at the same
/// time closes the old connection first, which can trigger another leader lookup; librdkafka loses
/// a second that way. So leadership moves first, and the address is removed later. These brokers
/// are not included anywhere else.
struct LingeringBrokers {
    /// The expiry time for each broker, in monotonic ms.
    private var until: [Int32: Int64] = [:]

    /// How long a fenced broker stays listed. This is longer than clients need to look up the new
    /// leaders.
    static let lingerMs: Int64 = 3000

    var ids: Set<Int32> { Set(until.keys) }
    var nextExpiry: Int64 { until.values.min() ?? .max }

    /// Adds the brokers that were just fenced and removes those that no longer are.
    mutating func note(
        _ changed: Set<Int32>, before: MetadataImage, after: MetadataImage, now: Int64
    ) {
        for id in changed {
            let isFenced = after.brokers[id]?.isFenced == true
            if isFenced, before.brokers[id]?.isFenced == false {
                until[id] = now + Self.lingerMs
            } else if !isFenced {
                until[id] = nil
            }
        }
    }

    /// Removes the expired entries and returns whether there were any.
    mutating func expire(now: Int64) -> Bool {
        let count = until.count
        until = until.filter { $0.value > now }
        return until.count != count
    }
}
