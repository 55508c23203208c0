/// Recently fenced brokers, which Metadata responses keep listing for a short time.
///
/// A client that learns of a partition's new leader and of the old leader's removal at the same
/// time closes the old connection first, which can trigger another leader lookup; librdkafka loses
/// a second that way. So leadership moves first, and the address is removed later. These brokers
/// are not included anywhere else.
package struct LingeringBrokers {
    /// The brokers that expire at one time.
    private struct Group {
        /// The expiry time, in monotonic ms.
        let until: Int64
        var ids: Set<Int32> = []
    }

    /// The groups, in order of expiry.
    private var groups: [Group] = []
    package private(set) var ids: Set<Int32> = []

    /// How long a fenced broker stays listed. This is longer than clients need to look up the new
    /// leaders.
    package static let lingerMs: Int64 = 3000
    /// How much longer a broker may stay listed while others are. Each expiry publishes a view, so
    /// the brokers that are fenced within this time expire together.
    package static let groupingMs: Int64 = 1000

    package init() {}

    package var nextExpiry: Int64 { groups.first?.until ?? .max }

    /// Adds the brokers that were just fenced and removes those that no longer are.
    package mutating func update(
        _ changed: Set<Int32>, before: MetadataImage, after: MetadataImage, now: Int64
    ) {
        var fenced: [Int32] = []
        for id in changed {
            let isFenced = after.brokers[id]?.isFenced == true
            if isFenced, before.brokers[id]?.isFenced == false {
                fenced.append(id)
            } else if !isFenced, ids.remove(id) != nil {
                for index in groups.indices { groups[index].ids.remove(id) }
                groups.removeAll { $0.ids.isEmpty }
            }
        }
        guard !fenced.isEmpty else { return }
        let earliest = now + Self.lingerMs
        if (groups.last?.until ?? .min) < earliest {
            groups.append(Group(until: groups.isEmpty ? earliest : earliest + Self.groupingMs))
        }
        groups[groups.count - 1].ids.formUnion(fenced)
        ids.formUnion(fenced)
    }

    /// Removes the expired entries and returns whether there were any.
    package mutating func expire(now: Int64) -> Bool {
        let count = ids.count
        while let group = groups.first, group.until <= now {
            ids.subtract(group.ids)
            groups.removeFirst()
        }
        return ids.count != count
    }
}
