import KafkaWire
public import NodeStatus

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
        let withheld = withheldCount(below: mayReadAhead ? logEndOffset : batches.endOffset)
        let limited = withheld + (mayReadAhead ? 0 : unread)
        status.waiting = min(available, runs.total(.waiting) + status.blockedByKey + limited)
        status.ready = available - status.waiting
        if freeLocks <= 0, status.ready > 0, !mayAcquire(below: logEndOffset) {
            status.limit = .recordLocks
        } else if withheld > 0 {
            status.limit = .storedRanges
        } else if unread > 0 {
            status.limit = readAheadLimit
        }
        guard unfinished > 0 else { return }
        let oldest = runs.first
        let batch = batches.batch(containing: oldest.start)
        status.oldestDeliveryCount = Int64(oldest.deliveryCount)
        if let known = batch ?? undueBatch?.batch, known.maxTimestamp >= 0 {
            let timestamp = arrivals.writeTime(of: known, now: now)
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

    /// Counts the ready records below `end` that the range budget keeps from being delivered.
    private func withheldCount(below end: Int64) -> Int64 {
        guard let budget, budget.isExhausted else { return 0 }
        var count: Int64 = 0
        window.runs.visit(.only(.ready)) { run in
            guard run.start < end else { return false }
            if budget.allowance(for: run, in: window.runs) == 0 {
                count += min(run.end, end) - run.start
            }
            return true
        }
        return count
    }
}
