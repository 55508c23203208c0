package import KafkaWire

extension PartitionReplica {
    /// The replication state of records that this replica appended as leader.
    package enum AppendOutcome: Sendable {
        /// The replica still leads, and the high watermark has not passed the records.
        case pending
        case committed
        /// The replica stopped leading first. The next leader may or may not have the records.
        case unknown
    }

    /// Returns the outcome of an append that ends before `end`.
    ///
    /// The high watermark alone does not decide it. Before a delayed request resumes, a former
    /// leader may truncate the records, and commit the next leader's records at the same offsets.
    ///
    /// - Parameter stepDowns: The value of `stepDowns` at the time of the append.
    package func outcome(ofAppendEndingAt end: Offset, stepDowns: Int) -> AppendOutcome {
        guard stepDowns == self.stepDowns else {
            let wasCommitted = stepDowns + 1 == self.stepDowns && end <= highWatermarkAtStepDown
            return wasCommitted ? .committed : .unknown
        }
        if highWatermark >= end { return .committed }
        return leaderEpoch == nil ? .unknown : .pending
    }
}
