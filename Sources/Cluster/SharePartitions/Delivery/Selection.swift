/// The parameters of a ShareFetch request that decide which records it acquires.
public struct AcquireRequest: Equatable, Sendable {
    /// The member that acquires the records.
    public var member: ShareMemberID
    /// The number of records that the fetch still wants.
    public var maxRecords: Int64
    /// The preferred size of an acquired range.
    public var batchSize: Int64
    /// Whether `maxRecords` is strict (KIP-1206) instead of rounded up to the end of a batch.
    public var isRecordLimit: Bool

    /// Creates a request.
    public init(member: ShareMemberID, maxRecords: Int64, batchSize: Int64, isRecordLimit: Bool) {
        self.member = member
        self.maxRecords = maxRecords
        self.batchSize = batchSize
        self.isRecordLimit = isRecordLimit
    }
}

/// The records that a fetch would acquire, in offset order. It is valid until the share-partition
/// changes.
public struct Selection {
    /// Consecutive records with the same delivery count.
    public struct Part: Equatable, Sendable {
        /// The records' offsets.
        public var offsets: Range<Int64>
        /// The delivery count, including this delivery.
        public var deliveryCount: Int16
        /// For a first delivery, the end of the cohort that starts with this part.
        var cohortEnd: Int64?
    }

    /// The selected records.
    public fileprivate(set) var parts: [Part] = []
    /// The number of selected offsets.
    public fileprivate(set) var count: Int64 = 0
    /// Whether no more records would be selected if more of the log had been read.
    public fileprivate(set) var isComplete = true

    /// Drops the offsets from `end` on, because the response cannot contain their records.
    public mutating func truncate(to end: Int64) {
        parts.removeAll { $0.offsets.lowerBound >= end }
        if var last = parts.popLast() {
            last.offsets = last.offsets.lowerBound..<min(last.offsets.upperBound, end)
            last.cohortEnd = last.cohortEnd.map { min($0, end) }
            parts.append(last)
        }
        count = parts.reduce(0) { $0 + Int64($1.offsets.count) }
    }
}

/// Selects the ready records with the lowest offsets by Kafka's rules, within additional limits.
struct Selector {
    /// The limits on one selection.
    struct Limits {
        /// The number of records after which no further batch or cohort is started.
        var target: Int64
        /// The number of records that is never exceeded.
        var maximum = Int64.max
        /// The offset from which no record is selected.
        var endOffset = Int64.max
        /// The limit on first deliveries, if any.
        var budget: RangeBudget?
    }

    private let request: AcquireRequest
    private let limits: Limits
    private let deliveryCountLimit: Int16
    private var selection = Selection()
    /// The ready runs of the cohort that is being visited.
    private var cohort: [RecordRun] = []

    /// Returns the selection from the records that have been read.
    static func select(
        _ request: AcquireRequest, _ limits: Limits, deliveryCountLimit: Int16,
        from runs: RunTable, batches: BatchIndex
    ) -> Selection {
        var selector = Selector(
            request: request, limits: limits, deliveryCountLimit: deliveryCountLimit)
        let end = min(limits.endOffset, batches.endOffset)
        var budget = limits.budget
        runs.visit(.only(.ready)) { run in
            var run = run
            if run.start >= end || run.cohort != selector.cohort.first?.cohort {
                guard selector.takeCohort() else { return false }
            }
            let isCut = run.end > end
            run.end = min(end, run.start + (budget?.allowance(for: run, in: runs) ?? run.count))
            if run.start < run.end {
                budget?.spend(on: run)
                if run.cohort != 0 {
                    selector.cohort.append(run)
                } else if !selector.takeNew(run, batches) {
                    return false
                }
            }
            guard isCut else { return true }
            if selector.takeCohort() {
                selector.selection.isComplete = max(run.start, end) >= limits.endOffset
            }
            return false
        }
        return selector.selection
    }

    private var wantsMore: Bool { selection.count < min(limits.target, limits.maximum) }

    private mutating func add(_ offsets: Range<Int64>, _ count: Int16, cohortEnd: Int64? = nil) {
        selection.parts.append(.init(offsets: offsets, deliveryCount: count, cohortEnd: cohortEnd))
        selection.count += Int64(offsets.count)
    }

    // MARK: First deliveries

    /// Selects records that have never been in flight. Returns whether to continue.
    private mutating func takeNew(_ run: RecordRun, _ batches: BatchIndex) -> Bool {
        var end = run.end
        var cohortEnd = run.end
        let wanted = limits.target - selection.count
        if run.count > wanted, let batch = batches.batch(containing: run.start + wanted - 1) {
            cohortEnd = min(run.end, batch.offsets.upperBound)
            end = request.isRecordLimit ? run.start + wanted : cohortEnd
        }
        let allowed = limits.maximum - selection.count
        if end - run.start > allowed {
            end = run.start + allowed
            // Prefer a batch boundary, so that the next fetch need not send the same batch again.
            if let boundary = batches.batch(containing: end)?.offsets.lowerBound,
                boundary >= run.start, 2 * (end - boundary) <= limits.maximum
            {
                end = boundary
            }
            if end > run.start { add(run.start..<end, 1, cohortEnd: end) }
            return false
        }
        var start = run.start
        let size = max(1, request.batchSize)
        while !request.isRecordLimit, end - start > size,
            let cut = batches.batch(containing: start + size - 1)?.offsets.upperBound, cut < end
        {
            add(start..<cut, 1, cohortEnd: cut)
            start = cut
        }
        add(start..<end, 1, cohortEnd: cohortEnd)
        return wantsMore
    }

    // MARK: Redeliveries

    /// Selects from the collected runs of one cohort. Returns whether to continue.
    ///
    /// Records that have failed often are suspect. They are not mixed with other cohorts, each
    /// further delivery takes half as many, and the last one is of a single record. That way a
    /// record that crashes its consumer does not exhaust the deliveries of its neighbours.
    private mutating func takeCohort() -> Bool {
        guard !cohort.isEmpty else { return true }
        defer { cohort.removeAll(keepingCapacity: true) }
        let suspectCount = max(2, (deliveryCountLimit + 1) / 2)
        let isSuspect = cohort.contains { $0.deliveryCount >= suspectCount }
        guard !isSuspect || selection.count == 0 else { return false }
        var maximum = request.isRecordLimit ? min(limits.target, limits.maximum) : limits.maximum
        var isHalved = false
        for run in cohort where selection.count < maximum {
            if deliveryCountLimit > 2, run.deliveryCount == deliveryCountLimit - 1 {
                if selection.count == 0 { add(run.start..<run.start + 1, deliveryCountLimit) }
                return false
            }
            if !isHalved, run.deliveryCount >= suspectCount {
                isHalved = true
                let part = max(1, Int64(run.cohortSize) >> (run.deliveryCount - suspectCount + 1))
                if part > selection.count { maximum = min(maximum, part) }
            }
            let count = min(run.count, maximum - selection.count)
            add(run.start..<run.start + count, min(run.deliveryCount, .max - 1) + 1)
        }
        return !isSuspect && wantsMore
    }
}
