/// The state of a transactional id.
///
///     empty, completeCommit, completeAbort → ongoing                (partitions are added)
///     ongoing → prepareCommit → completeCommit                      (EndTxn, then all markers)
///     ongoing → prepareAbort → completeAbort                        (EndTxn, timeout or fencing)
///     empty, completeCommit, completeAbort → prepareAbort           (empty abort, KIP-890)
///     empty, completeCommit, completeAbort → empty                  (InitProducerId)
///
/// The raw values are those of the log.
public enum TransactionState: Int8, CaseIterable, Sendable {
    case empty = 0
    case ongoing = 1
    /// The outcome is durable and final, and the markers are being written.
    case prepareCommit = 2
    case prepareAbort = 3
    case completeCommit = 4
    case completeAbort = 5
    /// The id has expired. Kafka uses this state while it writes the tombstone; Martlet never stays
    /// in it.
    case dead = 6
    /// The producer of an open transaction is being fenced. Martlet combines this step with
    /// `prepareAbort`.
    case prepareEpochFence = 7

    /// The name in DescribeTransactions and ListTransactions.
    public var name: String {
        switch self {
        case .empty: "Empty"
        case .ongoing: "Ongoing"
        case .prepareCommit: "PrepareCommit"
        case .prepareAbort: "PrepareAbort"
        case .completeCommit: "CompleteCommit"
        case .completeAbort: "CompleteAbort"
        case .dead: "Dead"
        case .prepareEpochFence: "PrepareEpochFence"
        }
    }

    /// Creates the state with that name.
    public init?(name: String) {
        guard let state = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = state
    }

    /// Whether the state can appear in the log.
    var isLogged: Bool { rawValue <= Self.completeAbort.rawValue }
    /// Whether markers are being written.
    var isPrepared: Bool { self == .prepareCommit || self == .prepareAbort }
}
