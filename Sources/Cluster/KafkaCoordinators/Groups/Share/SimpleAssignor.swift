import KafkaWire

/// The assignor of share groups, `simple`.
///
/// Each partition gets ceil(members / partitions) members, the members' loads differ by at most
/// one, and members keep their previous partitions where possible. If subscriptions differ, this
/// holds for each topic separately.
enum SimpleAssignor {
    /// Returns the partitions of each member, in the order of `members`.
    ///
    /// - Parameter partitions: The partitions that may be assigned.
    static func assign(
        _ partitions: PartitionsByTopic, to members: [AssignmentTask.Member]
    ) -> [PartitionsByTopic] {
        var result = [PartitionsByTopic](repeating: [:], count: members.count)
        var loads = [Int](repeating: 0, count: members.count)
        let isHomogeneous = members.allSatisfy { $0.topics == members[0].topics }
        let topics = Set(members.flatMap(\.topics)).sorted()
        for pool in isHomogeneous ? [topics] : topics.map({ [$0] }) {
            let items = pool.flatMap { id in (partitions[id] ?? []).map { Item(id, $0) } }
            guard !items.isEmpty else { continue }
            let indexes = Dictionary(zip(items, 0...), uniquingKeysWith: { first, _ in first })
            let takers = members.indices.filter { members[$0].topics.contains(pool[0]) }
            let previous = takers.map { member in
                pool.flatMap { id in
                    (members[member].previous[id] ?? []).compactMap { indexes[Item(id, $0)] }
                }
            }
            let held = distribute(items.count, previous: previous, loads: takers.map { loads[$0] })
            for (member, numbers) in zip(takers, held) {
                loads[member] += numbers.count
                for number in numbers.sorted() {
                    result[member][items[number].topic, default: []].append(items[number].partition)
                }
            }
        }
        return result
    }

    private struct Item: Hashable {
        let topic: KafkaUUID
        let partition: Int32
        init(_ topic: KafkaUUID, _ partition: Int32) {
            self.topic = topic
            self.partition = partition
        }
    }

    /// Distributes the numbers below `count` among members.
    ///
    /// - Parameters:
    ///   - previous: The numbers that each member had.
    ///   - loads: Each member's partitions of other topics, to break ties.
    private static func distribute(_ count: Int, previous: [[Int]], loads: [Int]) -> [[Int]] {
        let members = previous.count
        let sharing = (members + count - 1) / count
        let (base, extra) = (sharing * count).quotientAndRemainder(dividingBy: members)
        // The larger quotas go to the members that can keep the most.
        let order = previous.indices.sorted {
            (-min(previous[$0].count, base + 1), loads[$0], $0)
                < (-min(previous[$1].count, base + 1), loads[$1], $1)
        }
        var quotas = [Int](repeating: base, count: members)
        for member in order.prefix(extra) { quotas[member] += 1 }
        var missing = [Int](repeating: sharing, count: count)
        var held = [[Int]](repeating: [], count: members)
        for member in order {
            for number in previous[member]
            where missing[number] > 0 && held[member].count < quotas[member] {
                missing[number] -= 1
                held[member].append(number)
            }
        }
        var open = held.indices.reversed().filter { held[$0].count < quotas[$0] }
        for number in 0..<count {
            for _ in 0..<missing[number] {
                let index = open.lastIndex { sharing == 1 || !held[$0].contains(number) }
                let member = open[index ?? 0]
                held[member].append(index == nil ? exchange(number, in: &held) : number)
                if held[member].count == quotas[member] { open.remove(at: index ?? 0) }
            }
        }
        return held
    }

    /// Gives `number` to a member that lacks it, in place of another number, which is returned.
    ///
    /// This is needed if all members with room have `number` already. Partitions are then shared,
    /// so no quota exceeds two, and those members have no other number.
    private static func exchange(_ number: Int, in held: inout [[Int]]) -> Int {
        guard let other = held.firstIndex(where: { !$0.contains(number) }) else {
            preconditionFailure("a partition cannot need more members than the group has")
        }
        defer { held[other][0] = number }
        return held[other][0]
    }
}
