/// Identifies the task that has appended a record. A later task can get the same value.
package struct SenderID: Hashable, Sendable {
    private let value: Int

    /// Creates an ID from a number that no other running task has.
    package init(_ value: Int) { self.value = value }
}

/// The failures of records without a callback, until flushes have reported them (ADR 75).
///
/// A failure is reported by the next flush of any task, by each flush that is in progress, and by
/// the next flush of each task that had a record in the batch.
package struct UnreportedFailures {
    /// How long a task can still get a failure that another task has got. Afterwards, its ID
    /// probably belongs to a later task.
    static let retention = Duration.seconds(600)

    /// The number of failures so far. A flush reads it when it starts.
    package private(set) var count = 0
    private var latest: ClientError?
    /// The first failure that no flush has reported.
    private var unclaimed: ClientError?
    /// When a flush last took `unclaimed`.
    private var claimedAt: ClientInstant?
    private var bySender: [SenderID: ClientError] = [:]

    /// Records the failure of a batch.
    mutating func record(_ error: ClientError, of senders: [SenderID]) {
        guard !senders.isEmpty else { return }
        count += 1
        latest = error
        unclaimed = unclaimed ?? error
        for sender in senders where bySender[sender] == nil { bySender[sender] = error }
    }

    /// Returns the failure that a finished flush must throw.
    ///
    /// - Parameter start: `count` at the start of the flush.
    package mutating func take(for sender: SenderID, since start: Int, now: ClientInstant)
        -> ClientError?
    {
        let first = unclaimed.take()
        if first != nil {
            claimedAt = now
        } else if let claimedAt, now - claimedAt >= Self.retention {
            bySender = [:]
        }
        return bySender.removeValue(forKey: sender) ?? first ?? (count > start ? latest : nil)
    }

    /// Forgets the failures, because their transaction was aborted.
    package mutating func removeAll() {
        unclaimed = nil
        bySender = [:]
    }
}
