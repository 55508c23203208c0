import KafkaWire

/// A log's stored manifest, and the gaps and the swap that its next manifest must record.
struct ManifestState {
    /// The metadata log has no manifest: it has no gaps, and its snapshots define its start.
    let isKept: Bool
    /// The contents of the manifest on disk; `nil` until the first flush writes it.
    private(set) var stored: LogManifest?
    /// Whether the next flush must write the manifest. Never set unless `isKept`.
    private(set) var isUnsynced = false
    private(set) var gaps: GapRules
    /// The cleaned segment that is about to be swapped in.
    private var announcedSwap: LogManifest.Segment?

    init(stored: LogManifest?, gaps: GapRules, isKept: Bool) {
        self.stored = stored
        self.gaps = gaps
        self.isKept = isKept
    }

    /// Returns the manifest that describes a log once its closed segments are durable.
    func contents(of segments: SegmentList, start: Offset, incarnation: Int64?) -> LogManifest {
        var listed = gaps.lost
        for (segment, next) in zip(segments, segments.dropFirst()) {
            let base = segment.baseOffset
            if gaps.lost.contains(where: { $0.base == base }) { continue }
            listed.append(.init(base: base, end: next.baseOffset, size: segment.size))
        }
        return LogManifest(
            logStartOffset: start, denseFrom: gaps.denseFrom,
            segments: listed.filter { $0.end > start }, swap: announcedSwap,
            journal: incarnation.map {
                .init(incarnation: $0, firstSegment: segments[segments.count - 1].baseOffset)
            })
    }

    // MARK: The file

    /// Makes the next flush write the manifest.
    mutating func markUnsynced() { isUnsynced = isKept }

    /// Makes the next flush write the manifest if, and only if, it differs from `current`.
    mutating func compare(with current: LogManifest) { isUnsynced = isKept && current != stored }

    /// Records that `contents` are durable.
    mutating func written(_ contents: LogManifest) { stored = contents }

    /// Records that a restart has removed the manifest and all segments.
    mutating func removed() {
        stored = nil
        forbidGaps()
    }

    // MARK: Gaps

    /// Accepts gaps below `offset`, because a cleaner has left them here or in the copied log.
    mutating func allowGaps(below offset: Offset) {
        guard offset > gaps.denseFrom else { return }
        gaps.denseFrom = offset
        markUnsynced()
    }

    /// Accepts no gaps, because all segments were removed.
    mutating func forbidGaps() { gaps = GapRules(denseFrom: .zero) }

    /// Drops the losses below a new log start offset.
    mutating func startRaised(to offset: Offset) {
        gaps.lost.removeAll { $0.end <= offset }
        markUnsynced()
    }

    /// Drops the swap, and the gaps and losses that a truncation has removed.
    mutating func truncated(to end: Offset, activeSegment: Offset) {
        gaps.denseFrom = min(gaps.denseFrom, end)
        gaps.lost.removeAll { $0.end > activeSegment }
        announcedSwap = nil
    }

    /// Drops the losses in a range that a repair has replaced, and any swap that it has cancelled.
    mutating func repaired(_ range: Range<Offset>, denseFrom: Offset) {
        gaps.lost.removeAll { range.contains($0.end - 1) }
        announcedSwap = nil
        allowGaps(below: denseFrom)
    }

    // MARK: Swaps

    /// Whether the stored manifest has the announced swap.
    var isSwapStored: Bool { stored?.swap == announcedSwap }

    /// Adds a cleaned segment, and the gaps in it, to the next manifest.
    mutating func announceSwap(_ cleaned: LogManifest.Segment) {
        announcedSwap = cleaned
        allowGaps(below: cleaned.end)
    }

    /// Records that the announced segment is now part of the log.
    mutating func completeSwap() {
        precondition(
            announcedSwap != nil && (stored == nil || isSwapStored),
            "segments must not be replaced before the manifest announces it")
        announcedSwap = nil
    }
}
