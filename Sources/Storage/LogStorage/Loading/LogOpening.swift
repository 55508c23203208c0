public import KafkaWire

/// The log state loaded from a partition directory.
struct LoadedLog {
    var offsets: LogOffsets
    var segments: SegmentList
    var producers: ProducerTable
    var snapshots: SnapshotFiles
    var epochs: LogEpochs
    var unsynced: UnsyncedFiles
    var setAside: SetAside?
    /// The bad blocks of the segments that recovery has skipped.
    var unreadable: [FileError] = []
}

extension PartitionLog {
    /// Opens the log in `directory`, or creates an empty one there.
    ///
    /// Accesses nothing outside the directory, so different logs can be opened concurrently. After
    /// a clean shutdown the files are trusted. Otherwise the segments are scanned, starting with
    /// the one that contains `recoveryPoint`, and their indexes and the producer state are rebuilt.
    /// The log is truncated at the first incomplete, invalid or discontiguous data; `setAside`
    /// describes the data beyond that point.
    ///
    /// At startup, `LogDirectoryScan` first lists the logs to open. This method then runs
    /// `SegmentLoader` for one of them, which runs `SegmentRecovery` after an unclean shutdown.
    /// - Parameters:
    ///   - topicID: written to `partition.metadata` if the file does not have an ID yet.
    ///   - recoveryPoint: the offset up to which the log is known to be durable.
    ///   - logStartOffset: from the checkpoint. It applies if the log has no manifest.
    ///   - cleanedOffset: from `cleaner-offset-checkpoint`; the log may have gaps below it.
    ///   - now: milliseconds since the epoch.
    ///   - unreadable: the failures of the earlier attempts of this call.
    /// - Throws: `corrupt` if `partition.metadata` is corrupt or belongs to another topic.
    public static func open(
        directory: String, topicPartition: TopicPartition, topicID: KafkaUUID?,
        config: LogConfig, fileSystem: any FileSystem, recoveryPoint: Offset,
        logStartOffset: Offset, cleanedOffset: Offset = .zero, cleanShutdown: Bool, now: Int64,
        unreadable: UnreadableFiles = UnreadableFiles()
    ) throws(LogError) -> PartitionLog {
        let isNew: Bool
        let gapLimit: Offset?
        let found: KafkaUUID?
        do throws(FileError) {
            isNew = try fileSystem.status(directory) == nil
            if isNew { try fileSystem.createDirectory(directory) }
            gapLimit = try isNew ? nil : GapLimit.read(in: directory, fileSystem)
        } catch {
            throw .io(error)
        }
        found = try isNew ? nil : PartitionMetadataFile.read(directory, fileSystem)
        if let topicID, let found, topicID != found {
            throw .corrupt(
                "\(directory) belongs to topic ID \(found), but \(topicID) is expected")
        }
        var loader = SegmentLoader(
            directory: directory, config: config, fileSystem: fileSystem,
            recoveryPoint: recoveryPoint, logStartOffset: logStartOffset,
            cleanedOffset: cleanedOffset, gapLimit: gapLimit, cleanShutdown: cleanShutdown,
            epochs: LeaderEpochCache(), now: now)
        if topicID == .metadataTopic { loader.gaps.denseFrom = .zero }
        loader.ignoredFiles = unreadable.removed
        let names = try isNew ? [] : loader.prepare()
        do throws(FileError) {
            var loaded = try loader.load(names, isNew: isNew)
            if isNew || !cleanShutdown || loaded.offsets.end == .zero {
                // An empty log is created without syncing, and after a crash it is unknown which
                // directory entries are durable. The first flush syncs them.
                loaded.unsynced.addDirectory(hasMetadata: found != nil)
            }
            let log = PartitionLog(
                topicPartition: topicPartition, topicID: found ?? topicID, loader: loader,
                loaded: loaded)
            if config.compact, gapLimit == nil, log.hasNoBatches {
                try log.compaction.createGapLimit(in: directory, fileSystem)
            }
            if let topicID, found == nil { try log.writeMetadata(topicID) }
            try log.trimStoredManifest()
            if !log.ignoredFiles.isEmpty { log.manifest.markUnsynced() }
            for (base, reason) in log.losses {
                log.suspect(at: base, reason: reason, rewrites: true)
            }
            for error in loaded.unreadable { log.suspect(unreadable: error) }
            log.hadSetAside = names.contains { $0.hasPrefix(RemovedReplica.setAsidePrefix) }
            log.damage.restore(from: names, in: directory)
            return log
        } catch {
            var unreadable = unreadable
            if try unreadable.permitsRetry(after: error, fileSystem) {
                return try open(
                    directory: directory, topicPartition: topicPartition, topicID: topicID,
                    config: config, fileSystem: fileSystem, recoveryPoint: recoveryPoint,
                    logStartOffset: logStartOffset, cleanedOffset: cleanedOffset,
                    cleanShutdown: cleanShutdown, now: now, unreadable: unreadable)
            }
            throw error.isDamage ? .corrupt("\(error.path): \(error.message)") : .io(error)
        }
    }

    /// Writes the topic ID to `partition.metadata`. The next flush makes it durable, no later than
    /// the first record.
    private func writeMetadata(_ id: KafkaUUID) throws(FileError) {
        let path = directory + "/" + PartitionMetadataFile.fileName
        let file = try fileSystem.open(path, .create)
        try file.truncate(to: 0)
        let bytes = PartitionMetadataFile.encode(id)
        // Bytes have no padding.
        try unsafe file.write(bytes.span.bytes, at: 0)
        unsynced.addMetadata()
    }

    /// Closes the log. With `clean`, first writes a producer snapshot and flushes everything, so
    /// that the next start after a clean shutdown needs no recovery.
    ///
    /// - Throws: with `clean`, if the log cannot be closed cleanly; `failed` if it had already
    ///   failed.
    public func close(clean: Bool = true) throws(LogError) {
        if clean {
            if let failure { throw .failed(failure) }
            try failingLog { () throws(FileError) in
                if active.isChanged { try active.finishIndexes() }
                try writeSnapshot(at: logEndOffset)
            }
            try flush()
            try failingLog { () throws(FileError) in try removeJournalMark() }
        }
        closeIdleFiles()
        markFailed(
            FileError(
                operation: "use", path: directory, code: ErrorNumber.badDescriptor,
                message: "the log is closed"))
    }
}
