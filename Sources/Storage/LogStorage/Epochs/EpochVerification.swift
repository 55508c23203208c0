import KafkaRecords
import KafkaWire

/// Compares the leader epochs, whose checkpoint has no checksum, with the batch headers (ADR 70).
extension PartitionLog {
    /// The number of epochs, newest first, whose start `verifyEpochs` looks up. Each may cost a few
    /// disk reads at startup. The scrubber verifies the older ones.
    static let maxVerifiedEpochStarts = 8

    /// Verifies the epochs of a log that was just opened, before replicas truncate by them. Blocks.
    ///
    /// It reads the headers at the log's end and at the epochs' starts, and all headers only if one
    /// of those differs. A wrong checkpoint is rewritten. If a single batch differs, either may be
    /// wrong, so a repair compares that batch with another replica's. Both become findings.
    /// - Throws: `corrupt` if the checkpoint is wrong where the records in the remote store end.
    package func verifyEpochs() throws(LogError) {
        do throws(FileError) {
            guard try !matchesSampledBatches() else { return }
            try correctEpochs()
        } catch {
            if error.isDamage, error.path == epochFile {
                throw .corrupt("\(error.path): \(error.message)")
            }
            guard error.path != epochFile, error.isDamage || error.isLostData else {
                throw .io(error)
            }
            suspect(file: error.path, reason: error.message, rewrites: true)
        }
    }

    private var epochFile: String { SmallFile.path(directory, LeaderEpochCache.fileName) }

    private func matchesSampledBatches() throws(FileError) -> Bool {
        guard localStartOffset < logEndOffset else { return true }
        let starts = epochHistory.suffix(Self.maxVerifiedEpochStarts).map(\.startOffset)
        for start in starts.filter({ $0 > localStartOffset }) + [logEndOffset] {
            for index in segmentIndex(of: start - 1)...segmentIndex(of: start) {
                guard try matchesBatches(around: start, in: segments[index]) else { return false }
            }
        }
        return true
    }

    /// Compares the batches from an indexed one below `offset` through the first that reaches it.
    private func matchesBatches(around offset: Offset, in segment: LogSegment) throws(FileError)
        -> Bool
    {
        guard segment.size > 0 else { return true }
        defer { segment.closeFiles() }
        var position = 0
        var matches = true
        if segment.baseOffset < offset {
            let index = try segment.loadedIndexes().offset
            let entry = try index.entry(atOrBelow: offset - 1)
            if entry >= 0 { position = try index.position(entry) }
        }
        try segment.walk(from: position, to: segment.size) { header, _ in
            matches =
                !hasEpoch(header)
                || epoch(of: header.lastOffset) == header.partitionLeaderEpoch
                    && !startsEpoch(inside: header)
            return matches && header.lastOffset < offset
        }
        return matches
    }

    /// Returns whether the history must have the epoch of a batch.
    private func hasEpoch(_ header: RecordBatchHeader) -> Bool {
        header.magic >= 2 && header.partitionLeaderEpoch > .none
            && header.lastOffset >= logStartOffset
    }

    private func startsEpoch(inside header: RecordBatchHeader) -> Bool {
        epoch(of: max(header.baseOffset, logStartOffset)) != epoch(of: header.lastOffset)
    }

    private func correctEpochs() throws(FileError) {
        var check = EpochCheck(epochs.cache)
        var history = RebuiltEpochs(epochHistory)
        var misplaced: Offset?
        for index in segments.indices where segments[index].size > 0 {
            var order = order(ofSegment: index)
            defer { segments[index].closeFiles() }
            try segments[index].walk(from: 0, to: segments[index].size) { header, _ in
                guard order.accept(header) else { return false }
                guard hasEpoch(header) else { return true }
                check.accept(header)
                history.accept(header)
                if epoch(of: header.lastOffset) == .none || startsEpoch(inside: header) {
                    misplaced = misplaced ?? header.baseOffset
                }
                return true
            }
        }
        let found = LeaderEpochCache(history.entries, from: logStartOffset, upTo: logEndOffset)
        if let offset = check.wrongHistory ?? misplaced, found != epochs.cache {
            try replaceEpochs(with: found, wrongAt: offset)
        } else if let offset = check.damagedBatch {
            let reason =
                "\(segments[segmentIndex(of: offset)].path(.log)): the batch at offset \(offset) "
                + "has another leader epoch than \(LeaderEpochCache.fileName)"
            suspect(at: offset, reason: reason, rewrites: false)
        }
    }

    private func replaceEpochs(with found: LeaderEpochCache, wrongAt offset: Offset)
        throws(FileError)
    {
        let reason = "the leader epochs do not match the log at offset \(offset)"
        if hasRemoteHead, found.epoch(of: localStartOffset) != epoch(of: localStartOffset) {
            throw .damage(in: epochFile, reason + ", and those of remote records are unknown")
        }
        let text = found.text
        try fileSystem.replaceFile(epochFile, with: Array(text.utf8), syncingDirectory: directory)
        epochs.replace(with: found)
        epochs.flushed(text)
        suspect(at: offset, reason: "\(epochFile): \(reason), and were rebuilt", rewrites: false)
    }
}

/// Derives a log's leader epochs from its batches. It keeps the stored entries that no batch
/// contradicts, because the first records of an epoch may be compacted or in the remote store.
private struct RebuiltEpochs {
    private let stored: [EpochStart]
    private var found = LeaderEpochCache()
    /// The offset after the last batch.
    private var next = Offset.zero

    init(_ stored: [EpochStart]) { self.stored = stored }

    /// The epochs, once all batches have been accepted.
    var entries: [EpochStart] {
        found.entries + stored.filter { $0.startOffset >= next && $0.epoch > found.latest }
    }

    mutating func accept(_ header: RecordBatchHeader) {
        let epoch = header.partitionLeaderEpoch
        if epoch > found.latest {
            for entry in stored where next <= entry.startOffset {
                guard entry.startOffset <= header.baseOffset, entry.epoch <= epoch else { break }
                if entry.epoch > found.latest { found.assign(entry.epoch, at: entry.startOffset) }
            }
            found.assign(epoch, at: header.baseOffset)
        }
        next = header.nextOffset
    }
}
