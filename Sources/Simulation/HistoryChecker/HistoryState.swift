/// The known state of a record. Records are indexed in send order.
struct WriteState {
    var process: Int
    /// The record's index among those that its process sent.
    var sequence: Int
    var topic: String
    var transaction: Int?
    var isIdempotent: Bool
    var line: Int
    var failedLine: Int?
    var ack: (partition: Int32, offset: Int64, line: Int)?
    /// The position at which a reader first found the record.
    var found: (partition: Int32, offset: Int64, line: Int)?
    /// Whether a `read_committed` reader has seen the record.
    var isVisible = false
    /// The line at which a `read_committed` reader passed the record's offset without seeing it.
    var missedLine: Int?
}

struct TransactionState {
    enum End {
        case open
        case asked(commits: Bool)
        case ended(commits: Bool)
    }
    var name: String
    var line: Int
    var end = End.open
    var endLine: Int?
    var writes: [Int] = []
    /// Transactions whose records were read in this one, and the line of the first such read.
    var readFrom: [Int: Int] = [:]

    var isCommitted: Bool { if case .ended(true) = end { true } else { false } }
    /// Whether a commit was requested, so that `read_committed` readers may see the transaction's
    /// records.
    var mayBeVisible: Bool {
        switch end {
        case .open, .asked(false), .ended(false): false
        case .asked(true), .ended(true): true
        }
    }
    var outcome: String {
        switch end {
        case .open: "never ended"
        case .asked(let commits): commits ? "committed with an unknown outcome" : "to be aborted"
        case .ended(let commits): commits ? "committed" : "aborted"
        }
    }
}

/// The records that a reader received since one seek.
struct ReaderSession {
    var place: HistoryEvent.Place
    var isCommitted: Bool
    var start: Int64
    /// The reader's position: every offset below it was either delivered or absent.
    var position: Int64
    var positionLine: Int
    /// The line at which the reader learned that the log ends at `position`.
    var endLine: Int?
    /// The delivered offsets, in order.
    var delivered: [Int64] = []
}

struct PartitionID: Hashable, Comparable {
    var topic: String
    var partition: Int32
    static func < (a: PartitionID, b: PartitionID) -> Bool {
        (a.topic, a.partition) < (b.topic, b.partition)
    }
}

/// A partition's contents according to acknowledgements and reads.
struct PartitionState {
    var values: [Int64: (write: Int, line: Int)] = [:]
    var deletedBefore: Int64 = 0
}
