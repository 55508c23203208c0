import KafkaText
import KafkaWire

/// The range assignor, which splits each topic's partitions into one range per subscriber, the
/// longer ranges first. Static members are ordered first, by instance id, so that they keep their
/// ranges as other members join and leave.
struct RangeAssignor {
    private let task: AssignmentTask

    init(_ task: AssignmentTask) { self.task = task }

    func assign() -> [PartitionsByTopic] {
        var subscribers: [KafkaUUID: [Int]] = [:]
        for member in order() {
            for topic in task.members[member].topics {
                subscribers[topic, default: []].append(member)
            }
        }
        var result = [PartitionsByTopic](repeating: [:], count: task.members.count)
        for (topic, members) in subscribers {
            let partitions = Int(task.partitionCounts[topic] ?? 0)
            let (share, longer) = partitions.quotientAndRemainder(dividingBy: members.count)
            var next = 0
            for (position, member) in members.enumerated() {
                let end = next + share + (position < longer ? 1 : 0)
                if next < end { result[member][topic] = (next..<end).map(Int32.init) }
                next = end
            }
        }
        return result
    }

    private func order() -> [Int] {
        task.members.indices.sorted { a, b in
            switch (task.members[a].instanceID, task.members[b].instanceID) {
            case (let x?, let y?): (UTF8Key(x), a) < (UTF8Key(y), b)
            case (_?, nil): true
            case (nil, _?): false
            case (nil, nil): a < b
            }
        }
    }
}
