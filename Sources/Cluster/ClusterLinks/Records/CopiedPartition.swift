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
    /// The timestamp of the last copied batch, and the last time at the source's end (ms).
    private var recordMs = Int64(0)
    private var caughtUpMs = Int64(0)
    /// When the last fetch was sent (ms). A delayed response shows the source as it was then.
    private var requestedMs: Int64 = 0
    private var status: PartitionLinkStatus

    /// The time without a response after which a complete copy starts to age, in ms.
    private static let silenceMs: Int64 = 2000

    init(_ leader: LocalLeader, _ state: LinkedTopic, _ context: LinkContext) {
        self.leader = leader
        self.state = state
        self.context = context
        status = PartitionLinkStatus(leader.partition, phase: state.phase)
        restart()
    }

    var name: TopicPartition { leader.partition }

    /// Applies the current metadata.
    func update(_ leader: LocalLeader, _ state: LinkedTopic) {
        let isChanged = leader != self.leader || state.revision != self.state.revision
        if state.revision != self.state.revision { status.setAside = nil }
        self.leader = leader
        self.state = state
        if isChanged { restart() }
    }

    private func restart() {
        generation += 1
        status.problem = nil
        backlog = Backlog()
        sourceStart = .zero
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
        if case .ready(.fetch, _) = next { return }
        status.sourceEpoch = nil
    }

    private func locate() {
        (end, lastEpoch) =
            context.host.read(leader) { ($0.log.logEndOffset, $0.lastRecordEpoch) } ?? (end, .none)
    }

    private var startOffset: Offset {
        let index = Int(name.partition)
        return index < state.startOffsets.count ? Offset(state.startOffsets[index]) : .zero
    }

    // MARK: The source's leader

    var need: Need {
        guard state.phase.copies || state.phase == .aligning else { return .nothing }
        switch copy {
        case .routing: return .route
        case .ready(_, let source) where source.epoch > leader.epoch.rawValue:
            return .epoch(source.epoch)
        case .ready(.comparison, let source): return .comparison(source)
        case .ready(.fetch, let source): return .records(source)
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

    /// Returns the partition's part of a fetch; `nil` while too much is uncommitted.
    func item(from source: SourceCluster.Leader, maxBytes: Int32) -> SourceSession.Item? {
        guard backlog.admits(end: end, { context.host.read(leader) { $0.highWatermark } }) else {
            return nil
        }
        requestedMs = context.host.now.wallMs
        return .init(
            partition: name, leader: source, offset: end, lastEpoch: lastEpoch, maxBytes: maxBytes)
    }

    /// Returns whether a response for `offset` continues the log.
    func isAt(_ offset: Offset) -> Bool { offset == end }

    /// Applies the partition's part of a response.
    func receive(_ data: FetchResponse.PartitionData, _ records: RawSpan) {
        guard case .ready(.fetch, _) = copy else {
            preconditionFailure("\(name) cannot take records while it is \(copy)")
        }
        let error = KafkaError(code: data.errorCode)
        if error == .offsetOutOfRange || data.divergingEpoch.endOffset >= 0 {
            return apply(.diverged)
        }
        guard error == .none else { return suspend(LinkFinding(error, "\(name)", "Fetch")) }
        status.sourceEndOffset = max(0, data.highWatermark)
        if !records.isEmpty { append(records) }
        if copy.source != nil { sourceStart = Offset(data.logStartOffset) }
    }

    /// Records that a response had nothing more for the partition.
    func confirm(_ now: ClockReading) {
        guard let source = copy.source, let sourceEnd = status.sourceEndOffset else { return }
        status.sourceEpoch = source.epoch
        status.contactMs = now.wallMs
        status.problem = nil
        if end.rawValue >= sourceEnd {
            caughtUpMs = now.wallMs
            status.syncedMs = requestedMs
        }
    }

    private func append(_ records: RawSpan) {
        let scan = BatchScan(records, after: end)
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
        if scan.hasGap, config.compact, outageMs > config.deleteRetentionMs,
            context.settings.checksTombstones, !PlantedBug.linkMissedTombstone.isPlanted
        {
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
        client.bounds(of: name, at: source, after: lastEpoch) { [self, generation] result in
            guard generation == self.generation else { return then() }
            switch result {
            case .failure(let problem): compareLater(problem)
            case .success(let bounds):
                if let alignment = alignment(bounds) {
                    perform(alignment, then: then)
                } else {
                    compareLater(nil)
                }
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
                isCompacted: config.compact, localStart: log.localStartOffset)
        }
    }

    private func perform(_ alignment: LogAlignment, then: @escaping () -> Void) {
        switch alignment.action {
        case .stop(let cause): stop(cause)
        case .proceed:
            apply(.matched(isAligning: state.phase == .aligning))
            status.problem = nil
            // A fetch that fails again must back off.
            if state.phase != .aligning, !isNew { suspend(nil) }
        case .cut(let cut):
            apply(.cutStarted)
            if let step = announcement(of: cut, in: alignment.local) {
                return context.submit([step]) { [self, generation] failures in
                    guard generation == self.generation else { return then() }
                    compareLater(failures.first)
                    then()
                }
            }
            context.host.cut(leader, cut) { [self, generation] in
                if generation == self.generation { finish(cut, of: alignment.local) }
                then()
            }
        }
    }

    /// Returns the step that must report a cut first, because no later leader could reconstruct it.
    private func announcement(of cut: LogCut, in local: Range<Offset>) -> LinkStep? {
        guard let start = cut.setAsideStart(in: local) else { return nil }
        let range = LinkReport.Offsets(
            partition: name.partition, start: start.rawValue, end: local.upperBound.rawValue,
            broker: context.nodeID)
        let known = context.image.linkReport(of: name.topic)?.setAside ?? []
        let isKnown = known.contains {
            ($0.partition, $0.broker) == (range.partition, range.broker)
                && $0.start <= range.start && $0.end >= range.end
        }
        guard state.phase == .aligning, range.start < range.end, !isKnown,
            known.count < LinkReport.maxEntries, let topic = context.image.topics[leader.topicID]
        else { return nil }
        var step = LinkStep(.setAside, topic, state)
        // A reversal ends this cluster's own transactions, whose coordinators may still commit.
        let producers = context.host.read(leader) { $0.log.activeProducers() } ?? []
        let open = producers.compactMap { $0.openTransaction(in: name.partition) }
        step.report = LinkReport(setAside: [range], open: state.sharedPartitions == nil ? [] : open)
        return step
    }

    private func finish(_ cut: LogCut, of before: Range<Offset>) {
        locate()
        var removed = min(end, before.upperBound)..<before.upperBound
        var isDone = end < before.upperBound
        if case .restart(let offset, let setsAside) = cut {
            removed = setsAside ? before : .zero ..< .zero
            isDone = end == offset && context.host.read(leader) { $0.log.logStartOffset } == offset
            isNew = isDone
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
        return copy.work != .comparison || !state.phase.copies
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
