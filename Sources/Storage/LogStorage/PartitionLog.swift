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
public final class PartitionLog {
    public let topicPartition: TopicPartition
    /// The id of the topic; `nil` only for a log that has no `partition.metadata`.
    public internal(set) var topicID: KafkaUUID?
    public internal(set) var directory: String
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
    /// The earliest offset that clients can read, from either tier (`localStartOffset`).
    public internal(set) var logStartOffset: Offset { didSet { updateLocalStart() } }
    /// The earliest offset that can be read from local disk. It is stored because every fetch needs
    /// it.
    package private(set) var localStartOffset = Offset.zero
    /// The offset of the next record to be appended.
    public internal(set) var logEndOffset: Offset
    /// All lower offsets are synced in their segments. Crash recovery starts here.
    public internal(set) var flushedOffset: Offset
    /// Bytes appended since the log was opened.
    public internal(set) var appendedBytes = 0
    /// The error that failed the log, after which it rejects all operations.
    public internal(set) var failure: FileError?
    /// Set while the log is being moved to another log directory (`LogMove`).
    var moving: MovingState?
    /// The lowest offset that the log was truncated to since `takeLowestTruncation` last ran.
    var lowestTruncation: Offset?
    /// Whether the log's topic was deleted (`retire`).
    public internal(set) var isRetired = false
    /// The data that recovery set aside when the log was opened.
    public let setAside: SetAside?
    /// The log may have gaps between segments below this offset; `nil` if unknown (`GapLimit`).
    var gapLimit: Offset?
    var gaps: GapRules
    /// The contents of the manifest on disk; `nil` until the first flush writes it.
    var storedManifest: LogManifest?
    /// The cleaned segment that is about to be swapped in.
    var announcedSwap: LogManifest.Segment?
    /// Describes the wrong checkpoints and manifests that were ignored when the log was opened.
    package internal(set) var ignoredFiles: [String] = []
    /// Distinguishes this log's flushes from those of another log of the same partition.
    let identity = LogIdentity()

    let fileSystem: any FileSystem
    /// The latest time passed to the log, in milliseconds since the epoch.
    var now: Int64
    /// The segments, sorted by base offset. The last one is active. Never empty.
    var segments: [LogSegment] {
        didSet {
            shareAccess()
            updateLocalStart()
        }
    }
    let access = ReadAccess()
    var producers: ProducerTable
    /// The offsets of the producer snapshots on disk, ascending.
    var snapshots: [Offset]
    var epochs: LeaderEpochCache
    var unsynced: Unsynced
    var tier = TierState()
    var journaled = JournaledAppends()

    /// The state that the next flush must make durable, in addition to the active segment.
    struct Unsynced {
        /// The segments rolled since the last flush, oldest first.
        var segments: [LogSegment] = []
        var snapshots: [Offset] = []
        /// Whether the leader epoch cache has changed since `leader-epoch-checkpoint` was written.
        var epochs = false
        /// Whether `RemoteStartFile` must be written or removed.
        var start = false
        /// Whether `LogManifest` must be written.
        var manifest = false
        /// The number of changes to the partition directory's entries, and how many of them are
        /// durable.
        var nameCount = 0
        var syncedNameCount = 0
        var names: Bool {
            get { nameCount > syncedNameCount }
            set { if newValue { nameCount += 1 } }
        }
        /// Whether the creation of the partition directory, and the write of its
        /// `partition.metadata`, are unsynced.
        var directory = false
        var metadata = false
        /// Counts truncations, so that a flush started before a truncation is ignored after it.
        var generation = 0
    }

    init(
        topicPartition: TopicPartition, topicID: KafkaUUID?, directory: String,
        config: LogConfig, fileSystem: any FileSystem, loaded: LoadedLog, now: Int64
    ) {
        self.topicPartition = topicPartition
        self.topicID = topicID
        self.directory = directory
        self.config = config
        appendConfig = AppendConfig(config)
        self.fileSystem = fileSystem
        self.now = now
        logStartOffset = loaded.logStartOffset
        logEndOffset = loaded.logEndOffset
        flushedOffset = loaded.flushedOffset
        segments = loaded.segments
        producers = loaded.producers
        snapshots = loaded.snapshots
        epochs = loaded.epochs
        unsynced = loaded.unsynced
        setAside = loaded.setAside
        gaps = loaded.gaps
        if flushedOffset >= logEndOffset { journaled.flushed(bytes: 0) }
        shareAccess()
        updateLocalStart()
    }

    private func updateLocalStart() {
        localStartOffset = max(logStartOffset, segments[0].baseOffset)
    }

    private func shareAccess() {
        for segment in segments where segment.access !== access { segment.access = access }
    }

    var active: LogSegment { segments[segments.count - 1] }

    /// The latest leader epoch in the log; `.none` if the log is empty or has only legacy-format
    /// batches.
    public var latestEpoch: LeaderEpoch { epochs.latest }
    /// The total size of all `.log` files.
    public var sizeInBytes: Int { segments.reduce(0) { $0 + $1.size } }
    public var segmentCount: Int { segments.count }
    /// The base offset of the active segment.
    public var activeSegmentBaseOffset: Offset { active.baseOffset }

    /// Records that `epoch` starts at the log end offset, unless it started earlier.
    ///
    /// A leader calls this before it writes, because it may be queried about an epoch that has no
    /// records in its log.
    public func begin(epoch: LeaderEpoch) {
        guard epoch > latestEpoch, epochs.assign(epoch, at: logEndOffset) else { return }
        unsynced.epochs = true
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
        return min(first, highWatermark)
    }

    /// Returns the state of the log's idempotent and transactional producers, sorted by ID.
    public func activeProducers() -> [ProducerState] { producers.sorted }
    public func producer(_ id: ProducerID) -> ProducerState? { producers[id] }

    /// Removes the producers that have been idle for `producer.id.expiration.ms`.
    public func expireProducers(now: Int64) {
        self.now = max(self.now, now)
        producers.expire(now: now, after: config.producerIDExpirationMs)
    }

    /// Marks the log as failed after a disk error, so that it rejects all operations.
    public func markFailed(_ error: FileError) { failure = failure ?? error }

    /// Makes the log reject all operations, because its directory may be deleted at any time or
    /// reused by a new topic with the same name. Work in progress outside the lock must stop.
    public func retire() {
        isRetired = true
        markFailed(
            FileError(operation: "use", path: directory, code: 9, message: "the log is deleted"))
    }

    /// Releases all file descriptors. Files are reopened on demand.
    public func closeIdleFiles() { for segment in segments { segment.closeFiles() } }

    func segmentIndex(of offset: Offset) -> Int {
        var low = 0
        var high = segments.count - 1
        while low < high {
            let middle = (low + high + 1) / 2
            if segments[middle].baseOffset <= offset { low = middle } else { high = middle - 1 }
        }
        return low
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

    /// Runs a read. An error does not mark the log as failed. Wrong contents, and a file that is
    /// missing from the log's directory, are reported as `corrupt`, because the disk works.
    func reading<T>(_ body: () throws(FileError) -> T) throws(LogError) -> T {
        if let failure { throw .failed(failure) }
        do throws(FileError) {
            return try body()
        } catch {
            guard error.isDamage || error.isNotFound && (try? fileSystem.status(directory)) != nil
            else { throw .io(error) }
            throw .corrupt("\(error.path): \(error.message)")
        }
    }
}
