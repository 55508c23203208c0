import KafkaWire

/// Cleans up the files of one partition and loads its state from them.
struct SegmentLoader {
    let directory: String
    let config: LogConfig
    let fileSystem: any FileSystem
    let recoveryPoint: Offset
    /// The stored log start offset.
    var logStartOffset: Offset
    let cleanedOffset: Offset
    /// The offset below which compaction may have left gaps between segments; `nil` if unknown.
    let gapLimit: Offset?
    let cleanShutdown: Bool
    /// The contents of the leader epoch checkpoint.
    var epochs: LeaderEpochCache
    let now: Int64
    /// The contents of `RemoteStartFile`.
    var remoteStart: Offset?
    var manifest: LogManifest?
    /// Without a manifest, compaction may explain any gap in the existing records.
    var gaps = GapRules(denseFrom: Offset(.max))
    /// See `PartitionLog.ignoredFiles`.
    var ignoredFiles: [String] = []
    /// Why the leader epoch checkpoint cannot be parsed.
    var epochFault: String?
    private static let journalMark = JournalMark.name.text

    /// Completes an interrupted repair or restart, and reads the epochs, `RemoteStartFile` and the
    /// manifest. Returns the names of the files in the directory, for `load`.
    mutating func prepare() throws(LogError) -> [String] {
        var names: [String]
        do throws(FileError) {
            names = try fileSystem.list(directory)
        } catch {
            throw .io(error)
        }
        if names.contains(Self.journalMark) { throw .separatedFromJournal(directory) }
        do throws(FileError) {
            if names.contains(where: RepairCommit.isTrace) {
                let commit = RepairCommit(directory: directory, fileSystem: fileSystem)
                if let fault = try commit.recover(among: names) { ignoredFiles.append(fault) }
                names = try fileSystem.list(directory)
            }
            let restarts = names.compactMap { RestartCommit($0) }
            if restarts.count == 1, let restart = restarts.first {
                try restart.complete(in: directory, config, fileSystem, now: now)
                names = try fileSystem.list(directory)
            }
        } catch {
            throw .io(error)
        }
        // Completing one of several would let the next delete the log at a later start.
        let conflicting = names.filter { RestartCommit($0) != nil }.sorted()
        guard conflicting.isEmpty else {
            throw .corrupt(
                "\(directory) has several restart files: \(conflicting.joined(separator: ", ")). "
                    + "Remove those that belong to another copy of the directory")
        }
        try readEpochs()
        do throws(LogDirectoryError) {
            if names.contains(RemoteStartFile.name) {
                remoteStart = try RemoteStartFile.read(in: directory, fileSystem)
            }
        } catch {
            throw LogError(error)
        }
        logStartOffset = max(logStartOffset, remoteStart ?? .zero)
        try readManifest(among: names)
        return names
    }

    /// Returns whether the log never had a record, so that it has no manifest and cannot have
    /// deleted any. It starts at 0: with a wrong checkpoint, it would copy its leader only from
    /// that offset. Recovery needs this before `logStart`, or it would discard the empty segment.
    private func isUnused(_ segments: [LogSegment]) -> Bool {
        guard manifest == nil, remoteStart == nil,
            segments.allSatisfy({ $0.baseOffset == .zero && $0.size == 0 })
        else { return false }
        if cleanShutdown { return !segments.isEmpty }
        // A power failure can lose the empty segment, and leave an old replica's recovery point.
        return recoveryPoint < logStartOffset && epochs.entries.isEmpty
    }

    /// Returns the log start offset, given the first segment's base offset.
    ///
    /// Apache Kafka does not write `RemoteStartFile`, and its checkpoint may be out of date. It
    /// keeps the leader epochs of remote records, so they show how far the log extends. If the log
    /// was not tiered when it crashed, they can also cover deleted records. The leader then raises
    /// the start again once it has listed the store.
    private func logStart(firstSegment: Offset) -> Offset {
        if PlantedBug.tierRaisedStart.isPlanted { return max(logStartOffset, firstSegment) }
        if remoteStart != nil { return logStartOffset }
        if PlantedBug.inferredStart.isPlanted { return max(logStartOffset, firstSegment) }
        if manifest != nil { return logStartOffset }
        guard config.tiering?.mode == .tiered, let earliest = epochs.entries.first else {
            return max(logStartOffset, min(gaps.lost.first?.base ?? firstSegment, firstSegment))
        }
        return max(logStartOffset, min(earliest.startOffset, firstSegment))
    }

    /// - Parameter isNew: whether the caller has just created the directory, and chosen its start.
    mutating func load(_ names: [String], isNew: Bool) throws(FileError) -> LoadedLog {
        let files = try settledFiles(names)
        var segments = try openSegments(files)
        if !isNew, isUnused(segments) { logStartOffset = .zero }
        findLosses(segments, names)
        try rebuildEpochsIfLost(segments)
        var snapshots = files.filter { $0.kind == .producerSnapshot }.map(\.baseOffset).sorted()
        var unsynced = UnsyncedFiles()
        var epochs = epochs
        var producers: ProducerTable?
        var aside = SetAsideFiles(directory: directory, fileSystem: fileSystem)
        var unreadable: [FileError] = []

        var first = firstToRecover(segments, files, names)
        var end: Offset?
        if first == nil, let last = segments.last {
            try last.readAheadFirstBatch()
            let found = try last.end()
            end = found.nextOffset
            // Recover the last segment if it ends in invalid bytes, or at another offset than at
            // shutdown. Records appended after damage would be unreachable.
            let hasMoved = manifest != nil && recoveryPoint > .zero && end != recoveryPoint
            if found.position < last.size || hasMoved { first = segments.count - 1 }
        }
        if let first {
            var recovery = SegmentRecovery(loader: self, segments: segments, snapshots: snapshots)
            recovery.epochs = epochs
            try recovery.run(from: first)
            segments = recovery.segments
            snapshots = recovery.snapshots
            epochs = recovery.epochs
            producers = recovery.producers
            aside = recovery.aside
            unreadable = recovery.skipped
            for segment in segments.dropFirst(first).dropLast() where !recovery.isSkipped(segment) {
                unsynced.add(segment)
            }
            unsynced.namesChanged()
            end = try segments.last?.nextOffset()
        }
        if let found = end, found < logStartOffset {
            try discard(segments, &aside)
            for snapshot in snapshots { try remove(snapshot) }
            segments = []
            snapshots = []
            producers = nil
            end = nil
            epochs.removeAll()
        }
        let logEnd = end ?? logStartOffset
        let logStart = self.logStart(firstSegment: segments.first?.baseOffset ?? logStartOffset)
        if try cover(logStart, &segments) { unsynced.namesChanged() }
        let localStart = max(logStart, segments[0].baseOffset)
        let history = Self.history(epochs, from: logStart, to: logEnd, isUnsynced: first != nil)
        try removeStraySnapshots(&snapshots, segments, logEnd)
        let table =
            if let producers { producers } else { try loadProducers(&snapshots, segments, logEnd) }
        gaps.denseFrom = min(gaps.denseFrom, logEnd)
        gaps.lost.removeAll { $0.end > segments[segments.count - 1].baseOffset }
        try prepareForUse(segments, files)
        let flushed = cleanShutdown ? logEnd : max(min(recoveryPoint, logEnd), localStart)
        let offsets = LogOffsets(
            start: logStart, firstSegment: segments[0].baseOffset, flushed: flushed, end: logEnd)
        return LoadedLog(
            offsets: offsets, segments: SegmentList(segments), producers: table,
            snapshots: SnapshotFiles(snapshots), epochs: history, unsynced: unsynced,
            setAside: aside.result, unreadable: unreadable)
    }

    /// Returns the epochs of a log. They are truncated from the start first, so that an empty log
    /// ends up with no epoch, as it would at the next start.
    private static func history(
        _ epochs: LeaderEpochCache, from start: Offset, to end: Offset, isUnsynced: Bool
    ) -> LogEpochs {
        var history = LogEpochs(epochs, isUnsynced: isUnsynced)
        history.truncate(fromStart: start)
        history.truncate(fromEnd: end)
        return history
    }

    /// Removes the segments of a log that ends below its start offset. They are set aside unless
    /// the manifest confirms that offset.
    private func discard(_ segments: [LogSegment], _ aside: inout SetAsideFiles) throws(FileError) {
        for segment in segments {
            if manifest == nil { try aside.take(segment, behind: logStartOffset) }
            try removeFiles(of: segment)
        }
        if aside.result != nil { try aside.sync() }
    }

    /// Adds an empty segment if none covers the log start offset. Returns whether it did.
    ///
    /// Missing oldest segments thus become a gap, which reads report. The segment for that starts
    /// at offset 0, where it cannot hide files that an operator restores.
    private func cover(_ start: Offset, _ segments: inout [LogSegment]) throws(FileError) -> Bool {
        if let first = segments.first, first.baseOffset <= start || mayHaveRemoteHead {
            return false
        }
        segments.insert(try makeSegment(at: segments.isEmpty ? start : .zero), at: 0)
        return true
    }

    // MARK: Files

    /// Completes the operations that a crash interrupted, and returns the remaining segment files.
    ///
    /// Incomplete cleaner output (`.cleaned`) is deleted and complete output (`.swap`) is
    /// installed. `.deleted` files and indexes without a log file are deleted.
    private mutating func settledFiles(_ names: [String]) throws(FileError) -> [SegmentFileName] {
        var files: [SegmentFileName] = []
        for name in names {
            guard let file = SegmentFileName(name), file != GapLimit.name, file != LogManifest.name,
                file != LogManifest.copyName
            else { continue }
            if file.state == .deleted {
                sometimes(.deletedFilesRemoved)
                try remove(file)
            } else {
                files.append(file)
            }
        }
        let cleaned = files.filter { $0.state == .cleaned }
        let unfinished = cleaned.map(\.baseOffset).min()
        files.removeAll { $0.state == .cleaned }
        for file in cleaned { try remove(file) }
        if let unfinished {
            sometimes(.cleanedFilesRemoved)
            // Delete `.swap` files at or after the first `.cleaned` file: they belong to an
            // incomplete cleaning or segment split.
            for file in files where file.state == .swap && file.baseOffset >= unfinished {
                try remove(file)
            }
            files.removeAll { $0.state == .swap && $0.baseOffset >= unfinished }
        }
        try finishSwap(&files)
        let logs = Set(files.filter { $0.kind == .log }.map(\.baseOffset))
        for file in files where isOrphan(file, logs) { try remove(file) }
        files.removeAll { isOrphan($0, logs) }
        return files
    }

    private func isOrphan(_ file: SegmentFileName, _ logs: Set<Offset>) -> Bool {
        file.kind != .log && file.kind != .producerSnapshot && !logs.contains(file.baseOffset)
    }

    /// Deletes the segments that the swap files replace, and renames the swap files to their live
    /// names.
    private mutating func finishSwap(_ files: inout [SegmentFileName]) throws(FileError) {
        let swaps = files.filter { $0.state == .swap }
        guard let low = swaps.map(\.baseOffset).min() else { return }
        sometimes(.swapFinished)
        var high = low
        for swap in swaps where swap.kind == .log {
            high = max(high, try openSegment(swap).nextOffset())
        }
        // An empty swap segment covers no offsets but still replaces the segment with the same base
        // offset.
        let bases = Set(swaps.filter { $0.kind == .log }.map(\.baseOffset))
        let isReplaced = { (file: SegmentFileName) in
            file.state == .live && file.kind != .producerSnapshot
                && (file.baseOffset >= low && file.baseOffset < high
                    || bases.contains(file.baseOffset))
        }
        let later = files.filter { $0.kind == .log && $0.state == .live && !isReplaced($0) }
        try recordSwap(from: low, upTo: later.map(\.baseOffset).filter { $0 > low }.min() ?? high)
        for file in files where isReplaced(file) { try remove(file) }
        files.removeAll(where: isReplaced)
        for swap in swaps {
            var live = swap
            live.state = .live
            try fileSystem.rename(path(swap), to: path(live))
            if let index = files.firstIndex(of: swap) { files[index] = live }
        }
    }

    func path(_ file: SegmentFileName) -> String { directory + "/" + file.text }

    private func remove(_ file: SegmentFileName) throws(FileError) {
        try fileSystem.remove(path(file))
    }

    /// Removes the producer snapshot of that offset.
    func remove(_ snapshot: Offset) throws(FileError) {
        try SnapshotFiles.remove(snapshot, in: directory, fileSystem)
    }

    func removeFiles(of segment: LogSegment) throws(FileError) {
        segment.closeFiles()
        for kind in SegmentFileKind.allCases where kind != .producerSnapshot {
            let path = segment.path(kind)
            if try fileSystem.status(path) != nil { try fileSystem.remove(path) }
        }
    }

    // MARK: Segments

    private func openSegment(_ file: SegmentFileName) throws(FileError) -> LogSegment {
        let status = try fileSystem.status(path(file))
        return LogSegment(
            directory: directory, baseOffset: file.baseOffset, state: file.state,
            size: status?.size ?? 0, modified: status?.modified ?? now,
            indexIntervalBytes: config.indexIntervalBytes, fileSystem: fileSystem, now: now)
    }

    private func openSegments(
        _ files: [SegmentFileName]
    ) throws(FileError) -> [LogSegment] {
        var segments: [LogSegment] = []
        let logs = files.filter { $0.kind == .log }.sorted { $0.baseOffset < $1.baseOffset }
        for file in logs { segments.append(try openSegment(file)) }
        return segments
    }

    /// Prepares the active segment for appends, and closes the files of all segments.
    private func prepareForUse(
        _ segments: [LogSegment], _ files: [SegmentFileName]
    ) throws(FileError) {
        let indexed = Set(files.lazy.filter { $0.kind == .transactionIndex }.map(\.baseOffset))
        for segment in segments {
            segment.lacksTransactionIndex = !indexed.contains(segment.baseOffset)
        }
        try segments[segments.count - 1].prepareForAppends()
        for segment in segments { segment.closeFiles() }
    }

    private func makeSegment(at offset: Offset) throws(FileError) -> LogSegment {
        try LogSegment.create(
            directory: directory, baseOffset: offset,
            indexIntervalBytes: config.indexIntervalBytes, fileSystem: fileSystem, now: now)
    }

    /// The offset below which all data is durable and all gaps are legitimate.
    var trustedBelow: Offset { cleanShutdown ? Offset(.max) : recoveryPoint }

    /// Returns whether a cleaner may have caused a gap after the scanned segments, even above the
    /// recovery point. Gaps within a segment identify a log that used to be compacted.
    func mayHaveGaps(behind found: SegmentScan.Found) -> Bool {
        if PlantedBug.unexplainedGap.isPlanted { return found.hasGaps }
        return gapLimit == nil && (config.compact || cleanedOffset > .zero || found.hasGaps)
    }

    /// Returns the index of the first segment that needs recovery. This is the segment with the
    /// last record below the recovery point, because a flush syncs the indexes of closed segments
    /// only. An earlier segment with a missing index takes precedence: it may also have lost its
    /// transaction index, which is optional.
    private func firstToRecover(
        _ segments: [LogSegment], _ files: [SegmentFileName], _ names: [String]
    ) -> Int? {
        let indexed = [SegmentFileKind.offsetIndex, .timeIndex].map { kind in
            Set(files.filter { $0.kind == kind }.map(\.baseOffset))
        }
        let damaged = segments.firstIndex { segment in
            !indexed.allSatisfy { $0.contains(segment.baseOffset) }
        }
        guard !cleanShutdown, !segments.isEmpty else { return damaged }
        if PlantedBug.unrecoveredLog.isPlanted { return damaged }
        var unsynced = segments.lastIndex { $0.baseOffset < recoveryPoint } ?? 0
        // A scan would end the log in a damaged segment. The manifest lists only synced ones.
        if unsynced + 1 < segments.count, segments[unsynced + 1].baseOffset == recoveryPoint,
            manifest?.segments.contains(where: { $0.end == recoveryPoint }) == true,
            names.contains(LogDamage.markerName(segments[unsynced].baseOffset))
        {
            unsynced += 1
        }
        return min(damaged ?? unsynced, unsynced)
    }

    // MARK: Producers

    /// Deletes all snapshots except those at segment boundaries and the newest one.
    private func removeStraySnapshots(
        _ snapshots: inout [Offset], _ segments: [LogSegment], _ logEnd: Offset
    ) throws(FileError) {
        guard !snapshots.isEmpty else { return }
        let bases = Set(segments.map(\.baseOffset))
        let newest = snapshots.last { $0 <= logEnd }
        let strays = snapshots.filter { $0 > logEnd || ($0 != newest && !bases.contains($0)) }
        sometimes(.strayProducerSnapshot, when: !strays.isEmpty)
        for stray in strays { try remove(stray) }
        snapshots.removeAll { $0 > logEnd || ($0 != newest && !bases.contains($0)) }
    }

    private func loadProducers(
        _ snapshots: inout [Offset], _ segments: [LogSegment], _ logEnd: Offset
    ) throws(FileError) -> ProducerTable {
        // Skip the replay for a cleanly closed log without a snapshot or a manifest: it predates
        // producer snapshots.
        if snapshots.isEmpty, cleanShutdown, manifest == nil {
            return ProducerTable(endOffset: logEnd)
        }
        return try ProducerReplay(loader: self).table(
            upTo: logEnd, segments, from: segments[0].baseOffset, &snapshots)
    }
}
