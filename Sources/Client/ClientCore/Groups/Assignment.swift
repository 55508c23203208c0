import KafkaText
import KafkaWire

extension Assignor {
    /// Assigns all partitions of the subscribed topics to the members.
    ///
    /// - Parameter counts: the partition count of each topic. Topics without a count are skipped.
    /// - Returns: the partitions of each member, with an entry for every member.
    func assign(
        _ members: [MemberSubscription], counts: UTF8Dictionary<Int>
    ) -> UTF8Dictionary<[TopicPartition]> {
        // Static members sort by instance id, so that a restart does not change the assignment
        // (KIP-345).
        let sorted = members.sorted {
            ($0.instanceID == nil ? 1 : 0, UTF8Key($0.instanceID ?? $0.memberID))
                < ($1.instanceID == nil ? 1 : 0, UTF8Key($1.instanceID ?? $1.memberID))
        }
        switch self {
        case .range: return Self.ranges(sorted, counts)
        case .roundRobin: return Self.roundRobin(sorted, counts)
        case .sticky: return StickyAssignment(sorted, counts).result
        case .cooperativeSticky:
            let balanced = StickyAssignment(sorted, counts).result
            return Self.withoutTransfers(balanced, members)
        }
    }

    private static func ranges(
        _ members: [MemberSubscription], _ counts: UTF8Dictionary<Int>
    ) -> UTF8Dictionary<[TopicPartition]> {
        var result = UTF8Dictionary(members.map { ($0.memberID, [TopicPartition]()) })
        for (topic, count) in counts.sortedByKey() {
            let takers = members.filter { $0.topics.containsBytes(of: topic) }
            guard !takers.isEmpty else { continue }
            var next = 0
            for (index, taker) in takers.enumerated() {
                let share = count / takers.count + (index < count % takers.count ? 1 : 0)
                result[taker.memberID]? += (next..<next + share).map {
                    TopicPartition(topic: topic, partition: Int32($0))
                }
                next += share
            }
        }
        return result
    }

    private static func roundRobin(
        _ members: [MemberSubscription], _ counts: UTF8Dictionary<Int>
    ) -> UTF8Dictionary<[TopicPartition]> {
        var result = UTF8Dictionary(members.map { ($0.memberID, [TopicPartition]()) })
        var turn = 0
        for partition in StickyAssignment.all(counts) {
            guard members.contains(where: { $0.topics.containsBytes(of: partition.topic) }) else {
                continue
            }
            while !members[turn % members.count].topics.containsBytes(of: partition.topic) {
                turn += 1
            }
            result[members[turn % members.count].memberID]?.append(partition)
            turn += 1
        }
        return result
    }

    /// Omits partitions that another member still owns. The owner revokes them first, and the next
    /// rebalance assigns them (KIP-429).
    private static func withoutTransfers(
        _ assignment: UTF8Dictionary<[TopicPartition]>, _ members: [MemberSubscription]
    ) -> UTF8Dictionary<[TopicPartition]> {
        var owners: [TopicPartition: String] = [:]
        let latest = members.map(\.generation).max() ?? -1
        for member in members where member.generation == latest || member.generation < 0 {
            for partition in member.owned { owners[partition] = member.memberID }
        }
        var result = assignment
        for (member, partitions) in assignment {
            result[member] = partitions.filter {
                owners[$0].map { $0.hasSameBytes(as: member) } ?? true
            }
        }
        return result
    }
}

/// A balanced assignment that preserves existing ownership where possible.
///
/// Postconditions: no member could take a partition from a member that has at least two more, and a
/// partition of the last generation moves only if balance requires it.
struct StickyAssignment {
    private(set) var result: UTF8Dictionary<[TopicPartition]> = [:]
    private let topics: UTF8Dictionary<UTF8Set>
    private let order: [String]

    static func all(_ counts: UTF8Dictionary<Int>) -> [TopicPartition] {
        counts.sortedByKey().flatMap { topic, count in
            (0..<count).map { TopicPartition(topic: topic, partition: Int32($0)) }
        }
    }

    init(_ members: [MemberSubscription], _ counts: UTF8Dictionary<Int>) {
        topics = UTF8Dictionary(members.map { ($0.memberID, UTF8Set($0.topics)) })
        order = members.map(\.memberID)
        for member in order { result[member] = [] }
        let free = keepOwned(members, counts)
        for partition in free {
            guard let taker = leastLoaded(subscribedTo: partition.topic) else { continue }
            result[taker]?.append(partition)
        }
        balance()
        for member in order { result[member]?.sort() }
    }

    /// Keeps the members' owned partitions, and returns the unassigned ones. If two members claim a
    /// partition, the later generation wins; in a tie, neither does.
    private mutating func keepOwned(
        _ members: [MemberSubscription], _ counts: UTF8Dictionary<Int>
    ) -> [TopicPartition] {
        var owner: [TopicPartition: (member: String, generation: Int32)] = [:]
        var contested: Set<TopicPartition> = []
        for member in members {
            for partition in member.owned
            where member.topics.containsBytes(of: partition.topic)
                && Int(partition.partition) < counts[partition.topic] ?? 0
            {
                if let other = owner[partition] {
                    if other.generation > member.generation { continue }
                    if other.generation == member.generation {
                        contested.insert(partition)
                    } else {
                        contested.remove(partition)
                    }
                }
                owner[partition] = (member.memberID, member.generation)
            }
        }
        var free: [TopicPartition] = []
        for partition in Self.all(counts) {
            if let member = owner[partition]?.member, !contested.contains(partition) {
                result[member]?.append(partition)
            } else {
                free.append(partition)
            }
        }
        return free
    }

    private func count(_ member: String) -> Int { result[member]?.count ?? 0 }

    private func leastLoaded(subscribedTo topic: String) -> String? {
        order.filter { topics[$0]?.contains(topic) == true }.min { count($0) < count($1) }
    }

    /// Moves partitions from the most loaded members to the least loaded, until no move improves
    /// the balance.
    private mutating func balance() {
        var moved = true
        while moved {
            moved = false
            for giver in order.sorted(by: { count($0) > count($1) }) {
                for partition in (result[giver] ?? []).reversed() {
                    guard let taker = leastLoaded(subscribedTo: partition.topic),
                        count(taker) + 1 < count(giver)
                    else { continue }
                    result[giver]?.removeAll { $0 == partition }
                    result[taker]?.append(partition)
                    moved = true
                }
            }
        }
    }
}
