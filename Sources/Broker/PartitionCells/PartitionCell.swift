import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage

/// One partition of this node: its replica, protected by a lock that the shell provides.
///
/// `enter` returns the replica. The caller must call `leave` on the same thread and must not wait
/// for anything in between.
public final class PartitionCell: @unchecked Sendable {
    // Sendable: `replica`, `traffic` and `remote` are accessed only between `enter` and `leave`,
    // and `directory` only with `directoryLock` held.
    public let topicPartition: TopicPartition
    public let topicID: KafkaUUID
    /// Whether the partition belongs to one of Kafka's internal topics.
    public let isInternal: Bool
    private var directory: String
    /// Protects the log directory path. It is separate from the partition's lock, so that a holder
    /// of that lock can read the path too.
    private let directoryLock: any PartitionLock
    @usableFromInline let lock: any PartitionLock
    /// Held by the single running flush. It is taken before `lock`, never while holding it.
    private let flushLock: any PartitionLock
    @usableFromInline let replica: PartitionReplica
    /// The partition's traffic counters, protected by the cell's lock.
    package var traffic = Traffic()
    /// The version of the fetcher plans that last moved the partition to another fetcher within a
    /// leader epoch. Truncations that were planned before are void. Protected by the cell's lock.
    package var fetcherMoveVersion: UInt64 = 0
    /// The followers' last fetches, protected by the cell's lock.
    package var repeatedFetches = RepeatedFetches()
    /// The work that waits for uploads, protected by the cell's lock.
    package var holds = BackupHolds()
    /// The latest request to replace remote segments, protected by the cell's lock.
    package var uploadRepair: UploadRepair?
    /// The partition's remote segments, protected by the cell's lock; `nil` until they are known.
    /// A truncation of the log, or turning tiering off, resets it.
    package var remote: RemoteTier? {
        get { remoteTruncationCount == replica.log.truncationCount ? storedRemote : nil }
        set {
            storedRemote = newValue
            remoteTruncationCount = replica.log.truncationCount
        }
    }
    private var storedRemote: RemoteTier?
    private var remoteTruncationCount = 0
    private let footprint = MemoryFootprint()
    /// The log's `appendedBytes` at the last `trackFootprint`, and the number of its changes.
    /// Protected by the cell's lock.
    private var tracked = (bytes: 0, changes: 0)

    public init(
        replica: PartitionReplica, topicID: KafkaUUID, logDirectory: String,
        makeLock: () -> any PartitionLock
    ) {
        self.topicPartition = replica.log.topicPartition
        self.topicID = topicID
        self.isInternal = TopicName.isInternal(topicPartition.topic)
        self.directory = logDirectory
        self.directoryLock = makeLock()
        self.lock = makeLock()
        self.flushLock = makeLock()
        self.replica = replica
    }

    /// The log directory that holds it (a path of `log.dirs`). It changes when the replica is moved
    /// to another one.
    public var logDirectory: String {
        directoryLock.enter()
        defer { directoryLock.leave() }
        return directory
    }

    /// Returns whether the replica is in this log directory. The caller holds the cell's lock.
    package func isIn(_ logDirectory: String) -> Bool { directory == logDirectory }

    /// Records the replica's new directory. Its log has just been replaced, and the lock is still
    /// held. So is the flush lock: the directory never changes during `betweenFlushes`.
    package func moved(to logDirectory: String) {
        directoryLock.enter()
        directory = logDirectory
        directoryLock.leave()
    }

    /// Takes the partition's lock and returns the replica, which may be used until `leave`.
    @inlinable public func enter() -> PartitionReplica {
        lock.enter()
        return replica
    }
    /// Releases the lock.
    @inlinable public func leave() { lock.leave() }

    /// Runs `body` with the lock held.
    @inlinable public func locked<R>(_ body: (PartitionReplica) -> R) -> R {
        let replica = enter()
        defer { leave() }
        return body(replica)
    }

    /// Updates the footprint if the log has grown. The caller holds the lock.
    package func trackFootprint() {
        let log = replica.log
        guard log.appendedBytes != tracked.bytes else { return }
        footprint.recordEnd(of: log)
        tracked = (log.appendedBytes, tracked.changes + 1)
        // The objects move during the first appends, and rarely afterwards.
        guard tracked.changes <= 8 || tracked.changes.isMultiple(of: 32) else { return }
        footprint.record {
            $0.add(lock, bytes: 128)
            replica.recordFootprint(in: &$0)
        }
    }

    /// Starts to load the memory of the partitions that a loop visits after `index` (ADR 94). Needs
    /// no lock.
    ///
    /// - Parameter cell: returns the partition at an index below `end`.
    @inlinable @inline(__always) package static func prefetch(
        after index: Int, below end: Int, for use: MemoryFootprint.Use,
        _ cell: (Int) -> PartitionCell?
    ) {
        if index + 2 < end, let later = cell(index + 2) {
            MemoryFootprint.prefetch(UInt(bitPattern: ObjectIdentifier(later)), lines: 10)
        }
        if index + 1 < end { cell(index + 1)?.prefetch(for: use) }
    }

    @usableFromInline func prefetch(for use: MemoryFootprint.Use) { footprint.prefetch(for: use) }

    /// Closes the log's files, which are reopened on demand, unless another thread holds the lock.
    package func closeFilesUnlessBusy() {
        guard lock.tryEnter() else { return }
        defer { lock.leave() }
        replica.log.closeIdleFiles()
    }

    /// Syncs the log's current contents on the caller's thread if `isWanted` returns `true`.
    /// Returns the requests to wake.
    ///
    /// Only one flush of a log runs at a time. Two would write the same
    /// `leader-epoch-checkpoint.tmp`, and the older could overwrite the newer's epochs.
    public func flush(
        _ durability: Durability, where isWanted: (PartitionReplica) -> Bool = { _ in true }
    ) throws(FileError) -> [WaitTicket] {
        flushLock.enter()
        defer { flushLock.leave() }
        guard let ticket = locked({ isWanted($0) ? $0.beginFlush() : nil }) else { return [] }
        return try completeFlush(ticket.run(), durability: durability)
    }

    /// Flushes partitions with as few requests to the disk as possible. Appends that arrive
    /// meanwhile are left for the next flush. Blocks.
    ///
    /// - Parameter completed: receives each partition's error or its requests to wake.
    /// - Returns: the partitions that were skipped, because another flush of them is running.
    package static func flushTogether(
        _ cells: some Sequence<PartitionCell>, _ durability: Durability,
        completed: (PartitionCell, Result<[WaitTicket], FileError>) -> Void
    ) -> [PartitionCell] {
        var skipped: [PartitionCell] = []
        var begun: [(cell: PartitionCell, ticket: FlushTicket)] = []
        for cell in cells {
            // Waiting for a lock while holding others could deadlock with another directory.
            if !cell.flushLock.tryEnter() {
                skipped.append(cell)
            } else if let ticket = cell.locked({ $0.beginFlush() }) {
                begun.append((cell, ticket))
            } else {
                cell.flushLock.leave()
            }
        }
        FlushTicket.startWriting(together: begun.map(\.ticket))
        // Once the last file is written, so are the others, and one write of the file system's own
        // log covers the sizes of all.
        for (cell, ticket) in begun.reversed() {
            let result = Result { () throws(FileError) in
                try cell.completeFlush(ticket.run(), durability: durability)
            }
            cell.flushLock.leave()
            completed(cell, result)
        }
        return skipped
    }

    /// Flushes the log if its manifest, which holds the log start offset, is out of date. Returns
    /// the requests to wake.
    package func flushManifest(_ durability: Durability) throws(FileError) -> [WaitTicket] {
        let isWanted = { (replica: PartitionReplica) in
            replica.log.needsFlushForManifest && replica.log.failure == nil
        }
        return locked(isWanted) ? try flush(durability, where: isWanted) : []
    }

    /// Like `flush`, but lets the syncs that requests wait for go first.
    package func flushYielding(_ durability: Durability) throws(FileError) -> [WaitTicket] {
        try betweenFlushes { () throws(FileError) in
            guard let ticket = locked({ $0.beginFlush() }) else { return [] }
            return try completeFlush(ticket.run(yielding: true), durability: durability)
        }
    }

    /// Runs `body` while no flush of the log is in progress. If the directory were renamed and
    /// recreated during a flush, the flush would write to the new directory.
    package func betweenFlushes<R, Failure>(_ body: () throws(Failure) -> R) throws(Failure) -> R {
        flushLock.enter()
        defer { flushLock.leave() }
        return try body()
    }

    /// Applies the result of a flush. Returns the requests to wake, since the high watermark may
    /// have advanced. After a failure, the log rejects all reads and writes.
    public func completeFlush(
        _ result: FlushResult, durability: Durability
    ) throws(FileError) -> [WaitTicket] {
        let replica = enter()
        defer { leave() }
        return try replica.completeFlush(result, durability: durability)
    }
}

/// The partitions of one topic that this node holds, indexed by partition number; `nil` for those
/// on other nodes only.
public struct TopicCells: Sendable {
    public let name: String
    public let id: KafkaUUID
    public package(set) var partitions: [PartitionCell?]
    /// The traffic of partitions that have moved to other nodes, kept so that the topic's totals
    /// never decrease.
    package var formerTraffic = Traffic()

    public init(name: String, id: KafkaUUID, partitions: [PartitionCell?]) {
        self.name = name
        self.id = id
        self.partitions = partitions
    }

    /// The local replica of a partition; `nil` if the number is out of range or this node has no
    /// replica.
    @inlinable public subscript(partition: Int32) -> PartitionCell? {
        partition >= 0 && Int(partition) < partitions.count ? partitions[Int(partition)] : nil
    }
}

extension TopicCells {
    /// Stores a local replica at its partition number, growing the array if necessary.
    package mutating func set(_ cell: PartitionCell, at partition: Int32) {
        while partitions.count <= Int(partition) { partitions.append(nil) }
        partitions[Int(partition)] = cell
    }
}

extension PartitionReplica {
    /// The error to return while this replica cannot serve clients.
    package var unavailableError: KafkaError {
        if case .offline = role { .kafkaStorageError } else { .notLeaderOrFollower }
    }

    /// Returns the current leader epoch if this replica may look up offsets for a client that knows
    /// the epoch `known`. As in Kafka, a wrong epoch takes precedence over a wrong role.
    package func lookupEpoch(
        known: LeaderEpoch, allowsFollower: Bool = false
    ) -> Result<LeaderEpoch, KafkaError> {
        guard let epoch = currentEpoch else { return .failure(unavailableError) }
        if known != .none, known != epoch {
            return .failure(known < epoch ? .fencedLeaderEpoch : .unknownLeaderEpoch)
        }
        return allowsFollower || leaderEpoch != nil ? .success(epoch) : .failure(unavailableError)
    }
}

extension PartitionAssignment {
    /// Creates the assignment that the metadata gives a partition.
    package init(_ image: PartitionImage) {
        self.init(
            leader: BrokerID(image.leader), leaderEpoch: LeaderEpoch(image.leaderEpoch),
            partitionEpoch: image.partitionEpoch, replicas: image.replicas.map { BrokerID($0) },
            isr: image.isr.map { BrokerID($0) })
    }
}

extension PartitionCell {
    /// Advances the log start offset if this replica still leads in `epoch`. Returns the follower
    /// fetches to wake, which carry the new offset.
    package func raiseLogStart(to offset: Offset, inEpoch epoch: LeaderEpoch) -> [WaitTicket] {
        locked { replica in
            guard replica.leaderEpoch == epoch, offset > replica.log.logStartOffset else {
                return []
            }
            // This fails only beyond the log end, which does not decrease within an epoch.
            guard (try? replica.log.deleteRecords(before: offset)) != nil else { return [] }
            return replica.logStartOffsetMoved()
        }
    }
}
