/// The outcome of each transaction as its producer saw it, for comparison with the final read.
///
/// Each transaction atomically writes one record to each of its partitions and commits its number
/// as a group's offset.
final class TransactionHistory {
    enum Outcome {
        /// The producer never ended the transaction, so the coordinator must abort it.
        case abandoned
        case committed
        case aborted
        /// A commit was requested, but its outcome is unknown.
        case unknown
    }
    struct Transaction {
        var id: RecordID
        var partitions: [Int32]
        var outcome: Outcome
    }
    private(set) var transactions: [RecordID: Transaction] = [:]

    func record(_ id: RecordID, _ partitions: [Int32], _ outcome: Outcome) {
        transactions[id] = Transaction(id: id, partitions: partitions, outcome: outcome)
    }

    /// Compares the transactions' outcomes with the final read, and returns the violations.
    ///
    /// - Parameters:
    ///   - found: The records that a `read_committed` consumer finds in each partition, in order.
    ///   - offsets: The final offset of each producer's group, -1 for none.
    func check(_ found: [Int32: [RecordID]], offsets: [UInt16: Int64]) -> [String] {
        var violations: [String] = []
        var visible: [RecordID: Set<Int32>] = [:]
        for (partition, ids) in found.sorted(by: { $0.key < $1.key }) {
            var last: [UInt16: UInt32] = [:]
            for id in ids {
                if let before = last[id.producer], id.number <= before {
                    violations.append(
                        "txn-\(partition): record \(id) is out of order after "
                            + "\(id.producer)/\(before)")
                }
                last[id.producer] = id.number
                visible[id, default: []].insert(partition)
            }
        }
        var lastVisible: [UInt16: Int64] = [:]
        let all = transactions.values.sorted {
            ($0.id.producer, $0.id.number) < ($1.id.producer, $1.id.number)
        }
        for transaction in all {
            let places = visible[transaction.id] ?? []
            if !places.isEmpty {
                lastVisible[transaction.id.producer] = Int64(transaction.id.number)
            }
            if let fault = fault(of: transaction, in: places) { violations.append(fault) }
        }
        for (producer, offset) in offsets.sorted(by: { $0.key < $1.key }) {
            let expected = lastVisible[producer].map { $0 + 1 } ?? -1
            if offset != expected {
                violations.append(
                    "the group of producer \(producer) has committed offset \(offset), but its "
                        + "records imply \(expected)")
            }
        }
        return violations
    }

    private func fault(of transaction: Transaction, in places: Set<Int32>) -> String? {
        let wanted = Set(transaction.partitions)
        let text =
            "transaction \(transaction.id) (\(transaction.outcome)) on partitions "
            + "\(wanted.sorted())"
        if !places.isSubset(of: wanted) {
            return "\(text) appears in partitions \(places.sorted())"
        }
        switch transaction.outcome {
        case .committed where places != wanted:
            return "\(text) is visible only in partitions \(places.sorted())"
        case .aborted where !places.isEmpty, .abandoned where !places.isEmpty:
            return "\(text) must not be visible, but is in partitions \(places.sorted())"
        case .unknown where !places.isEmpty && places != wanted:
            return "\(text) is not atomic: it is visible only in partitions \(places.sorted())"
        default: return nil
        }
    }
}
