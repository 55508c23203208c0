import KafkaProtocol
import KafkaWire
public import NodeStatus

/// The delivery state of one group on one partition, held by the partition's leader (KIP-932).
///
/// The owner reads the log from `readOffset` and passes each batch to `admit`. A fetch calls
/// `select`, reads the selected records, and calls `acquire` for those that it can send. After each
/// call the owner sends `takeWrite` to the share coordinator, and it calls `advance` before each
/// operation and at `nextDeadlineMs`.
///
/// Backoff, key order and delays only decide whether an Available record may be acquired now. They
/// need no stored state of their own, so a new leader derives them from the log (ADR 39).
public struct SharePartition {
    /// The group's current configs.
    public private(set) var settings: ShareSettings
    /// The batches that have been read.
    public private(set) var batches: BatchIndex
    /// Increases whenever a fetch that found nothing might now find records.
    public private(set) var revision = 0
    /// The number of records whose lock has expired.
    public private(set) var lockTimeoutCount: Int64 = 0
    /// Whether the node's share-partitions have exhausted `martlet.share.memory.max`.
    public var isMemoryShort = false

    private(set) var window: RecordWindow
    private var writes = StateWrites()
    private var shares = MemberShares()
    /// The next batch, if the group's fixed delay has not passed for it.
    private(set) var undueBatch: (batch: IndexedBatch, dueMs: Int64)?
    private(set) var arrivals = ArrivalTimes()
    /// The offset after the last record for which a new load would derive a longer delay.
    private var shortenedDelaysEnd: Int64 = 0
    /// The number of unfinished offsets that the log start offset has passed.
    private(set) var expiredCount: Int64 = 0
    /// The number of records written to the dead-letter topic.
    private(set) var deadLetterCount: Int64 = 0

    /// Loads the stored state. Offsets that no range covers are Available, and records that have
    /// been delivered before wait for their whole backoff again.
    ///
    /// - Parameters:
    ///   - startOffset: at least 0 and below `Int64.max`.
    ///   - stored: the stored ranges, which must end below `Int64.max`.
    public init(
        startOffset: Int64, stored: [StoredRange], settings: ShareSettings, now: ClockReading
    ) {
        self.settings = settings
        var window = RecordWindow(startOffset: startOffset)
        let nowMs = now.monotonicMs
        for range in stored where !PlantedBug.shareIgnoredRanges.isPlanted {
            if PlantedBug.shareSkippedHole.isPlanted {
                let hole =
                    min(window.endOffset, range.offsets.lowerBound)..<range.offsets.lowerBound
                window.finish(hole, in: .all, nowMs: nowMs)
            }
            window.formCohort(range.offsets)
            window.update(range.offsets, in: .all) {
                $0.deliveryCount = max(0, range.deliveryCount)
                let wait = settings.backoff(after: $0.deliveryCount, at: $0.start)
                $0.makeAvailable(from: wait > 0 ? nowMs + wait : 0)
                guard range.state == .archiving else { return }
                $0.state = .archiving
                $0.isRejected = $0.deliveryCount < settings.deliveryCountLimit
            }
            if range.state.isFinished { window.finish(range.offsets, in: .all, nowMs: nowMs) }
        }
        self.window = window
        batches = BatchIndex(startOffset: window.startOffset)
        if let budget,
            stored.count(where: { $0.offsets.upperBound > window.startOffset }) > budget.used
        {
            writes.joinStretches(of: window)
        }
    }

    /// The first unfinished offset.
    public var startOffset: Int64 { window.startOffset }

    /// The number of ranges in memory, for metrics.
    public var rangeCount: Int { window.runs.count - 1 }

    /// The approximate memory use in bytes.
    public var memoryBytes: Int { window.memoryBytes + batches.memoryBytes }

    /// Whether discarding the share-partition would lose no lock, write or dead letter, and restart
    /// no wait. A load also restarts the waits that have already ended.
    public var isIdle: Bool {
        shares.count == 0 && writes.isIdle && window.lockedCount == 0 && !hasDeadLetters
            && (settings.backoffMs == 0 || window.runs.deliveredCount == 0)
            && shortenedDelaysEnd <= window.startOffset
    }

    /// The limit on the stored state; `nil` if Kafka's window bounds it. That takes a while after
    /// the extensions are disabled.
    var budget: RangeBudget? {
        let budget = RangeBudget(window.runs, limit: settings.maxStoredRanges)
        let isNeeded = settings.countsOnlyLocks || window.runs.gapCount > settings.maxRecordLocks
        return isNeeded ? budget : nil
    }

    // MARK: Configs, time and the log start

    /// Applies changed configs. Locks are kept; the log is read again if necessary.
    public mutating func configure(_ settings: ShareSettings) {
        guard settings != self.settings else { return }
        if !settings.readsLike(self.settings) {
            window.forgetKeysAndDelays()
            batches = BatchIndex(startOffset: window.startOffset)
            undueBatch = nil
        }
        if settings.countsOnlyLocks, budget == nil { writes.joinStretches(of: window) }
        self.settings = settings
        revision += 1
    }

    /// Records the end of the readable log, so that the fixed delays of all batches with future
    /// timestamps run concurrently.
    public mutating func noteLogEnd(_ offset: Int64, now: ClockReading) {
        guard settings.delayMs > 0, offset > startOffset else { return }
        arrivals.note(startOffset..<offset, delayMs: settings.delayMs, nowMs: now.monotonicMs)
    }

    /// The monotonic time in ms of the next call of `advance` or `takeWrite`; `Int64.max` for none.
    public var nextDeadlineMs: Int64 {
        min(window.runs.earliestMs, undueBatch?.dueMs ?? .max, writes.retryMs ?? .max)
    }

    /// Ends the locks and waits that are due, and drops the records below the log start offset.
    public mutating func advance(now: ClockReading, logStartOffset: Int64) {
        let nowMs = now.monotonicMs
        if logStartOffset > window.startOffset {
            let deleted = window.startOffset..<logStartOffset
            expiredCount += window.finish(deleted, in: .all, nowMs: nowMs)
            undueBatch = nil
            writes.startOffsetMoved()
            revision += 1
        }
        if let dueMs = undueBatch?.dueMs, dueMs <= nowMs {
            undueBatch = nil
            revision += 1
        }
        guard window.runs.earliestMs <= nowMs else { return }
        for offsets in window.takeDue(by: nowMs) {
            window.update(offsets, in: .only(.waiting)) { $0.makeAvailable(from: 0) }
            lockTimeoutCount += revokeLocks(offsets, nowMs: nowMs)
            revision += 1
        }
    }

    /// Counts a failed delivery for the acquired records in `offsets`. Returns their number.
    @discardableResult
    private mutating func revokeLocks(_ offsets: Range<Int64>, nowMs: Int64) -> Int64 {
        let settings = settings
        var count: Int64 = 0
        window.update(offsets, in: .only(.acquired)) { run in
            let state = settings.storedState(after: .release, deliveryCount: run.deliveryCount)
            writes.add(
                StoredRange(run.offsets, state, deliveryCount: run.deliveryCount),
                isAcknowledgement: false)
            count += run.count
            if state == .available {
                run.backOff(settings, nowMs: nowMs)
            } else {
                run.state = .finishing
            }
        }
        return count
    }

    // MARK: Members

    /// The number of members whose sessions include this share-partition.
    public var memberCount: Int { shares.count }

    /// Returns whether `member` has joined.
    public func hasMember(_ member: ShareMemberID) -> Bool { shares.contains(member) }

    /// Adds a member that fetches from this share-partition.
    public mutating func join(_ member: ShareMemberID) { shares.insert(member) }

    /// Removes a member. Returns whether it released records, which the next write stores.
    ///
    /// - Parameter releasing: whether its session has ended, so that its records are released. A
    ///   member that only stops fetching from this partition can still acknowledge them.
    @discardableResult
    public mutating func leave(_ member: ShareMemberID, releasing: Bool, now: ClockReading) -> Bool
    {
        shares.remove(member)
        revision += 1
        guard releasing else { return false }
        window.forgetSkips(heldBy: member)
        let held = window.offsets(heldBy: member)
        for offsets in held { revokeLocks(offsets, nowMs: now.monotonicMs) }
        return !held.isEmpty
    }

    // MARK: Reading ahead

    /// The offset from which the log is read next. Finished records are not read again.
    public var readOffset: Int64 {
        max(batches.endOffset, window.runs.run(atOrAfter: batches.endOffset).start)
    }

    /// Whether the owner may read more of the log.
    public var mayReadAhead: Bool { undueBatch == nil && readAheadLimit == nil }

    /// The bound that stops reading ahead, if any.
    var readAheadLimit: SharePartitionStatus.Limit? {
        guard settings.countsOnlyLocks else { return nil }
        let tracked = batches.endOffset - window.startOffset - window.finishedCount
        if tracked >= settings.lookAheadRecords { return .lookAhead }
        // Each share-partition may track as much as in Kafka, so that none stops the others.
        if isMemoryShort, tracked >= settings.maxRecordLocks { return .memory }
        return budget?.isExhausted == true && readOffset >= window.endOffset && tracked > 0
            ? .storedRanges : nil
    }

    /// Adds the batch that contains `readOffset` or follows it. Offsets without a record are
    /// finished. Returns `false` if the batch is not due yet; it must be passed again later.
    ///
    /// - Parameter records: the batch's records in offset order, which is an empty list for an
    ///   aborted batch; `nil` to treat every offset of the batch as a record.
    public mutating func admit(
        _ batch: IndexedBatch, records: [InspectedRecord]?, now: ClockReading
    ) -> Bool {
        if settings.delayMs > 0, records?.isEmpty != true {
            let from = arrivals.writeTime(of: batch, now: now)
            if from < batch.maxTimestamp {
                shortenedDelaysEnd = max(shortenedDelaysEnd, batch.offsets.upperBound)
            }
            let dueMs = now.dueMs(forWall: from.saturatingSum(settings.delayMs))
            guard dueMs == 0 else {
                undueBatch = (batch, dueMs)
                return false
            }
        }
        let start = window.startOffset
        let end = batch.offsets.upperBound
        let finishedCount = window.finishedCount
        var next = batches.endOffset
        guard next < end else { return true }
        if next < batch.offsets.lowerBound {
            // When the log is read again, members may hold records whose batch has been compacted
            // away. They are finished too, because a release would make them ready without a batch.
            skip(next..<batch.offsets.lowerBound, in: .deliverable, now)
            next = batch.offsets.lowerBound
        }
        var open = next..<next
        for record in records ?? [] where record.offset >= next {
            skip(next..<record.offset, now)
            next = record.offset + 1
            if record.offset >= open.upperBound {
                open = window.runs.run(atOrAfter: record.offset).offsets
            }
            guard record.offset >= open.lowerBound else { continue }
            let dueMs = now.dueMs(forWall: record.deliverAtMs)
            window.track(record.offset, keyHash: record.keyHash, dueMs: dueMs)
        }
        if records != nil { skip(next..<max(next, end), now) }
        batches.append(batch, runs: window.runs)
        // The write in flight does not count the skipped offsets, and may be the last one.
        if window.startOffset > start || (window.finishedCount > finishedCount && !writes.isIdle) {
            writes.startOffsetMoved()
        }
        return true
    }

    /// Finishes available records whose batches compaction has removed since they were read.
    public mutating func dropCompacted(_ offsets: Range<Int64>, now: ClockReading) {
        skip(offsets, now)
        writes.startOffsetMoved()
        revision += 1
    }

    private mutating func skip(
        _ offsets: Range<Int64>, in states: RecordRun.States = .available, _ now: ClockReading
    ) {
        guard !offsets.isEmpty else { return }
        let before = budget?.used
        window.finish(offsets, in: states, nowMs: now.monotonicMs)
        // The stored state must shrink with the budget that accounts for it.
        if let before, let budget, budget.used < before {
            writes.joinStretches(of: window, in: offsets)
        }
    }

    // MARK: Acquiring

    /// The number of further records that may be in flight; 0 or less at the limit.
    var freeLocks: Int64 {
        settings.maxRecordLocks
            - (settings.countsOnlyLocks
                ? window.lockedCount : window.endOffset - window.startOffset)
    }

    /// The lowest offset that is ready as far as the log has been read.
    public var firstReadyOffset: Int64 {
        var first = Int64.max
        window.runs.visit(.only(.ready)) {
            first = $0.start
            return false
        }
        return first
    }

    /// Returns `false` if no fetch can acquire a record below `logEndOffset` now.
    public func mayAcquire(below logEndOffset: Int64) -> Bool {
        let first = firstReadyOffset
        guard first < logEndOffset, first < batches.endOffset || mayReadAhead else { return false }
        return freeLocks > 0 || (!settings.countsOnlyLocks && first < window.endOffset)
    }

    /// Returns the records that `request` would acquire from the batches that have been read.
    public func select(_ request: AcquireRequest) -> Selection {
        var limits = Selector.Limits(target: min(request.maxRecords, freeLocks))
        limits.budget = budget
        limits.maximum = shares.maxRecordsPerFetch(maxLocks: settings.maxRecordLocks)
        if settings.countsOnlyLocks {
            limits.maximum = min(limits.maximum, freeLocks)
        } else if freeLocks <= 0 {
            limits.target = min(request.maxRecords, window.endOffset - firstReadyOffset)
            limits.endOffset = window.endOffset
        }
        if settings.isFair {
            let held = window.offsets(heldBy: request.member).reduce(0) { $0 + $1.count }
            let share = shares.maxRecordsPerMember(maxLocks: settings.maxRecordLocks)
            limits.maximum = min(limits.maximum, share - Int64(held))
        }
        guard limits.target > 0, limits.maximum > 0 else { return Selection() }
        return Selector.select(
            request, limits, deliveryCountLimit: settings.deliveryCountLimit, from: window.runs,
            batches: batches)
    }

    /// Locks the selected records for `member`. Nothing is written.
    public mutating func acquire(
        _ selection: Selection, for member: ShareMemberID, now: ClockReading
    ) {
        let deadline = now.monotonicMs + settings.lockDurationMs
        for part in selection.parts {
            if let end = part.cohortEnd { window.formCohort(part.offsets.lowerBound..<end) }
            window.update(part.offsets, in: .only(.ready)) {
                $0.state = .acquired
                $0.holder = member
                $0.timeMs = deadline
                $0.deliveryCount = part.deliveryCount
            }
        }
    }

    // MARK: Acknowledging

    /// Applies a member's acknowledgements, all or none. Returns whether their result is that of
    /// the next write that `takeWrite` returns; otherwise they have succeeded.
    ///
    /// - Throws: INVALID_RECORD_STATE if the member does not hold a record, or INVALID_REQUEST for
    ///   an offset that has never been in flight.
    public mutating func acknowledge(
        _ acknowledgements: Acknowledgements, from member: ShareMemberID, now: ClockReading
    ) throws(ShareError) -> Bool {
        let settings = settings
        let nowMs = now.monotonicMs
        try acknowledgements.check(
            against: window, member: member, allowsRenewal: settings.allowsRenewal)
        var count = Int64(0)
        var lockedAtMs = nowMs
        for item in acknowledgements.items {
            window.update(item.offsets, in: .only(.acquired)) { run in
                guard item.kind != .renew else {
                    run.timeMs = nowMs + settings.lockDurationMs
                    return
                }
                let state = settings.storedState(after: item.kind, deliveryCount: run.deliveryCount)
                writes.add(
                    StoredRange(run.offsets, state, deliveryCount: run.deliveryCount),
                    isAcknowledgement: true)
                run.state = .acknowledging
                run.isRejected = item.kind == .reject
                count += run.count
                lockedAtMs = min(lockedAtMs, run.timeMs - settings.lockDurationMs)
            }
            if PlantedBug.shareEarlyKey.isPlanted {
                window.freeKeys(of: item.offsets, nowMs: nowMs)
            }
        }
        shares.recordWork(count: count, heldMs: nowMs - lockedAtMs)
        return count > 0 && !PlantedBug.shareEarlyAck.isPlanted
    }

    /// Returns the next write for the share coordinator, unless one is in flight or none is due.
    /// The owner must report its result with `writeFinished`.
    public mutating func takeWrite(now: ClockReading) -> StateWrite? {
        writes.take(window, joinsFinished: budget != nil, nowMs: now.monotonicMs)
    }

    /// Applies the result of the write in flight. After a failure, acknowledged records are
    /// acquired again until their original lock expires.
    public mutating func writeFinished(isCommitted: Bool, now: ClockReading) {
        let settings = settings
        let nowMs = now.monotonicMs
        for change in writes.finish(isCommitted: isCommitted, nowMs: nowMs) {
            let offsets = change.range.offsets
            if !isCommitted {
                window.update(offsets, in: .only(.acknowledging)) {
                    $0.state = .acquired
                    $0.isRejected = false
                }
            } else if change.range.state.isFinished {
                window.finish(offsets, in: .beingWritten, nowMs: nowMs)
            } else if change.range.state == .archiving {
                window.update(offsets, in: .beingWritten) { $0.state = .archiving }
            } else if change.isAcknowledgement {
                window.update(offsets, in: .only(.acknowledging)) {
                    $0.backOff(settings, nowMs: nowMs)
                }
            }
        }
        revision += 1
    }

    // MARK: Operators

    /// Applies an operator's command to one record. Returns whether its result is that of the next
    /// write that `takeWrite` returns; otherwise it has succeeded.
    ///
    /// - Throws: INVALID_RECORD_STATE with the reason why the command does not apply.
    public mutating func perform(
        _ command: RecordCommand, at offset: Int64, logEndOffset: Int64
    ) throws(ShareError) -> Bool {
        if let problem = problem(with: command, at: offset, logEndOffset: logEndOffset) {
            throw ShareError(.invalidRecordState, "The record at offset \(offset) \(problem).")
        }
        revision += 1
        guard command == .skip else {
            window.update(offset..<offset + 1, in: .only(.waiting)) { $0.makeAvailable(from: 0) }
            shortenedDelaysEnd = max(shortenedDelaysEnd, offset + 1)
            return false
        }
        let run = window.runs.run(atOrAfter: offset)
        if run.state == .acquired { window.noteSkip(of: offset, heldBy: run.holder) }
        window.update(offset..<offset + 1, in: .all) {
            $0.state = .finishing
            $0.deliveryCount = max(1, $0.deliveryCount)
            writes.add(
                StoredRange($0.offsets, .archived, deliveryCount: $0.deliveryCount),
                isAcknowledgement: false)
        }
        return true
    }

    // MARK: Dead letters

    /// Whether records are waiting to be written to the dead-letter topic.
    public var hasDeadLetters: Bool { window.runs.total(.archiving) > 0 }

    /// Returns the first `limit` records that are to be written to the dead-letter topic.
    public func deadLetters(limit: Int) -> [DeadLetter] {
        var letters: [DeadLetter] = []
        window.runs.visit(.only(.archiving)) { run in
            for offset in run.offsets.prefix(limit - letters.count) {
                letters.append(
                    DeadLetter(
                        offset: offset, deliveryCount: run.deliveryCount, isRejected: run.isRejected
                    ))
            }
            return letters.count < limit
        }
        return letters
    }

    /// Archives records that `deadLetters` returned.
    ///
    /// - Parameter areWritten: `false` if the group no longer has a dead-letter topic.
    public mutating func archive(_ letters: [DeadLetter], areWritten: Bool) {
        if areWritten { deadLetterCount += Int64(letters.count) }
        for letter in letters {
            window.update(letter.offset..<letter.offset + 1, in: .only(.archiving)) { run in
                run.state = .finishing
                writes.add(
                    StoredRange(run.offsets, .archived, deliveryCount: run.deliveryCount),
                    isAcknowledgement: false)
            }
        }
    }
}

extension ShareSettings {
    fileprivate func storedState(
        after kind: Acknowledgement.Kind, deliveryCount: Int16
    ) -> StoredRange.State {
        switch kind {
        case .accept: .acknowledged
        case .gap: .archived
        case .release where deliveryCount < deliveryCountLimit, .renew: .available
        case .release, .reject: deadLetterTopic == nil ? .archived : .archiving
        }
    }
}

extension RecordRun {
    fileprivate mutating func backOff(_ settings: ShareSettings, nowMs: Int64) {
        let wait = settings.backoff(after: deliveryCount, at: start)
        makeAvailable(from: wait > 0 ? nowMs + wait : 0)
    }
}
