import KafkaRecords
public import KafkaWire
public import LogStorage

/// The follower side of replication.
extension PartitionReplica {
    /// The position from which a follower fetches.
    public struct FetchPosition: Equatable, Sendable {
        public var offset: Offset
        /// The epoch of the last record, which the leader uses to detect divergence; `.none` after
        /// `disputesDivergence`.
        public var lastEpoch: LeaderEpoch
        public var logStartOffset: Offset
        /// The log start offset to report. The leader treats it as durable.
        package var storedStartOffset = Offset.zero
    }

    /// Returns whether this replica follows `leader` in `epoch`.
    public func follows(_ leader: BrokerID, in epoch: LeaderEpoch) -> Bool {
        role == .follower(of: leader, epoch)
    }

    /// Returns the next fetch position, or `nil` if the log is not yet synced, in which case
    /// `ticket` is woken once it is.
    ///
    /// The leader treats the fetch offset as the end of this replica's durable records.
    public func fetchPosition(durability: Durability, ticket: WaitTicket) -> FetchPosition? {
        guard isSynced(durability: durability) else {
            sometimes(.followerAwaitsSync)
            waiters.awaitSync(log.logEndOffset, ticket)
            return nil
        }
        return position
    }

    /// The position at the log end, whether or not it is on disk.
    public var position: FetchPosition {
        FetchPosition(
            offset: log.logEndOffset,
            lastEpoch: log.latestEpoch == lastTruncation?.disputedEpoch ? .none : log.latestEpoch,
            logStartOffset: log.logStartOffset, storedStartOffset: log.storedStartOffset)
    }

    /// Returns whether the whole log is durable under `durability`.
    public func isSynced(durability: Durability) -> Bool {
        held(durability) >= log.logEndOffset && !log.hasUnrecordedGaps
    }

    /// Whether the follower is outside the ISR and lacks committed records, so that no producer
    /// waits for its syncs. A change of role resets it.
    package var isCatchingUp: Bool {
        get { laggingRole != nil && laggingRole == role }
        set { laggingRole = newValue ? role : nil }
    }

    /// Appends batches fetched from the leader of `epoch`.
    ///
    /// Batches of a later epoch are skipped, because the leader's log may have changed since it
    /// built the response (KAFKA-18723). An empty log may start in the middle of the first batch.
    public func appendAsFollower(
        _ batches: RawSpan, epoch: LeaderEpoch
    ) throws(AppendError) {
        let start = log.logStartOffset
        if log.logEndOffset == start, let first = try? RecordBatchHeader(batches, at: 0),
            first.baseOffset >= .zero, first.baseOffset < start, first.nextOffset > start
        {
            sometimes(.followerBeginsInBatch)
            do throws(LogError) {
                try log.truncateFullyAndStart(at: first.baseOffset)
            } catch {
                throw AppendError(error)
            }
            truncated()
        }
        _ = try log.appendReplicated(batches, upToEpoch: epoch)
    }

    /// Adopts the leader's high watermark and log start offset, capped by this log. Returns the
    /// requests to wake.
    public func learn(
        highWatermark leaders: Offset, logStartOffset: Offset
    ) throws(LogError) -> Wakes {
        isCoveredByIsr = true
        let reached = min(leaders, log.logEndOffset)
        leadersHighWatermark = reached
        var hasMoved = false
        if reached > highWatermark {
            highWatermark = reached
            hasMoved = true
        }
        let start = min(logStartOffset, highWatermark)
        if start > log.logStartOffset {
            sometimes(.followerLearnsStart)
            try log.deleteRecords(before: start)
        }
        return hasMoved ? waiters.takeSatisfied(highWatermark) : []
    }

    // MARK: Truncation

    /// Returns the offset to truncate to, given the leader's diverging epoch and its end offset
    /// (KIP-101, KIP-279).
    ///
    /// If this log does not contain that epoch, it is truncated to the end of the latest earlier
    /// one, and the next fetch continues the search.
    public func truncationOffset(divergingEpoch epoch: LeaderEpoch, endOffset: Offset) -> Offset {
        guard endOffset >= .zero else { return highWatermark }
        let end = log.logEndOffset
        guard epoch != .none else { return min(endOffset, end) }
        let (own, ownEnd) = log.endOffset(forEpoch: epoch)
        if own == .none {
            return min(endOffset, end)
        }
        if PlantedBug.oneStepTruncation.isPlanted { return min(endOffset, end) }
        if own == epoch {
            sometimes(.followerTruncatedByEpoch)
            return min(ownEnd, endOffset, end)
        }
        return min(ownEnd, end)
    }

    /// The last truncation of a follower in its current leader epoch.
    struct LastTruncation {
        /// The log end offset after it. The current leader has sent all later records.
        let end: Offset
        /// The epoch about which the leader has reported a false divergence since.
        var disputedEpoch: LeaderEpoch?
    }

    /// Returns whether a reported divergence would only remove records that this leader has sent
    /// since the last truncation. A leader's log only grows within an epoch, unless a link copies
    /// it, so the leader's epoch history is wrong. Fetches then omit the log's last epoch.
    package func disputesDivergence(epoch: LeaderEpoch, endOffset: Offset) -> Bool {
        guard let last = lastTruncation, !log.config.access.isLinked else { return false }
        let target = truncationOffset(divergingEpoch: epoch, endOffset: endOffset)
        guard last.end <= target, target < log.logEndOffset else { return false }
        lastTruncation?.disputedEpoch = log.latestEpoch
        return true
    }

    /// Prepares a truncation by marking the records from `offset` as not flushed. Returns whether
    /// the recovery point must be checkpointed first, because recovery trusts everything below it.
    public func prepareTruncation(to offset: Offset) throws(LogError) -> Bool {
        flush = FlushProgress()
        return try log.prepareTruncation(to: offset)
    }

    /// Records that a follower has removed from its log and kept.
    package struct SetAsideRecords: Sendable {
        package let offsets: Range<Offset>
        /// The high watermark before. Records above it may be committed too.
        package let highWatermark: Offset
        package let files: SetAside
    }

    /// Plans to set aside the records from `offset`, unless they are proven to be uncommitted.
    ///
    /// The high watermark alone proves nothing: a follower's lags, and a checkpointed one even
    /// more.
    package func planSetAside(from offset: Offset) throws(LogError) -> SetAsideTruncation? {
        let isUncommitted = leaderEpoch == nil && hasCompleteLeader && offset >= highWatermark
        if isUncommitted || PlantedBug.deletedCommitted.isPlanted { return nil }
        return try log.planSetAside(from: offset)
    }

    /// Completes a planned truncation, whose copy must be done.
    package func truncate(_ planned: SetAsideTruncation) throws(LogError) -> SetAsideRecords? {
        let records = try log.truncate(planned).map {
            SetAsideRecords(offsets: planned.offsets, highWatermark: highWatermark, files: $0)
        }
        truncated()
        return records
    }

    /// Truncates the log to `offset`.
    ///
    /// - Throws: `corrupt` if that would delete committed records, which must be set aside first.
    public func truncate(to offset: Offset) throws(LogError) {
        if offset < highWatermark, try planSetAside(from: offset) != nil {
            throw .corrupt(
                "\(log.directory): a truncation to offset \(offset) would delete records below the "
                    + "high watermark \(highWatermark)")
        }
        try log.truncate(to: offset)
        truncated()
        if !log.config.access.isLinked { lastTruncation = LastTruncation(end: log.logEndOffset) }
    }

    /// Deletes the whole log and restarts it at `offset`, the leader's log start offset.
    public func truncateFullyAndStart(at offset: Offset) throws(LogError) {
        try log.truncateFullyAndStart(at: offset)
        truncated()
    }

    /// Deletes all local records and restarts the log after records that are in the remote store,
    /// which are committed. See `PartitionLog.restart`.
    package func restart(_ state: LogRestart, now: Int64) throws(LogError) {
        try log.restart(state, now: now)
        truncated()
    }

    private func truncated() {
        lastTruncation = nil
        highWatermark = min(max(highWatermark, log.localStartOffset), log.logEndOffset)
    }
}

extension AppendError {
    /// Converts a log error to an append error.
    init(_ error: LogError) {
        switch error {
        case .io(let cause), .failed(let cause): self = .io(cause)
        case .offsetOutOfRange, .corrupt, .separatedFromJournal:
            self = .kafka(error.kafkaError, "\(error)")
        }
    }
}
