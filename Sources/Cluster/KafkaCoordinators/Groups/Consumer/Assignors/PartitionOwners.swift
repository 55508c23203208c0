import KafkaWire

/// An assignor's working state: the owner of each partition. Members and topics are identified by
/// their indexes in the task and in `topics`.
struct PartitionOwners {
    private static let unowned: Int32 = -1

    /// The ids of all topics to assign, sorted.
    let topics: [KafkaUUID]
    /// The indexes of the members that subscribe to each topic, in ascending order.
    let subscribers: [[Int]]
    /// The owner of each partition of each topic, or -1 for none.
    private var owners: [[Int32]]
    /// The number of partitions that each member owns.
    private(set) var loads: [Int]

    /// Creates the initial ownership, in which each member keeps those partitions of its previous
    /// assignment that still exist and whose topics it still subscribes to.
    init(_ task: AssignmentTask) {
        topics = task.partitionCounts.keys.sorted()
        let positions = Dictionary(uniqueKeysWithValues: zip(topics, topics.indices))
        var subscribers = [[Int]](repeating: [], count: topics.count)
        owners = topics.map { topic in
            Array(repeating: Self.unowned, count: Int(task.partitionCounts[topic] ?? 0))
        }
        loads = Array(repeating: 0, count: task.members.count)
        for (number, member) in task.members.enumerated() {
            for topic in member.topics {
                guard let position = positions[topic] else { continue }
                subscribers[position].append(number)
                for partition in member.previous[topic] ?? [] {
                    let index = Int(partition)
                    guard owners[position].indices.contains(index),
                        owners[position][index] == Self.unowned
                    else { continue }
                    owners[position][index] = Int32(number)
                    loads[number] += 1
                }
            }
        }
        self.subscribers = subscribers
    }

    /// The total number of partitions to assign.
    var partitionTotal: Int { owners.reduce(0) { $0 + $1.count } }

    func partitionCount(of topic: Int) -> Int { owners[topic].count }

    /// Returns the owner of a partition, if any.
    func owner(_ topic: Int, _ partition: Int) -> Int? {
        let owner = owners[topic][partition]
        return owner == Self.unowned ? nil : Int(owner)
    }

    mutating func give(_ topic: Int, _ partition: Int, to member: Int) {
        take(topic, partition)
        owners[topic][partition] = Int32(member)
        loads[member] += 1
    }

    mutating func take(_ topic: Int, _ partition: Int) {
        if let owner = owner(topic, partition) { loads[owner] -= 1 }
        owners[topic][partition] = Self.unowned
    }

    /// Returns the partitions of each member.
    func assignment() -> [PartitionsByTopic] {
        var result = [PartitionsByTopic](repeating: [:], count: loads.count)
        for (position, topic) in topics.enumerated() {
            for (partition, owner) in owners[position].enumerated() where owner != Self.unowned {
                result[Int(owner)][topic, default: []].append(Int32(partition))
            }
        }
        return result
    }
}
