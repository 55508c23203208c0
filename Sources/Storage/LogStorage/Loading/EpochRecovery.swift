import KafkaRecords
import KafkaWire

/// Rebuilds `leader-epoch-checkpoint` from the batch headers.
extension SegmentLoader {
    /// Reads the checkpoint. If it is corrupt, `rebuildEpochsIfLost` replaces it.
    mutating func readEpochs() throws(LogError) {
        do throws(LogError) {
            epochs = try LeaderEpochCache.read(directory, fileSystem)
        } catch {
            guard case .corrupt(let reason) = error else { throw error }
            epochFault = reason
        }
    }

    /// Rebuilds and stores the epochs if their file is corrupt, or is missing or empty although
    /// records were flushed.
    ///
    /// - Throws: `damage` if a corrupt file covered records that are only in the remote store.
    mutating func rebuildEpochsIfLost(_ segments: [LogSegment]) throws(FileError) {
        guard epochs.entries.isEmpty, epochFault != nil || recoveryPoint > logStartOffset
        else { return }
        let path = SmallFile.path(directory, LeaderEpochCache.fileName)
        if mayHaveRemoteHead, let first = segments.first, first.baseOffset > logStartOffset {
            guard epochFault != nil else { return }
            throw .damage(
                in: path, "the file is corrupt, and the epochs of remote records are unknown")
        }
        if epochFault == nil {
            let last = try segments.last { $0.size > 0 }?.header(at: 0)
            guard let last, last.partitionLeaderEpoch > .none else { return }
        }
        var found = LeaderEpochCache()
        for segment in segments {
            try segment.walk(from: 0, to: segment.size) { header, _ in
                if header.partitionLeaderEpoch > found.latest {
                    found.assign(header.partitionLeaderEpoch, at: header.baseOffset)
                }
                return true
            }
            segment.closeFiles()
        }
        epochs = found
        try fileSystem.replaceFile(path, with: Array(found.text.utf8), syncingDirectory: directory)
        ignoredFiles.append(epochFault ?? "\(path) is missing or empty")
    }
}
