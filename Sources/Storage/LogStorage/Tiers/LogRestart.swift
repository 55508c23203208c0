import KafkaWire

/// The state in which a log restarts, empty, after records that are in the remote store.
package struct LogRestart: Sendable {
    /// The new local start offset and log end offset.
    package var offset: Offset
    /// The new log start offset. It is capped at `offset`.
    package var logStartOffset: Offset
    /// The leader epochs, ascending. Those outside the two offsets are dropped.
    package var epochs: [EpochStart]
    /// The contents of the producer snapshot at `offset`; `nil` if there are no producers.
    package var producerSnapshot: [UInt8]?

    package init(
        offset: Offset, logStartOffset: Offset, epochs: [EpochStart], producerSnapshot: [UInt8]?
    ) {
        self.offset = offset
        self.logStartOffset = logStartOffset
        self.epochs = epochs
        self.producerSnapshot = producerSnapshot
    }
}

extension PartitionLog {
    /// Deletes all local records and restarts the log in the given state. A crash leaves either
    /// the old log or the new one.
    ///
    /// No flush may be running, because it could overwrite the new leader epochs. If the log end
    /// offset decreases, the owner must first lower the recovery point (`prepareTruncation`).
    /// - Parameter now: milliseconds since the epoch.
    /// - Throws: `corrupt`, with the log unchanged, if an offset or the snapshot is invalid.
    package func restart(_ state: LogRestart, now: Int64) throws(LogError) {
        let commit = RestartCommit(
            offset: state.offset, start: min(state.logStartOffset, state.offset))
        guard commit.start >= .zero else {
            throw .corrupt("cannot restart \(topicPartition) at offset \(commit.start)")
        }
        let snapshot = try Self.validated(state.producerSnapshot)
        let history = LeaderEpochCache(state.epochs, from: commit.start, upTo: commit.offset)
        advanceTime(to: now)
        try failingLog { () throws(FileError) in
            try leaveJournal()
            try lowerGapLimit(to: commit.offset)
            closeIdleFiles()
            try commit.write(history, snapshot, in: directory, fileSystem)
            let segment = try commit.complete(in: directory, config, fileSystem, now: self.now)
            segments = SegmentList([segment])
            offsets.reset(start: commit.start, end: commit.offset)
            manifest.removed()
            epochs.replace(with: history)
            snapshots = SnapshotFiles([commit.offset])
            producers = try snapshots.restoreProducers(
                upTo: commit.offset, of: segments, with: ProducerReplay(log: self, now: self.now))
            tier.startStored(hasRemoteHead ? commit.start : nil)
            changedBelowEnd(commit.offset)
            moving.truncated(to: .zero)
        }
    }

    private static func validated(_ snapshot: [UInt8]?) throws(LogError) -> [UInt8] {
        guard let snapshot, !PlantedBug.tierLostProducers.isPlanted else {
            return ProducerSnapshot.encode([])
        }
        do throws(WireError) {
            try ProducerSnapshot.decode(snapshot) { _ in }
        } catch {
            throw .corrupt("the producer snapshot is invalid: \(error)")
        }
        return snapshot
    }
}

/// The file `restart-OFFSET-START`, whose presence commits a restart. It holds the producer
/// snapshot, and is renamed to that snapshot's name once the restart is complete.
struct RestartCommit {
    let offset: Offset
    let start: Offset

    private static let prefix = "restart-"
    /// The new leader epochs, which are durable before the commit.
    private static let epochsName = "restart-epochs"

    private var name: String { "\(Self.prefix)\(offset)-\(start)" }

    init(offset: Offset, start: Offset) {
        self.offset = offset
        self.start = start
    }

    /// Parses a file name. Returns `nil` for any other file.
    init?(_ name: String) {
        guard name.utf8.starts(with: Self.prefix.utf8) else { return nil }
        let numbers = name.split(separator: "-").dropFirst().compactMap { Int64($0) }
        guard numbers.count == 2, numbers[1] <= numbers[0] else { return nil }
        self.init(offset: Offset(numbers[0]), start: Offset(numbers[1]))
        guard self.name == name else { return nil }
    }

    fileprivate func write(
        _ epochs: LeaderEpochCache, _ snapshot: [UInt8], in directory: String,
        _ fileSystem: any FileSystem
    ) throws(FileError) {
        try SmallFile.replace(
            SmallFile.path(directory, Self.epochsName), with: Array(epochs.text.utf8),
            in: fileSystem)
        try SmallFile.replace(SmallFile.path(directory, name), with: snapshot, in: fileSystem)
    }

    /// Replaces the log's files, and returns its only segment. It can be repeated after a crash.
    @discardableResult
    func complete(
        in directory: String, _ config: LogConfig, _ fileSystem: any FileSystem, now: Int64
    ) throws(FileError) -> LogSegment {
        func path(_ name: String) -> String { SmallFile.path(directory, name) }
        try LogManifest.remove(in: directory, fileSystem)
        for name in try fileSystem.list(directory) where SegmentFileName(name)?.state == .live {
            try fileSystem.remove(path(name))
        }
        let segment = try LogSegment.create(
            directory: directory, baseOffset: offset,
            indexIntervalBytes: config.indexIntervalBytes, fileSystem: fileSystem, now: now)
        try RemoteStartFile.Change(directory: directory, start: start < offset ? start : nil)
            .apply(fileSystem)
        if start < offset { try RemoteHeadMarker.create(in: directory, fileSystem) }
        // The file is missing if an interrupted attempt has already renamed it.
        if try fileSystem.status(path(Self.epochsName)) != nil {
            try fileSystem.rename(path(Self.epochsName), to: path(LeaderEpochCache.fileName))
        }
        try fileSystem.syncDirectory(directory)
        let snapshot = SegmentFileName(baseOffset: offset, kind: .producerSnapshot)
        try fileSystem.rename(path(name), to: path(snapshot.text))
        try fileSystem.syncDirectory(directory)
        return segment
    }
}
