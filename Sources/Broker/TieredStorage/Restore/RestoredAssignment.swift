/// Moves replicas from the brokers of a lost cluster to those of the restored one.
///
/// A broker that is in both keeps its replicas. Each new broker takes the place of a missing one,
/// in the order of their ids. The remaining replicas go to the brokers that have the fewest.
struct RestoredAssignment {
    /// The replication factor of a topic whose assignment is unknown.
    static let defaultFactor = 3

    private let brokers: [Int32]
    private var successors: [Int32: Int32] = [:]
    private var counts: [Int32: Int] = [:]

    /// - Parameter new: Ascending, and not empty.
    init(from old: [Int32], to new: [Int32]) {
        brokers = new
        for id in new { successors[id] = id }
        let missing = old.filter { !new.contains($0) }
        let added = new.filter { !old.contains($0) }
        for (lost, successor) in zip(missing, added) { successors[lost] = successor }
    }

    /// Returns the new replicas of a partition that had `old`, which is empty if they are unknown.
    mutating func replicas(for old: [Int32]) -> [Int32] {
        var replicas: [Int32] = []
        for id in old.compactMap({ successors[$0] }) where !replicas.contains(id) {
            replicas.append(id)
        }
        let factor = old.isEmpty ? Self.defaultFactor : old.count
        let spare = brokers.filter { !replicas.contains($0) }
            .sorted { (counts[$0] ?? 0, $0) < (counts[$1] ?? 0, $1) }
        replicas += spare.prefix(factor - replicas.count)
        for id in replicas { counts[id, default: 0] += 1 }
        return replicas
    }
}
