import KafkaWire
import LogStorage

/// The contents of a partition's next catalog: an earlier catalog, aligned with one replica's log.
///
/// Segments whose leader epochs differ from the log's are abandoned, abandoned segments whose
/// epochs match it are revived, and segments below the log start offset are dropped.
package struct CatalogDraft {
    /// The offset at which the log must start. It is above the replica's log start offset if the
    /// records in between are in neither tier, or an earlier leader has deleted them.
    package private(set) var logStartOffset: Offset
    package private(set) var segments: [RemoteSegment] = []
    package private(set) var abandoned: [CatalogBranch] = []
    /// The offsets of the earlier catalog that the log does not contain.
    package private(set) var cut: Range<Offset>?
    /// The offsets that the log loses because the store no longer keeps them.
    package private(set) var discarded: Range<Offset>?
    /// The offsets that the store should hold but does not. The draft must then not be written.
    package private(set) var gap: Range<Offset>?
    /// The offset that an appended segment should have contained.
    private var skipped: Offset?
    private var discardedEnd: Offset
    /// The catalog that the draft is derived from.
    package let base: Catalog
    private var lineage: Lineage

    /// The epochs of a branch that no log can revive.
    private static let foreignEpochs = [EpochStart(epoch: LeaderEpoch(.max), startOffset: .zero)]

    /// Aligns a catalog from before a rollback with a log (ADR 52). Its epochs may repeat, so
    /// only the records that the replica had already deleted locally are known to be the log's.
    package init(undone base: Catalog, for lineage: Lineage, nowMs: Int64) {
        var head = lineage
        head.endOffset = lineage.localStartOffset
        self.init(base, for: head, nowMs: nowMs)
        self.lineage = lineage
        discardedEnd = min(discardedEnd, lineage.localStartOffset)
        for index in abandoned.indices { abandoned[index].epochs = Self.foreignEpochs }
    }

    /// Aligns `base` with a log.
    ///
    /// - Parameter nowMs: milliseconds since 1970.
    package init(_ base: Catalog, for lineage: Lineage, nowMs: Int64) {
        self.base = base
        self.lineage = lineage
        logStartOffset = lineage.logStartOffset
        let isLost =
            base.acceptsLoss || PlantedBug.tierTrustedAbsence.isPlanted && base.segments.isEmpty
        discardedEnd = isLost ? lineage.endOffset : max(base.discardedEnd, base.logStartOffset)
        let main = CatalogBranch(sinceMs: nowMs, epochs: base.epochs, segments: base.segments)
        let (shared, rest) = main.split(
            by: lineage, from: base.logStartOffset, acceptsUnknown: base.isBackup)
        if !shared.isEmpty { logStartOffset = max(logStartOffset, base.logStartOffset) }
        var runs = [CatalogBranch(sinceMs: nowMs, epochs: base.epochs, segments: shared)]
        for branch in base.abandoned {
            var revived = branch
            var other = branch
            (revived.segments, other.segments) = branch.split(by: lineage, from: .zero)
            runs.append(revived)
            abandoned.append(other)
        }
        abandoned.append(CatalogBranch(sinceMs: nowMs, epochs: base.epochs, segments: rest))
        join(runs.filter { !$0.segments.isEmpty })
        let start = logStartOffset
        segments.dropPrefix { $0.used.upperBound <= start }
        dropAbandoned { segment, _ in segment.used.upperBound <= start }
        if let first = rest.first, base.endOffset > start {
            cut = max(first.used.lowerBound, start)..<base.endOffset
        }
        // A backup may lack values that only the lost records had superseded.
        if base.isBackup, !segments.isEmpty, cut != nil || endOffset > base.endOffset {
            segments[segments.count - 1].fingerprint = nil
        }
    }

    /// The offset after the last segment; the log start offset if there are none.
    package var endOffset: Offset { segments.last?.used.upperBound ?? logStartOffset }

    /// Whether the draft differs from the catalog that it was derived from.
    package var isChanged: Bool {
        logStartOffset != base.logStartOffset || segments != base.segments
            || abandoned != base.abandoned
    }

    /// Returns the segment that is used for `offset`, or `nil` if there is none.
    package func segment(holding offset: Offset) -> RemoteSegment? {
        segments.index(holding: offset).map { segments[$0] }
    }

    // MARK: Changes

    /// Adds the segment that contains `endOffset`, and uses it from there. Any other segment makes
    /// the draft invalid (`flaw`).
    package mutating func append(_ segment: RemoteSegment) {
        guard segment.offsets.contains(endOffset) else {
            skipped = skipped ?? endOffset
            return
        }
        var entry = segment
        entry.used = endOffset..<segment.offsets.upperBound
        segments.append(entry)
    }

    /// Replaces all segments with a copy of a local log.
    package mutating func replaceSegments(with copies: [RemoteSegment]) {
        segments = copies.map { copy in
            var entry = copy
            entry.used = copy.offsets
            return entry
        }
    }

    /// Abandons the copies of the records from `offset` on, so that they are uploaded again. No log
    /// revives them, but they stay in the store, because they may be the only right ones.
    package mutating func abandonSegments(from offset: Offset, nowMs: Int64) {
        let old = segments.used(from: offset)
        guard !old.isEmpty else { return }
        abandoned.append(CatalogBranch(sinceMs: nowMs, epochs: Self.foreignEpochs, segments: old))
        segments.removeAll { $0.used.lowerBound >= offset }
        guard let used = segments.last?.used, used.upperBound > offset else { return }
        segments[segments.count - 1].used = used.lowerBound..<offset
    }

    /// Drops all segments, because tiering was turned off.
    package mutating func removeAll() {
        dropAbandoned { _, _ in true }
        discardedEnd = max(discardedEnd, base.endOffset, lineage.endOffset)
        logStartOffset = lineage.logStartOffset
        segments = []
        cut = nil
        discarded = nil
        gap = nil
    }

    /// Drops the first segments of each abandoned branch while `isExpired` returns true for them.
    package mutating func dropAbandoned(
        while isExpired: (RemoteSegment, _ sinceMs: Int64) -> Bool
    ) {
        var kept: [CatalogBranch] = []
        for var branch in abandoned {
            let since = branch.sinceMs
            let last = branch.segments.dropPrefix { isExpired($0, since) }
            if branch.epochs != Self.foreignEpochs {
                discardedEnd = max(discardedEnd, last?.used.upperBound ?? .zero)
            }
            if !branch.segments.isEmpty { kept.append(branch) }
        }
        abandoned = kept
    }

    // MARK: Results

    /// The reason why the draft must not be written; `nil` if its segments are contiguous.
    package var flaw: StoreError? {
        let runs = [segments] + abandoned.map(\.segments)
        let hole = runs.compactMap(\.discontinuity).first
        guard let offset = gap?.lowerBound ?? skipped ?? hole else { return nil }
        return StoreError(
            .corrupt,
            "the next catalog would not be contiguous at offset \(offset); make another replica "
                + "the leader, and run martlet remote-storage verify")
    }

    /// Returns the draft as a catalog.
    package func catalog(version: CatalogVersion, writtenMs: Int64, isBackup: Bool) -> Catalog {
        Catalog(
            topic: base.topic, topicID: base.topicID, partition: base.partition, version: version,
            writtenMs: writtenMs, logStartOffset: logStartOffset,
            epochs: Lineage.epochs(lineage.epochs, within: logStartOffset..<endOffset),
            segments: segments, abandoned: abandoned, discardedEnd: discardedEnd,
            isBackup: isBackup)
    }

    /// The draft as a catalog with the version of the one that it was derived from.
    package var aligned: Catalog {
        guard isChanged else { return base }
        return catalog(version: base.version, writtenMs: base.writtenMs, isBackup: base.isBackup)
    }

    /// Sets `segments` to the longest chain that reaches the local log. Each run is contiguous and
    /// belongs to the log.
    private mutating func join(_ runs: [CatalogBranch]) {
        let local = max(logStartOffset, lineage.localStartOffset)
        var chains: [[RemoteSegment]] = []
        for run in runs.sorted(by: { $0.startOffset < $1.startOffset }) {
            if let end = chains.last?.last?.used.upperBound, run.startOffset <= end {
                chains[chains.count - 1].extend(with: run.segments)
            } else if run.startOffset <= local {
                chains.append(run.segments)
            } else {
                abandoned.append(run)
            }
        }
        if let last = chains.last, last[last.count - 1].used.upperBound >= local { segments = last }
        let start = max(logStartOffset, segments.first?.used.lowerBound ?? local)
        guard start > logStartOffset else { return }
        guard start <= discardedEnd else {
            segments = chains.first { $0[0].used.lowerBound <= logStartOffset } ?? []
            let known = max(logStartOffset, endOffset)
            gap = known..<max(known, start)
            return
        }
        if start > base.logStartOffset { discarded = logStartOffset..<start }
        logStartOffset = start
    }
}

extension CatalogBranch {
    fileprivate var startOffset: Offset { segments.first?.used.lowerBound ?? .zero }

    /// Returns the segments that belong to a log, and the others. Offsets below `floor` have no
    /// known epochs.
    ///
    /// - Parameter acceptsUnknown: whether the offsets before either log's first epoch belong to
    ///   both. A replica that has copied a compacted log lacks the epochs of the removed records.
    fileprivate func split(
        by lineage: Lineage, from floor: Offset, acceptsUnknown: Bool = false
    ) -> (shared: [RemoteSegment], rest: [RemoteSegment]) {
        guard let end = segments.last?.used.upperBound else { return ([], []) }
        let start = max(startOffset, floor)
        let agreed =
            PlantedBug.tierIgnoredLineage.isPlanted
            ? end
            : lineage.endOfAgreement(
                with: epochs, from: start, to: end, acceptsUnknown: acceptsUnknown)
        guard let agreed else { return ([], segments.used(from: start)) }
        guard let index = segments.index(holding: agreed) else { return (segments, []) }
        var shared = Array(segments[...index])
        shared[index].used = shared[index].used.lowerBound..<agreed
        if shared[index].used.isEmpty { shared.removeLast() }
        return (shared, segments.used(from: agreed))
    }
}

extension Lineage {
    /// Returns the offset after the last one in a range at which this log has the same epoch as
    /// another, or `nil` if there is none. Both logs have the same records below it.
    fileprivate func endOfAgreement(
        with other: [EpochStart], from start: Offset, to limit: Offset, acceptsUnknown: Bool
    ) -> Offset? {
        let low = max(start, logStartOffset)
        var end = min(limit, endOffset)
        var ours = epochs[...]
        var theirs = other[...]
        while end > low {
            while let last = ours.last, last.startOffset >= end { ours.removeLast() }
            while let last = theirs.last, last.startOffset >= end { theirs.removeLast() }
            if ours.last?.epoch == theirs.last?.epoch { return end }
            if acceptsUnknown, ours.isEmpty || theirs.isEmpty { return end }
            // This log has a later part of the same epoch, whose first records were compacted away.
            let isContinued = epochs.contains {
                $0.epoch == theirs.last?.epoch && $0.startOffset >= end
            }
            if acceptsUnknown, isContinued { return end }
            end = max(ours.last?.startOffset ?? low, theirs.last?.startOffset ?? low)
        }
        return nil
    }
}

extension [RemoteSegment] {
    /// Returns the entries for the offsets from `offset` on.
    fileprivate func used(from offset: Offset) -> [RemoteSegment] {
        var rest = Array(drop { $0.used.upperBound <= offset })
        if let first = rest.first, first.used.lowerBound < offset {
            rest[0].used = offset..<first.used.upperBound
        }
        return rest
    }

    /// Appends the part of `run` that follows the last entry, and rejoins an object that was split.
    fileprivate mutating func extend(with run: [RemoteSegment]) {
        guard let last else { return }
        var rest = run.used(from: last.used.upperBound)
        if let first = rest.first, first.key == last.key {
            rest[0].used = last.used.lowerBound..<first.used.upperBound
            removeLast()
        }
        append(contentsOf: rest)
    }

    /// Removes the leading entries that satisfy `predicate`, and returns the last of them.
    @discardableResult
    fileprivate mutating func dropPrefix(
        while predicate: (RemoteSegment) -> Bool
    ) -> RemoteSegment? {
        let count = prefix(while: predicate).count
        guard count > 0 else { return nil }
        defer { removeFirst(count) }
        return self[count - 1]
    }
}
