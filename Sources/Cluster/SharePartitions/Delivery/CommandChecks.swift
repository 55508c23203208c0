import NodeStatus

extension SharePartition {
    /// Returns why `command` does not apply to a record, as a predicate, or `nil` if it does.
    func problem(with command: RecordCommand, at offset: Int64, logEndOffset: Int64) -> String? {
        guard offset >= 0, offset < logEndOffset else {
            return "does not exist: the group can read the offsets below \(logEndOffset)"
        }
        var record = window.runs.run(atOrAfter: offset)
        if record.start > offset { record.state = .finished }
        record.start = offset
        record.end = offset + 1
        switch (command, record.state) {
        case (_, .finished): return "is already finished"
        case (_, .acknowledging), (_, .finishing):
            return "has a state change in progress. Try again"
        case (.skip, _): return problem(withSkipping: record)
        case (.retry, .acquired): return "is held by a consumer"
        case (.retry, .archiving): return "is a dead letter. Redrive it once it has been written"
        case (.retry, .blocked):
            return "waits for an earlier record with its key. Retry or skip that record first"
        case (.retry, .ready) where record.deliveryCount == 0 && offset >= batches.endOffset:
            return "has not been read by the leader yet: it waits for a consumer, for "
                + "martlet.share.delay.ms or behind a limit"
        case (.retry, .ready), (.retry, .waiting): return nil
        }
    }

    private func problem(withSkipping record: RecordRun) -> String? {
        let remedy = "Finish or skip the oldest record, offset \(startOffset), first"
        // A stored range beyond Kafka's window would widen the window at the next load.
        if !settings.countsOnlyLocks, record.start >= window.endOffset,
            record.start - startOffset >= settings.maxRecordLocks
        {
            return "is beyond share.partition.max.record.locks. \(remedy)"
        }
        return budget?.allowance(for: record, in: window.runs) == 0
            ? "cannot be skipped at the limit of stored offset ranges. \(remedy)" : nil
    }
}
