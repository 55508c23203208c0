import KafkaRecords
import KafkaWire

/// Tracks transactions while the cleaner scans a log in offset order (KIP-98).
///
/// Aborted transactions come from an `AbortScan`, because an abort marker follows the
/// data that it aborts. A transaction counts as seen while any of its batches remains. Its marker
/// must be retained for that long, or consumers would treat the data as undecided or committed.
struct CleanedTransactions {
    private struct Aborted {
        var entry: AbortedTransaction
        var isSeen = false
    }

    /// Aborted transactions that start later in the log, in reverse order.
    private var upcoming: [AbortedTransaction] = []
    private var aborted: [ProducerID: Aborted] = [:]
    /// Producers with a transaction in progress at the scan position that is not among the
    /// aborted ones, and is therefore committed.
    private var committed: Set<ProducerID> = []

    /// Adds the aborted transactions of the part of the log that is scanned next. Duplicate
    /// entries are allowed.
    mutating func add(_ transactions: [AbortedTransaction]) {
        upcoming += transactions.filter { aborted[$0.producerID]?.entry != $0 }
        upcoming.sort { ($0.firstOffset, $0.producerID) > ($1.firstOffset, $1.producerID) }
    }

    /// Processes a data batch. Returns true if it belongs to an aborted transaction and must be
    /// dropped.
    mutating func isAborted(_ batch: RecordBatchHeader) -> Bool {
        begin(upTo: batch.lastOffset)
        guard batch.isTransactional, !PlantedBug.revivedAbort.isPlanted else { return false }
        // If the scan starts mid-log, the list also has transactions that have already ended.
        if let found = aborted[batch.producerID], found.entry.lastOffset > batch.lastOffset {
            aborted[batch.producerID]?.isSeen = true
            return true
        }
        committed.insert(batch.producerID)
        return false
    }

    /// How the cleaner handles a transaction marker.
    struct Marker: Equatable {
        /// Whether its transaction has no data left, so it can be removed after its delete horizon.
        var isEmpty: Bool
        /// The aborted transaction to add to the cleaned segment's transaction index, if it still
        /// has records.
        var listed: AbortedTransaction?
    }

    /// Processes a control batch. `type` is `nil` for a batch that was emptied earlier.
    mutating func end(_ batch: RecordBatchHeader, type: ControlRecordType?) -> Marker {
        begin(upTo: batch.lastOffset)
        switch type {
        case .abort:
            let transaction = aborted.removeValue(forKey: batch.producerID)
            guard let transaction, transaction.isSeen else { return Marker(isEmpty: true) }
            return Marker(isEmpty: false, listed: transaction.entry)
        case .commit:
            return Marker(isEmpty: committed.remove(batch.producerID) == nil)
        case .leaderChange, .snapshotHeader, .snapshotFooter, .kraftVersion, .kraftVoters:
            return Marker(isEmpty: false)
        case nil:
            return Marker(isEmpty: batch.recordCount == 0)
        }
    }

    private mutating func begin(upTo offset: Offset) {
        while let next = upcoming.last, next.firstOffset <= offset {
            upcoming.removeLast()
            let known = aborted[next.producerID]?.entry.lastOffset ?? Offset(-1)
            if known < next.firstOffset { aborted[next.producerID] = Aborted(entry: next) }
        }
    }
}
