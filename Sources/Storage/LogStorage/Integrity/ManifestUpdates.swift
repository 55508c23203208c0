import KafkaWire

/// Keeps a log's manifest up to date. Flushes write it, so that the log's lock is not held for it.
extension PartitionLog {
    /// Whether the next flush writes the manifest.
    package var needsFlushForManifest: Bool { unsynced.manifest }

    /// Whether replicated batches have gaps that recovery would treat as damage until the next
    /// flush has recorded them.
    package var hasUnrecordedGaps: Bool { gaps.denseFrom > flushedOffset }

    /// The metadata log has no manifest: it has no gaps, and its snapshots define its start.
    var keepsManifest: Bool { topicID != .metadataTopic }

    /// The manifest that describes the log once its closed segments are durable.
    var manifest: LogManifest {
        var listed = gaps.lost
        for (segment, next) in zip(segments, segments.dropFirst()) {
            let base = segment.baseOffset
            if gaps.lost.contains(where: { $0.base == base }) { continue }
            listed.append(.init(base: base, end: next.baseOffset, size: segment.size))
        }
        return LogManifest(
            logStartOffset: logStartOffset, denseFrom: gaps.denseFrom,
            segments: listed.filter { $0.end > logStartOffset }, swap: announcedSwap,
            journal: journaled.incarnation.map {
                .init(incarnation: $0, firstSegment: active.baseOffset)
            })
    }

    /// Records whether the next flush must write the manifest.
    func updateUnsyncedManifest() {
        unsynced.manifest = keepsManifest && manifest != storedManifest
    }

    /// Accepts gaps below `offset`, because a cleaner has left them here or in the copied log.
    func allowGaps(below offset: Offset) {
        guard offset > gaps.denseFrom else { return }
        gaps.denseFrom = offset
        unsynced.manifest = keepsManifest
    }

    /// Durably replaces the stored manifest, if there is one. No flush may be running.
    func storeManifest(_ replacement: LogManifest? = nil) throws(FileError) {
        guard storedManifest != nil else { return }
        var manifest = replacement ?? manifest
        if let first = unsynced.segments.first {
            manifest.segments.removeAll { $0.base >= first.baseOffset }
            manifest.journal?.firstSegment = max(
                segments[segmentIndex(of: flushedOffset)].baseOffset,
                storedManifest?.journal?.firstSegment ?? .zero)
        }
        try manifest.write(in: directory, fileSystem)
        try fileSystem.syncDirectory(directory)
        storedManifest = manifest
        updateUnsyncedManifest()
    }

    /// Removes the segments that a truncation or recovery has cut from the stored manifest, before
    /// new records take their offsets. No flush may be running.
    func trimStoredManifest() throws(FileError) {
        guard let stored = storedManifest,
            stored.logStartOffset > logStartOffset
                || stored.segments.contains(where: { $0.end > active.baseOffset })
        else { return }
        try storeManifest()
    }
}
