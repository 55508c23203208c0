import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus

/// One linked partition that this broker leads. Its position is the end of its log.
///
/// It is `routing` until it knows the source's leader, and then `ready` to fetch. If its log may
/// differ from the source's, it is `comparing` first, and `cutting` if records must be removed.
/// It is `aligned` once it has nothing to remove in that phase, and `stopped` if only an operator
/// can decide. `CopyState.after` has all transitions.
///
/// - Records are appended only in `ready(.fetch)`, which a divergence leaves until a comparison
///   has matched. Otherwise a source that was truncated would continue another history here.
/// - Topic IDs and leader epochs cannot reveal every other history. So each interruption counts as
///   a divergence, and the comparison includes the last records (`TailComparison`).
/// - A cut starts only in `comparing` and is followed by another comparison, so no records are
///   removed, or kept, on the evidence of bounds that describe an earlier log.
/// - Only a new revision or local leader epoch ends `stopped`. Neither new metadata nor a
///   transient error can hide the cause, or resume a copy that would lose records.
/// - A restart changes `generation`, and a result of an earlier one is ignored. A slow response
///   could otherwise cut a log that has since been promoted, or led by another broker.
final class CopiedPartition {
    /// The next thing that the partition needs.
    enum Need: Equatable {
        /// The source's leader, from new metadata.
        case route
        /// A local leader epoch of at least this value.
        case epoch(Int32)
        case comparison(SourceCluster.Leader)
        case records(SourceCluster.Leader)
        /// It is busy, stopped, aligned, or no longer copied.
        case nothing
    }

    private(set) var leader: LocalLeader
    private(set) var state: LinkedTopic
    /// Changes whenever results of earlier requests must be ignored.
    private(set) var generation = 0
    private let context: LinkContext
    private var copy = CopyState.routing(.fetch)
    private var end = Offset.zero
    private var lastEpoch = LeaderEpoch.none
    /// Whether the log was just positioned, so that it may still follow the source's start.
    private var isNew = false
    private var sourceStart = Offset.zero
    private var backlog = Backlog()
    private var continuity = FetchContinuity()
    private var stall = Stall()
    var tombstones = TombstoneLifetime()
    private var firstCopy = FirstCopy.complete
    /// Whether the source has shown that it keeps no leader epochs for some of the log.
    private var sourceLacksEpochs = false
    /// Whether the source has rejected the offset or the epoch of the last fetch.
    private var isRejected = false
    /// If the next batch is too large, the time of the next attempt (monotonic ms).
    private var oversizedUntilMs: Int64?
    /// The timestamp of the last copied batch, and the last time at the source's end (ms).
    private var recordMs = Int64(0)
    private var caughtUpMs = Int64(0)
    /// When the last fetch was sent (ms). A delayed response shows the source as it was then.
    private var requestedMs: Int64 = 0
    private var status: PartitionLinkStatus

    /// The time without a response after which a complete copy starts to age, in ms.
    private static let silenceMs: Int64 = 2000
    /// The interval of fetches for a batch that is too large, in ms. The source may delete it.
    private static let oversizedRetryMs: Int64 = 30_000

    init(_ leader: LocalLeader, _ state: LinkedTopic, _ context: LinkContext) {
        self.leader = leader
        self.state = state
        self.context = context
        status = PartitionLinkStatus(leader.partition, phase: state.phase)
        restart()
        if end <= startOffset { firstCopy = .starting }
    }

    var name: TopicPartition { leader.partition }

    /// Applies the current metadata.
    func update(_ leader: LocalLeader, _ state: LinkedTopic) {
        let isChanged = leader != self.leader || state.revision != self.state.revision
        if state.revision != self.state.revision { status.setAside = nil }
        if leader != self.leader { continuity.interrupt() }
        self.leader = leader
        self.state = state
        if isChanged { restart() }
    }

    private func restart() {
        generation += 1
        status.problem = nil
        backlog = Backlog()
        stall = Stall()
        oversizedUntilMs = nil
        sourceStart = .zero
        // The restart ends a pending comparison without a result.
        if copy.work == .comparison { continuity.interrupt() }
        locate()
        apply(.restarted(firstWork))
    }

    /// The work after a restart; `nil` if the log is aligned as it is.
    private var firstWork: CopyState.Work? {
        guard state.phase == .aligning else { return end < startOffset ? .comparison : .fetch }
        let alignment = state.alignment(of: name.partition)
        return alignment == nil || alignment == .requireEmpty ? nil : .comparison
    }

    private func apply(_ event: CopyState.Event) {
        guard let next = copy.after(event) else {
            preconditionFailure("\(name) cannot be \(event) while it is \(copy)")
        }
        copy = next
        if case .ready(.fetch, let source) = next, source.epoch == status.sourceEpoch { return }
        status.sourceEpoch = nil
    }

    private func locate() {
        (end, lastEpoch) =
            context.host.read(leader) { ($0.log.logEndOffset, $0.lastRecordEpoch) } ?? (end, .none)
    }

    private var startOffset: Offset { Offset(state.startOffset(of: name.partition)) }

    private var hasRecords: Bool { context.host.read(leader, \.hasRecords) == true }

    /// Whether the last records must be compared before the next fetch.
    private var isInDoubt: Bool {
        !continuity.holds(at: copy.source, context.host.now.monotonicMs) && hasRecords
    }

    // MARK: The source's leader

    var need: Need {
        guard state.phase.copies || state.phase == .aligning else { return .nothing }
        switch copy {
        case .routing: return .route
        case .ready(_, let source) where source.epoch > leader.epoch.rawValue:
            return .epoch(source.epoch)
        case .ready(.comparison, let source): return .comparison(source)
        case .ready(.fetch, let source):
            return context.host.now.monotonicMs < oversizedUntilMs ?? .min
                ? .nothing : .records(source)
        case .comparing, .cutting, .aligned, .stopped: return .nothing
        }
    }

    /// Applies the source's metadata.
    func route(to found: Result<SourceCluster.Leader, LinkFinding>) {
        guard state.phase.isCopy else { return }
        // An aligned partition requests no more metadata, which could withdraw a problem.
        if case .aligned = copy { return suspend(nil) }
        switch found {
        case .failure(let problem): suspend(problem)
        case .success(let found) where found.epoch < lastEpoch.rawValue && !isRecopied:
            suspend(
                LinkFinding(
                    .unavailable, "\(name)",
                    "The source reports leader epoch \(found.epoch), but the copy has reached "
                        + "\(lastEpoch). If the source was rolled back, recopy the topic."))
        case .success(let found): apply(.routed(found))
        }
    }

    private var isRecopied: Bool { state.alignment(of: name.partition) == .recopy }

    /// Waits for new metadata.
    func suspend(_ problem: LinkFinding?) {
        if case .stopped = copy { return }
        continuity.interrupt()
        apply(.suspended)
        if let problem { report(problem) }
    }

    private func report(_ problem: LinkFinding) {
        if problem.kind.stops, status.problem != problem { context.log(.error, "\(problem)") }
        status.problem = problem
    }

    private func stop(_ cause: LinkFinding) {
        apply(.stopped)
        report(cause)
    }

    // MARK: Fetching

    /// Returns the partition's part of a fetch; `nil` while too much is uncommitted, or if it now
    /// needs a comparison.
    func item(from source: SourceCluster.Leader, maxBytes: Int32) -> SourceSession.Item? {
        guard backlog.admits(end: end, { context.host.read(leader) { $0.highWatermark } }) else {
            note(.uncommitted)
            return nil
        }
        let needsComparison = isInDoubt
        continuity.requested(at: source, context.host.now.monotonicMs)
        guard !needsComparison else {
            apply(.diverged)
            return nil
        }
        requestedMs = context.host.now.wallMs
        // Such a source would reject every fetch that names an epoch.
        let epoch = sourceLacksEpochs ? LeaderEpoch.none : lastEpoch
        return .init(
            partition: name, leader: source, offset: end, lastEpoch: epoch, maxBytes: maxBytes)
    }

    /// Whether the source had later offsets at the last contact.
    var isBehind: Bool { end.rawValue < status.sourceEndOffset ?? 0 }
    /// Whether the last fetch failed, because the next batch is too large.
    var isOversized: Bool { oversizedUntilMs != nil }

    /// Records an attempt that has copied nothing.
    func note(_ cause: Stall.Cause) { stall.note(cause, context.host.now.monotonicMs) }

    /// Leaves the fetches for some time, because the next batch would fail them all.
    func postponeOversizedBatch() {
        if !isOversized { context.log(.warning, "\(oversizedBatch)") }
        oversizedUntilMs = context.host.now.monotonicMs + Self.oversizedRetryMs
    }

    private var oversizedBatch: LinkFinding {
        LinkFinding(
            .conflict, "\(name)",
            "The source's batch at offset \(end) exceeds socket.request.max.bytes of this "
                + "cluster (\(context.host.maxResponseBytes)). Raise that config on all brokers "
                + "above the topic's max.message.bytes, and restart them.")
    }

    /// Returns whether a response for `offset` continues the log.
    func isAt(_ offset: Offset) -> Bool { offset == end }

    /// Applies the partition's part of a response.
    func receive(_ data: FetchResponse.PartitionData, _ records: RawSpan) {
        guard case .ready(.fetch, _) = copy else {
            preconditionFailure("\(name) cannot take records while it is \(copy)")
        }
        let error = KafkaError(code: data.errorCode)
        isRejected = error == .offsetOutOfRange || data.divergingEpoch.endOffset >= 0
        if isRejected {
            note(.rejected)
            return apply(.diverged)
        }
        guard error == .none else { return suspend(LinkFinding(error, "\(name)", "Fetch")) }
        let scan = BatchScan(records, after: end)
        sourceLacksEpochs = sourceLacksEpochs || scan.lacksEpoch
        status.sourceEndOffset = max(0, data.highWatermark)
        if !records.isEmpty { append(records, scan) }
        firstCopy.advance(to: end, sourceEnd: Offset(data.highWatermark))
        if copy.source != nil { sourceStart = Offset(data.logStartOffset) }
    }

    /// Records that a response had nothing more for the partition.
    func confirm(_ now: ClockReading) {
        guard let source = copy.source, let sourceEnd = status.sourceEndOffset else { return }
        status.sourceEpoch = source.epoch
        status.contactMs = now.wallMs
        status.problem = nil
        oversizedUntilMs = nil
        if end.rawValue >= sourceEnd {
            stall = Stall()
            tombstones = TombstoneLifetime()
            caughtUpMs = now.wallMs
            status.syncedMs = requestedMs
        }
    }

    private func append(_ records: RawSpan, _ scan: BatchScan) {
        let nowMs = context.host.now.wallMs
        guard
            let (isEmpty, config) = context.host.read(
                leader,
                {
                    ($0.log.logStartOffset == $0.log.logEndOffset, $0.log.config)
                })
        else { return suspend(nil) }
        if isEmpty { status.syncedMs = requestedMs }
        if scan.overlaps, !isEmpty {
            return stop(
                LinkFinding(
                    .diverged, "\(name)",
                    "A batch of the source spans the end of the copy, offset \(end). Fail the "
                        + "topic over, or recopy it."))
        }
        let outageMs = nowMs - max(state.syncedMs, status.syncedMs ?? 0)
        let isChecked =
            scan.hasGap && context.settings.checksTombstones
            && !PlantedBug.linkMissedTombstone.isPlanted
        if isChecked, let failure = tombstones.failure { return suspend(failure) }
        if isChecked, tombstones.isExceeded(by: outageMs, local: config) {
            return stop(
                LinkFinding(
                    .compacted, "\(name)",
                    "The source has compacted records after offset \(end), and the copy has been "
                        + "behind for more than delete.retention.ms. It may keep deleted keys. "
                        + "Recopy the topic, or set tombstone.check.enable=false."))
        }
        let before = end
        let epoch = leader.epoch
        let failure = context.host.append(to: leader, bytes: records.byteCount) {
            replica throws(AppendError) in
            if replica.log.logEndOffset == before { try replica.appendCopied(records, upTo: epoch) }
        }
        locate()
        if end != before {
            isNew = false
            stall = Stall()
            recordMs = scan.maxTimestamp
            backlog.add(scan.bytes)
            status.copiedBytes += Int64(scan.bytes)
        }
        guard failure != nil || end == before else { return }
        let reason = failure ?? "the response has no complete batch of a known leader epoch"
        suspend(LinkFinding(.unavailable, "\(name)", "Cannot append at offset \(end): \(reason)."))
    }

    // MARK: Comparing

    /// Compares the log with the source's, and cuts or stops it if necessary.
    func compare(
        with source: SourceCluster.Leader, _ client: SourceClient, then: @escaping () -> Void
    ) {
        apply(.comparisonStarted)
        continuity.requested(at: source, context.host.now.monotonicMs)
        client.bounds(of: name, at: source, after: lastEpoch) { [self, generation] result in
            guard generation == self.generation else { return then() }
            switch result {
            case .failure(let problem): compareLater(problem)
            case .success(let bounds):
                if lastEpoch != .none, bounds.epoch == .none { sourceLacksEpochs = true }
                guard let alignment = alignment(bounds) else {
                    compareLater(nil)
                    break
                }
                if hasRecords, alignment.action == .proceed {
                    return compareTail(alignment, with: source, then: then)
                }
                perform(alignment, then: then)
            }
            then()
        }
    }

    /// Completes an alignment, whose offsets and epochs agree, by the last records.
    private func compareTail(
        _ alignment: LogAlignment, with source: SourceCluster.Leader, then: @escaping () -> Void
    ) {
        let end = alignment.local.upperBound
        let start = max(alignment.sourceStart, alignment.localStart, alignment.local.lowerBound)
        let comparison = TailComparison(
            leader: leader, source: source, shared: min(start, end)..<end,
            isCompacted: alignment.isCompacted, context: context)
        comparison.run { [self, generation] result in
            guard generation == self.generation else { return then() }
            switch result {
            case .failure(let problem): compareLater(problem)
            case .success(let difference):
                var alignment = alignment
                alignment.difference = difference
                perform(alignment, then: then)
            }
            then()
        }
    }

    /// Ends a comparison that has settled nothing, and waits for new metadata.
    private func compareLater(_ problem: LinkFinding?) {
        apply(.unsettled)
        suspend(problem)
    }

    private func alignment(_ bounds: SourceBounds) -> LogAlignment? {
        context.host.read(leader) { replica in
            let log = replica.log
            let config = replica.log.config
            return LogAlignment(
                partition: name, local: log.logStartOffset..<log.logEndOffset, lastEpoch: lastEpoch,
                sharedEnd: replica.truncationOffset(
                    divergingEpoch: bounds.epoch, endOffset: bounds.end),
                isNew: isNew || end == .zero || end <= startOffset, startOffset: startOffset,
                sourceStart: bounds.start, sourceEpoch: bounds.epoch, sourceEnd: bounds.end,
                permission: PlantedBug.linkTrustedSource.isPlanted
                    ? .truncate : state.alignment(of: name.partition),
                isPurged: name.topic.hasSuffix("-repartition") && config.retentionMs < 0
                    && config.retentionBytes < 0 && context.settings.followsRetention,
                followsExpiry: !firstCopy.isComplete && context.settings.followsRetention
                    && !context.settings.isReverse,
                isCompacted: config.compact, localStart: log.localStartOffset)
        }
    }

    private func perform(_ alignment: LogAlignment, then: @escaping () -> Void) {
        switch alignment.action {
        case .stop(let cause): stop(cause)
        case .proceed:
            apply(.matched(isAligning: state.phase == .aligning))
            status.problem = nil
            // A slow comparison does not count as an interruption.
            if let source = copy.source {
                continuity.requested(at: source, context.host.now.monotonicMs)
            }
            // A fetch that fails again must back off.
            if state.phase != .aligning, !isNew, isRejected { apply(.suspended) }
        case .skip(let range): skip(range, of: alignment, then: then)
        case .cut(let cut):
            apply(.cutStarted)
            // The source's earlier configs cannot affect a copy that starts again.
            if case .restart = cut, state.phase == .aligning { tombstones = TombstoneLifetime() }
            if let step = context.announcement(of: cut, in: alignment.local, by: leader, state) {
                return context.submit([step]) { [self, generation] failures in
                    guard generation == self.generation else { return then() }
                    compareLater(failures.first)
                    then()
                }
            }
            perform(cut, in: alignment.local, then: then)
        }
    }

    /// Continues a first copy after offsets that the source has deleted, once they are reported.
    private func skip(
        _ range: Range<Offset>, of alignment: LogAlignment, then: @escaping () -> Void
    ) {
        if let step = context.step(expiring: range, of: leader, state) {
            apply(.cutStarted)
            return context.submit([step]) { [self, generation] failures in
                guard generation == self.generation else { return then() }
                // The controller of an earlier version cannot store the report.
                if failures.first?.kind == .conflict { firstCopy = .complete }
                compareLater(failures.first)
                then()
            }
        }
        // This follows the source's start as usual, so it keeps records that are still needed here.
        if let committed = context.host.read(leader, \.highWatermark) {
            context.host.raiseLogStart(of: leader, to: committed)
        }
        guard context.host.read(leader, \.hasRecords) == false else {
            return compareLater(
                LinkFinding(
                    .unavailable, "\(name)",
                    "The source deleted offsets \(range.lowerBound) to \(range.upperBound - 1). "
                        + "The copy continues once its earlier records are committed and can be "
                        + "deleted."))
        }
        context.log(
            .warning,
            "\(name) skips offsets \(range.lowerBound) to \(range.upperBound - 1), which the "
                + "source has deleted")
        apply(.cutStarted)
        perform(.restart(at: range.upperBound, setsAside: false), in: alignment.local) { [self] in
            // The next offsets that expire must be reported too.
            isNew = false
            then()
        }
    }

    private func perform(_ cut: LogCut, in local: Range<Offset>, then: @escaping () -> Void) {
        context.host.cut(leader, cut) { [self, generation] in
            if generation == self.generation { finish(cut, of: local) }
            then()
        }
    }

    private func finish(_ cut: LogCut, of before: Range<Offset>) {
        locate()
        var removed = min(end, before.upperBound)..<before.upperBound
        var isDone = end < before.upperBound
        if case .restart(let offset, let setsAside) = cut {
            removed = setsAside ? before : .zero ..< .zero
            isDone = end == offset && context.host.read(leader) { $0.log.logStartOffset } == offset
            isNew = isDone
            if isDone { firstCopy = .starting }
            if isDone { context.log(.info, "\(name) continues at the source's offset \(offset)") }
        }
        guard isDone else {
            return stop(
                LinkFinding(
                    .diverged, "\(name)",
                    "The log was not truncated, because its records have moved to the remote "
                        + "store or the disk has failed. Fail the topic over to keep it, or "
                        + "elect another leader."))
        }
        apply(.unsettled)
        guard !removed.isEmpty else { return }
        let last = max(removed.upperBound.rawValue, status.setAside?.upperBound ?? 0)
        status.setAside = removed.lowerBound.rawValue..<last
    }

    // MARK: Periodic work

    /// Follows the source's log start offset, does the leader's part of a promotion, and returns
    /// the status. Returns `nil` if the replica no longer leads.
    func maintain() -> PartitionLinkStatus? {
        let host = context.host
        var status = status
        if state.phase == .sealing || state.phase == .finishing {
            status.problem = PartitionSeal(leader: leader, state: state, context: context).apply(
                &status)
        }
        guard let (start, committed, isAgreed) = host.read(leader, progress) else { return nil }
        // A source that started as a late copy of this log has not deleted the earlier records.
        let hasDeleted = !context.settings.isReverse || sourceStart > startOffset
        if case .records = need, min(sourceStart, committed) > start, hasDeleted,
            context.settings.followsRetention
        {
            host.raiseLogStart(of: leader, to: min(sourceStart, committed))
        }
        status.phase = state.phase
        status.revision = state.revision
        status.leader = context.nodeID
        status.leaderEpoch = leader.epoch.rawValue
        status.logStartOffset = start.rawValue
        status.highWatermark = committed.rawValue
        status.isSettled = isAgreed && isSettled
        if state.phase == .syncing {
            status.openTransactions = host.read(leader, \.oldestOpenTransaction) ?? []
        }
        if isInDoubt { status.sourceEpoch = nil }
        if state.phase.copies, status.problem == nil, !context.settings.isPaused {
            status.problem = isOversized ? oversizedBatch : stall.finding(name, end: end)
        }
        let nowMs = host.now.wallMs
        if state.phase.isCopy, status.lag != 0 || nowMs - caughtUpMs > Self.silenceMs {
            let known = max(caughtUpMs, recordMs)
            status.lagMs = max(0, nowMs - (known > 0 ? known : state.syncedMs))
        }
        return status
    }

    /// Whether the leader's log needs no comparison before the topic's next phase.
    private var isSettled: Bool {
        if state.phase == .aligning { return copy.work == nil }
        guard state.phase.copies else { return true }
        // A restart drops a pending comparison, until the next fetch finds its cause again.
        if state.phase != .copying, status.sourceEpoch == nil { return false }
        return copy.work != .comparison && !isInDoubt
    }

    /// Returns the committed offsets, and whether enough replicas have the leader's log.
    ///
    /// After unclean shutdowns, an absent replica with more records wins the comparison of the
    /// logs. So a cut needs all replicas, and so does a failover until it has marked its end.
    private func progress(of replica: PartitionReplica) -> (Offset, Offset, isAgreed: Bool) {
        var committed = replica.highWatermark
        var needsAll = state.alignment(of: name.partition) == .truncate || isRecopied
        if state.phase == .sealing, state.isForced {
            needsAll = !replica.hasEndMarker
            // The marker is not part of the copy, whose end is reported.
            if replica.hasEndMarker { committed = min(committed, replica.log.logEndOffset - 1) }
        }
        return (replica.log.logStartOffset, committed, replica.isAgreed(byAll: needsAll))
    }
}
