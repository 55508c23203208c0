/// A kind of state that clients create on a node. The raw values are those of the label `kind`.
package enum ItemKind: String, CaseIterable, Sendable {
    case producerIDs = "producer-ids"
    case transactionalIDs = "transactional-ids"
    case groups
    case acls
    case clientIDs = "client-ids"

    /// One item, as messages name it.
    package var noun: String {
        switch self {
        case .producerIDs: "producer id"
        case .transactionalIDs: "transactional id"
        case .groups: "group"
        case .acls: "ACL"
        case .clientIDs: "client id"
        }
    }

    /// The approximate memory of a small item, in bytes.
    var bytes: Int {
        switch self {
        case .producerIDs: 200
        case .transactionalIDs: 300
        case .groups: 800
        case .acls: 800
        case .clientIDs: 500
        }
    }

    /// The memory in bytes from which items without a limit are reported, unless a tenth of the
    /// node's memory is less.
    static let warningBytes = 128 << 20

    /// Returns the count from which the operator is warned (`many-items`). With a limit, that is
    /// 90% of it, or the count that takes half of the memory if that is less.
    ///
    /// - Parameter memoryBytes: the memory that the node may use.
    package func warningLevel(limit: Int?, memoryBytes: Int) -> Int {
        guard let limit else { return min(Self.warningBytes, memoryBytes / 10) / bytes }
        return min(limit - limit / 10, memoryBytes / 2 / bytes)
    }
}
