import KafkaWire
public import ShareStatus

extension SharePartition {
    /// Fills in `status` for operators.
    ///
    /// - Parameter logEndOffset: the end of the records that the group may read.
    public func report(
        into status: inout SharePartitionStatus, logEndOffset: Int64, now: ClockReading
    ) {
        let runs = window.runs
        status.startOffset = startOffset
        status.inFlight = window.lockedCount
        status.blockedByKey = runs.total(.blocked)
        status.deadLettersPending = runs.total(.archiving)
        status.deadLettered = deadLetterCount
        status.expired = expiredCount
        let unfinished = logEndOffset - startOffset - window.finishedCount
        let available = max(
            0, unfinished - status.inFlight - status.deadLettersPending - runs.total(.finishing))
        let unread = max(0, logEndOffset - readOffset)
        status.waiting = min(
            available, runs.total(.waiting) + status.blockedByKey + (mayReadAhead ? 0 : unread))
        status.ready = available - status.waiting
        if freeLocks <= 0, status.ready > 0, !mayAcquire(below: logEndOffset) {
            status.limit = .recordLocks
        } else if unread > 0 {
            status.limit = readAheadLimit
        }
        guard unfinished > 0 else { return }
        let oldest = runs.first
        let batch = batches.batch(containing: oldest.start)
        status.oldestDeliveryCount = Int64(oldest.deliveryCount)
        if let timestamp = batch?.maxTimestamp ?? undueBatch?.maxTimestamp, timestamp >= 0 {
            status.oldestAgeMs = max(0, now.wallMs.saturatingDifference(timestamp))
        }
        status.oldestState =
            switch oldest.state {
            case .ready: batch == nil && undueBatch != nil ? .delayed : .ready
            case .waiting, .blocked: oldest.deliveryCount > 0 ? .backoff : .delayed
            case .acquired, .acknowledging, .finishing, .finished: .acquired
            case .archiving: .deadLetter
            }
    }
}
