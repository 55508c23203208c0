import SharePartitions

/// The reason why dead letters were not written, with the remedy.
package struct DeadLetterFailure: Error {
    let reason: String
    /// Whether the next attempt is expected to succeed without an operator's help.
    let isRoutine: Bool

    package init(reason: String, isRoutine: Bool = false) {
        self.reason = reason
        self.isRoutine = isRoutine
    }
}

/// The attempts of one share-partition to write its dead letters. One is in flight at a time, and a
/// failed one is repeated for as long as the records are in the Archiving state.
struct DeadLetterProgress {
    /// The maximum number of dead letters in one attempt.
    static let maxRecords = 500
    /// The pause after a failed attempt, in ms.
    static let retryBackoffMs: Int64 = 1000

    private var isInFlight = false
    /// The monotonic time in ms of the next attempt after a failure.
    private(set) var retryMs: Int64?
    /// The reason why the last attempt failed.
    private(set) var failure: String?
    private(set) var attempts = 0
    private(set) var failures = 0

    /// Starts an attempt if one is due. Returns whether it did.
    mutating func start(nowMs: Int64) -> Bool {
        guard !isInFlight, retryMs ?? nowMs <= nowMs else { return false }
        isInFlight = true
        retryMs = nil
        attempts += 1
        return true
    }

    /// Ends the attempt in flight. Returns the reason for a failure that differs from the last.
    mutating func finish(_ result: Result<[DeadLetter], DeadLetterFailure>, nowMs: Int64) -> String?
    {
        isInFlight = false
        guard case .failure(let error) = result else {
            failure = nil
            return nil
        }
        retryMs = nowMs + (error.isRoutine ? Self.retryBackoffMs / 10 : Self.retryBackoffMs)
        guard !error.isRoutine else { return nil }
        failures += 1
        defer { failure = error.reason }
        return failure == error.reason ? nil : error.reason
    }

    /// Forgets the last failure, because no dead letter is left.
    mutating func clearFailure() {
        failure = nil
        retryMs = nil
    }
}
