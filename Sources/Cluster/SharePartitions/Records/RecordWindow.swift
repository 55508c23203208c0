import KafkaWire

/// The states of a share-partition's records, from the start offset on, and their order by key.
struct RecordWindow {
    private(set) var runs: RunTable
    private var keys = KeyChains()
    /// The first unfinished offset. It never decreases.
    private(set) var startOffset: Int64
    /// The offset after the highest one that has been in flight; at least `startOffset`.
    private(set) var endOffset: Int64
    /// The number of finished offsets above `startOffset`.
    private(set) var finishedCount: Int64 = 0
    /// The highest delivery count of any record so far.
    private(set) var highestDeliveryCount: Int16 = 1
    private var lastCohort: UInt32 = 0
    /// The holders of records that an operator has skipped. They may still acknowledge them,
    /// because a rejection would fail their other acknowledgements too.
    private var skippedLocks: [Int64: ShareMemberID] = [:]
    /// An empty array whose storage `finish` reuses.
    private var spareOffsets: [Int64] = []

    init(startOffset: Int64) {
        runs = RunTable(start: startOffset)
        self.startOffset = startOffset
        endOffset = startOffset
    }

    /// The number of records that members hold.
    var lockedCount: Int64 { runs.total(.acquired) + runs.total(.acknowledging) }

    /// The approximate memory use in bytes, including spare capacity.
    var memoryBytes: Int { runs.count * 2 * MemoryLayout<RecordRun>.stride + keys.memoryBytes }

    /// Applies `change` to the records in `offsets` that are in `states`. It must not finish them.
    mutating func update(
        _ offsets: Range<Int64>, in states: RecordRun.States, _ change: (inout RecordRun) -> Void
    ) {
        var highest = highestDeliveryCount
        runs.update(offsets, in: states) {
            change(&$0)
            highest = max(highest, $0.deliveryCount)
        }
        highestDeliveryCount = highest
    }

    /// Makes the records in `offsets` a new cohort, which counts as in flight from now on.
    mutating func formCohort(_ offsets: Range<Int64>) {
        lastCohort = lastCohort == .max ? 1 : lastCohort + 1
        let cohort = lastCohort
        runs.update(offsets, in: .all) {
            $0.cohort = cohort
            $0.cohortSize = Int32(clamping: offsets.count)
        }
        endOffset = max(endOffset, offsets.upperBound)
    }

    /// Finishes the records in `offsets` that are in `states`, frees their keys and advances the
    /// start offset. Returns their number.
    @discardableResult
    mutating func finish(_ offsets: Range<Int64>, in states: RecordRun.States, nowMs: Int64)
        -> Int64
    {
        var count: Int64 = 0
        var freed: [Int64] = []
        swap(&freed, &spareOffsets)
        runs.update(offsets, in: states) { run in
            run.state = .finished
            count += run.count
            keys.finish(run.offsets, freed: &freed)
        }
        unblock(freed, nowMs: nowMs)
        freed.removeAll(keepingCapacity: freed.count <= 1024)
        spareOffsets = freed
        let first = runs.first.start
        finishedCount += count - (first - startOffset)
        startOffset = first
        endOffset = max(endOffset, first)
        return count
    }

    /// Frees the keys of records without finishing them, which only a planted bug does.
    mutating func freeKeys(of offsets: Range<Int64>, nowMs: Int64) {
        var freed: [Int64] = []
        keys.finish(offsets, freed: &freed)
        unblock(freed, nowMs: nowMs)
    }

    private mutating func unblock(_ offsets: [Int64], nowMs: Int64) {
        for offset in offsets {
            runs.update(offset..<offset + 1, in: .only(.blocked)) {
                let isDue = $0.timeMs <= nowMs || PlantedBug.shareIgnoredDelay.isPlanted
                $0.makeAvailable(from: isDue ? 0 : $0.timeMs)
            }
        }
    }

    /// Applies the key and the delay of an unfinished record that has just been read.
    ///
    /// - Parameter dueMs: the monotonic time of its earliest delivery; 0 for none.
    mutating func track(_ offset: Int64, keyHash: UInt64?, dueMs: Int64) {
        var isFirst = true
        if let keyHash { isFirst = keys.append(offset, hash: keyHash) }
        guard !isFirst || dueMs > 0 else { return }
        runs.update(offset..<offset + 1, in: .available) {
            $0.timeMs = max($0.timeMs, dueMs)
            $0.state = isFirst ? .waiting : .blocked
        }
    }

    /// Discards the effects of `track`, before the records are read again.
    mutating func forgetKeysAndDelays() {
        keys = KeyChains()
        runs.update(startOffset..<Int64.max, in: [.waiting, .blocked]) {
            $0.makeAvailable(from: $0.deliveryCount > 0 ? $0.timeMs : 0)
        }
    }

    /// Returns the offsets whose lock or wait has ended. The caller must change their state.
    mutating func takeDue(by nowMs: Int64) -> [Range<Int64>] { runs.takeDue(by: nowMs) }

    /// Returns the offsets that `member` holds, except those that it has acknowledged.
    func offsets(heldBy member: ShareMemberID) -> [Range<Int64>] {
        var held: [Range<Int64>] = []
        runs.visit(.only(.acquired)) {
            if $0.holder == member || PlantedBug.shareForeignRelease.isPlanted {
                held.append($0.offsets)
            }
            return true
        }
        return held
    }

    /// Returns whether `member` holds all of `offsets`, which must be below `endOffset`.
    func isHeld(_ offsets: Range<Int64>, by member: ShareMemberID) -> Bool {
        var next = offsets.lowerBound
        while next < offsets.upperBound {
            let run = runs.run(atOrAfter: next)
            let isHeld = run.start <= next && run.state == .acquired && run.holder == member
            guard isHeld || skippedLocks[next] == member else { return false }
            next = isHeld ? run.end : next + 1
        }
        return true
    }

    /// Records that an operator has skipped a record that `member` holds.
    mutating func noteSkip(of offset: Int64, heldBy member: ShareMemberID) {
        skippedLocks[offset] = member
    }

    /// Forgets the skipped records of a member whose session has ended.
    mutating func forgetSkips(heldBy member: ShareMemberID) {
        if !skippedLocks.isEmpty { skippedLocks = skippedLocks.filter { $0.value != member } }
    }
}
