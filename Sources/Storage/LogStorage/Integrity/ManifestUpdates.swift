import KafkaWire

/// Keeps a log's manifest up to date. Flushes write it, so that the log's lock is not held for it.
extension PartitionLog {
    /// Whether the next flush writes the manifest.
    package var needsFlushForManifest: Bool { manifest.isUnsynced }

    /// A lower bound of the log start offset after a crash: the one in the stored manifest.
    package var storedStartOffset: Offset {
        min(logStartOffset, manifest.stored?.logStartOffset ?? .zero)
    }

    /// Returns a function that reports whether the disk may lack the space for the files of a
    /// flush. It blocks, and needs no lock.
    package var spaceCheck: @Sendable () -> Bool {
        let fileSystem = fileSystem
        let path = SmallFile.parent(of: directory)
        return { fileSystem.space(of: path)?.usable ?? .max < Self.minFlushBytes }
    }
    private static let minFlushBytes: Int64 = 1 << 20

    /// Whether replicated batches have gaps that recovery would treat as damage until the next
    /// flush has recorded them.
    package var hasUnrecordedGaps: Bool { manifest.gaps.denseFrom > flushedOffset }

    /// The manifest that describes the log once its closed segments are durable.
    var currentManifest: LogManifest {
        manifest.contents(of: segments, start: logStartOffset, incarnation: journaled.incarnation)
    }

    /// Records whether the next flush must write the manifest.
    func updateUnsyncedManifest() {
        if manifest.isKept { manifest.compare(with: currentManifest) }
    }

    /// Returns `contents` without the segments that are not synced yet.
    func storable(_ contents: LogManifest) -> LogManifest {
        var contents = contents
        if let first = unsynced.segments.first {
            contents.segments.removeAll { $0.base >= first.baseOffset }
            contents.journal?.firstSegment = max(
                segments[segmentIndex(of: flushedOffset)].baseOffset,
                manifest.stored?.journal?.firstSegment ?? .zero)
        }
        return contents
    }

    /// Durably replaces the stored manifest, if there is one. No flush may be running.
    func storeManifest(_ replacement: LogManifest? = nil) throws(FileError) {
        guard manifest.stored != nil else { return }
        let contents = storable(replacement ?? currentManifest)
        try contents.write(in: directory, fileSystem)
        try fileSystem.syncDirectory(directory)
        manifest.written(contents)
        updateUnsyncedManifest()
    }

    /// Removes the segments that a truncation or recovery has cut from the stored manifest, before
    /// new records take their offsets. No flush may be running.
    func trimStoredManifest() throws(FileError) {
        guard let stored = manifest.stored,
            stored.logStartOffset > logStartOffset
                || stored.segments.contains(where: { $0.end > active.baseOffset })
        else { return }
        try storeManifest()
    }
}
