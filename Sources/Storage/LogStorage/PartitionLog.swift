public import KafkaWire

/// The log of one partition: segments of record batches on disk in Kafka's formats, the state of
/// its producers and transactions, and the history of its leader epochs.
///
/// Not thread-safe: the owner holds one lock per log. Only `FlushTicket.run()` and reads of a
/// `FileSlice` run without the lock.
///
/// Invariants: `logStartOffset` ≤ `localStartOffset` ≤ `logEndOffset`, and `flushedOffset` ≤
/// `durableOffset` ≤ `logEndOffset`. A power failure loses nothing below `durableOffset`. After a
/// failed sync, or a failed write that could not be rolled back, the log rejects all reads and
/// writes until it is reopened and recovered.
///
/// Each part of the state has an owner type, and only that type's methods change it. The extensions
/// of this class put those changes and the file operations in order.
public final class PartitionLog {
    public let topicPartition: TopicPartition
    /// The id of the topic; `nil` only for a log that has no `partition.metadata`.
    public let topicID: KafkaUUID?
    public private(set) var directory: String
    /// The log's configuration. Changes take effect with the next call.
    public var config: LogConfig {
        didSet {
            // A changed default of `cleanup.policy` cannot bring remote records back to disk.
            if hasRemoteHead, config.tiering?.mode == .backup { config.tiering?.mode = .tiered }
            appendConfig = AppendConfig(config)
            if config.tiering == nil, oldValue.tiering != nil { dropRemoteHead() }
            updateUnsyncedStart()
        }
    }
    private(set) var appendConfig: AppendConfig
    /// The error that failed the log, after which it rejects all operations.
    public private(set) var failure: FileError?
    /// Whether the log's topic was deleted (`retire`).
    public private(set) var isRetired = false
    /// The data that recovery set aside when the log was opened.
    public let setAside: SetAside?
    /// Whether the directory had set-aside data before the log was opened.
    package internal(set) var hadSetAside = false
    /// Describes the wrong checkpoints and manifests that were ignored when the log was opened.
    package let ignoredFiles: [String]
    /// Distinguishes this log's flushes from those of another log of the same partition.
    let identity = LogIdentity()
    package let fileSystem: any FileSystem
    let access = ReadAccess()
    /// The latest time passed to the log, in milliseconds since the epoch.
    private(set) var now: Int64

    @usableFromInline var offsets: LogOffsets
    var segments: SegmentList {
        didSet {
            shareAccess()
            access.timestamps = TimestampSummary()
            offsets.segmentsChanged(first: segments[0].baseOffset)
        }
    }
    var producers: ProducerTable { didSet { producerTally?.update(to: producerCount) } }
    /// Receives the number of producers whenever it changes.
    package var producerTally: ProducerTally? {
        didSet { producerTally?.update(to: producerCount) }
    }
    /// The number of producers that the log has state for.
    package var producerCount: Int { producers.producers.count }
    var snapshots: SnapshotFiles
    var epochs: LogEpochs
    var manifest: ManifestState
    var unsynced: UnsyncedFiles
    var journaled: JournaledAppends
    /// Set while the journal makes the appends durable, so that their writes can wait (ADR 93).
    var tailBudget: (any TailBudget)?
    var compaction: CompactionState
    var tier: TierState
    var moving = MovingState()
    /// The segments that need a repair.
    package var damage = LogDamage()

    init(
        topicPartition: TopicPartition, topicID: KafkaUUID?, loader: SegmentLoader,
        loaded: LoadedLog
    ) {
        self.topicPartition = topicPartition
        self.topicID = topicID
        directory = loader.directory
        config = loader.config
        appendConfig = AppendConfig(loader.config)
        fileSystem = loader.fileSystem
        now = loader.now
        ignoredFiles = loader.ignoredFiles
        setAside = loaded.setAside
        offsets = loaded.offsets
        segments = loaded.segments
        producers = loaded.producers
        snapshots = loaded.snapshots
        epochs = loaded.epochs
        unsynced = loaded.unsynced
        manifest = ManifestState(
            stored: loader.manifest, gaps: loader.gaps, isKept: topicID != .metadataTopic)
        journaled = JournaledAppends(incarnation: loader.manifest?.journal?.incarnation)
        compaction = CompactionState(gapLimit: loader.gapLimit)
        // After a crash, the file may not be durable until the directory is synced again.
        tier = TierState(start: loader.remoteStart, isDurable: loader.cleanShutdown)
        if flushedOffset >= logEndOffset { journaled.flushed(bytes: 0) }
        if setAside != nil { journaled.renew(now: now) }
        shareAccess()
        updateUnsyncedStart()
        updateUnsyncedManifest()
    }

    private func shareAccess() {
        for segment in segments where segment.access !== access { segment.access = access }
    }

    var active: LogSegment { segments[segments.count - 1] }

    /// The latest leader epoch in the log; `.none` if the log is empty or has only legacy-format
    /// batches.
    public var latestEpoch: LeaderEpoch { epochs.cache.latest }
    /// The total size of all `.log` files.
    public var sizeInBytes: Int { segments.bytes(from: 0) }
    public var segmentCount: Int { segments.count }
    /// The base offset of the active segment.
    public var activeSegmentBaseOffset: Offset { active.baseOffset }

    /// Records that `epoch` starts at the log end offset, unless it started earlier.
    ///
    /// A leader calls this before it writes, because it may be queried about an epoch that has no
    /// records in its log.
    public func begin(epoch: LeaderEpoch) {
        if epoch > latestEpoch { epochs.assign(epoch, at: logEndOffset) }
    }

    /// Returns the offset at which `read_committed` consumers stop: the first offset of the
    /// earliest transaction not known to have ended below the high watermark, or else the high
    /// watermark.
    public func lastStableOffset(highWatermark: Offset) -> Offset {
        producers.forgetEnded(below: highWatermark)
        if PlantedBug.unstableOffset.isPlanted { return highWatermark }
        guard let first = producers.firstUnstableOffset(highWatermark: highWatermark) else {
            return highWatermark
        }
        guard first < logStartOffset, config.access.isCopy else { return min(first, highWatermark) }
        // A link's source may not know a transaction without records here, and never end it.
        let held = producers.firstUnstableOffset(highWatermark: highWatermark, from: logStartOffset)
        return min(held ?? highWatermark, highWatermark)
    }

    /// Returns the state of the log's idempotent and transactional producers, sorted by ID.
    /// This copies every state; `producerStates` does not.
    public func activeProducers() -> [ProducerState] { producers.sorted }
    public func producer(_ id: ProducerID) -> ProducerState? { producers[id] }
    /// The same states as an immutable value, obtained in constant time, which needs no lock.
    package var producerStates: ProducerStates { producers.producers }

    /// Returns the producers that have an open transaction, sorted by ID.
    package func producersInTransaction() -> [ProducerState] {
        producers.open.map(\.producerID).sorted().compactMap { producers[$0] }
    }

    /// Removes the producers that have been idle for `producer.id.expiration.ms`.
    public func expireProducers(now: Int64) {
        var next: ProducerID? = ProducerID(.min)
        while let start = next { next = expireProducers(now: now, from: start) }
    }

    /// Does the same for a bounded number of producers from `start`. Returns the ID at which the
    /// next call continues, or `nil` if none are left. The log may change between the calls.
    package func expireProducers(now: Int64, from start: ProducerID) -> ProducerID? {
        advanceTime(to: now)
        return producers.expire(now: now, after: config.producerIDExpirationMs, from: start)
    }

    /// Advances the log's time, unless it is already later than `time`.
    func advanceTime(to time: Int64) { now = max(now, time) }

    /// Adopts the time of a leader's append, even if the clock has been set back.
    func resetTime(to time: Int64) { now = time }

    /// Renames the partition directory without syncing.
    func rename(to newDirectory: String) throws(LogError) {
        try failingLog { () throws(FileError) in
            try fileSystem.rename(directory, to: newDirectory)
            directory = newDirectory
            for segment in segments { segment.moved(to: newDirectory) }
        }
    }

    /// Marks the log as failed after a disk error, so that it rejects all operations.
    public func markFailed(_ error: FileError) { failure = failure ?? error }

    /// Makes the log reject all operations, because its directory may be deleted at any time or
    /// reused by a new topic with the same name. Work in progress outside the lock must stop.
    public func retire() {
        isRetired = true
        markFailed(
            FileError(
                operation: "use", path: directory, code: ErrorNumber.badDescriptor,
                message: "the log is deleted"))
    }

    /// Releases all file descriptors. Files are reopened on demand.
    public func closeIdleFiles() { for segment in segments { segment.closeFiles() } }

    func segmentIndex(of offset: Offset) -> Int {
        (1..<segments.count).partitionPoint { segments[$0].baseOffset <= offset } - 1
    }

    /// Runs an operation that must not fail midway. Any error marks the log as failed.
    func failingLog<T>(_ body: () throws(FileError) -> T) throws(LogError) -> T {
        if let failure { throw .failed(failure) }
        do throws(FileError) {
            return try body()
        } catch {
            markFailed(error)
            throw .io(error)
        }
    }

    /// Runs a read. An error does not mark the log as failed. Wrong contents, a bad block, and a
    /// file that is missing from the log's directory are reported as `corrupt`.
    func reading<T>(_ body: () throws(FileError) -> T) throws(LogError) -> T {
        if let failure { throw .failed(failure) }
        do throws(FileError) {
            return try body()
        } catch {
            if let reason = suspect(unreadable: error) { throw .corrupt(reason) }
            guard error.isDamage || error.isNotFound && (try? fileSystem.status(directory)) != nil
            else { throw .io(error) }
            suspect(file: error.path, reason: error.message, rewrites: true)
            throw .corrupt("\(error.path): \(error.message)")
        }
    }
}
