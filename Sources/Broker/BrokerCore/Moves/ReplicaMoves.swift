import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// A node's replica moves between log directories (KIP-113), and the preferred directories of
/// replicas that do not exist yet.
///
/// Moves start on I/O threads (`AlterReplicaLogDirs`) or at node startup, and one thread at a time
/// advances them (`ReplicaMover`). Ending a move requires the lock of the partition's cell.
public final class ReplicaMoves: @unchecked Sendable {
    // Sendable: all mutable state is accessed only with `lock` held.
    private let lock: any PartitionLock
    /// Held while a move is started, to serialize requests for the same partition.
    private let requestLock: any PartitionLock
    let fileSystem: any FileSystem
    private var random: SplitMix64
    private var moves: [TopicPartition: ReplicaMove] = [:]
    private var preferred: [TopicPartition: String] = [:]
    private var discarded: [(path: String, delayMs: Int64)] = []

    /// The maximum number of nonexistent partitions whose preferred directory is remembered.
    static let preferenceLimit = 10_000

    init(fileSystem: any FileSystem, random: SplitMix64, makeLock: () -> any PartitionLock) {
        self.fileSystem = fileSystem
        self.random = random
        lock = makeLock()
        requestLock = makeLock()
    }

    func locked<R>(_ body: () -> R) -> R { lock.locked(body) }

    func whileRequesting<R>(_ body: () -> R) -> R {
        requestLock.enter()
        defer { requestLock.leave() }
        return body()
    }

    /// All moves between log directories that are in progress, ordered by partition.
    var all: [ReplicaMove] {
        locked { moves.values.sorted { $0.cell.topicPartition < $1.cell.topicPartition } }
    }

    /// Whether there is a move to advance or a directory to delete.
    public var hasWork: Bool { locked { !moves.isEmpty || !discarded.isEmpty } }

    func move(of partition: TopicPartition) -> ReplicaMove? { locked { moves[partition] } }

    func add(_ move: ReplicaMove) { locked { moves[move.cell.topicPartition] = move } }

    /// Removes a move that has ended, unless a newer move of the partition has replaced it.
    func remove(_ move: ReplicaMove) {
        locked {
            if moves[move.cell.topicPartition] === move { moves[move.cell.topicPartition] = nil }
        }
    }

    /// Returns a partition directory name with a random id and the suffix for `role`, such as
    /// `-future` or `-delete`.
    func newName(_ partition: TopicPartition, _ role: PartitionDirectoryName.Role) -> String {
        locked {
            PartitionDirectoryName(
                partition, role: role, uniqueID: KafkaUUID.random(using: &random)
            ).name
        }
    }

    // MARK: Progress reporting

    /// Returns the progress of the copies in a log directory, ordered by partition.
    public func progress(in directory: String) -> [MoveProgress] {
        let moves = all.filter { $0.target == directory }
        return locked {
            moves.map {
                MoveProgress(
                    cell: $0.cell, size: $0.state.size, endOffset: $0.state.endOffset)
            }
        }
    }

    /// Returns the checkpoint entries for the copies in a log directory.
    func offsets(_ kind: OffsetCheckpoint.Kind, in directory: String) -> [TopicPartition: Offset] {
        locked {
            moves.values.filter { $0.target == directory }.reduce(into: [:]) { offsets, move in
                offsets[move.cell.topicPartition] = move.state.offset(kind)
            }
        }
    }

    /// Updates, under the lock, the future replica's offsets and size that other threads read.
    func update(_ move: ReplicaMove, _ change: (inout ReplicaMove.State) -> Void) {
        locked { change(&move.state) }
    }

    // MARK: Future replicas

    /// Remembers the directory in which to create a replica that does not exist yet.
    func prefer(_ directory: String, for partition: TopicPartition) {
        locked {
            guard preferred.count < Self.preferenceLimit || preferred[partition] != nil else {
                return
            }
            preferred[partition] = directory
        }
    }

    /// Removes and returns the preferred directory for a new replica, if one was requested.
    func takePreference(for partition: TopicPartition) -> String? {
        locked { preferred.removeValue(forKey: partition) }
    }

    // MARK: Completion and cancellation

    /// Ends a move whose copy is no longer needed and renames the copy's directory for deletion.
    /// Returns the requests to wake.
    ///
    /// - Throws: if the rename in the target fails; the caller then takes the target offline.
    func cancel(_ move: ReplicaMove, durability: Durability) throws(FileError) -> [WaitTicket] {
        let replica = move.cell.enter()
        defer { move.cell.leave() }
        return try discard(move, replica, durability: durability)
    }

    /// Ends a move and renames its copy for deletion, unless the copy has already become the
    /// partition's log. The caller holds the partition's lock. Returns the requests to wake.
    func discard(
        _ move: ReplicaMove, _ replica: PartitionReplica, durability: Durability
    ) throws(FileError) -> [WaitTicket] {
        guard !move.isEnded else { return [] }
        let wakes = end(move, replica, durability: durability)
        if move.isReplaced { return wakes }
        let path = "\(move.target)/\(newName(move.cell.topicPartition, .delete))"
        try fileSystem.rename(move.path, to: path)
        let delay = replica.log.config.fileDeleteDelayMs
        locked { discarded.append((path, delay)) }
        return wakes
    }

    /// Ends a move that is complete or whose log directories must not be touched. The caller holds
    /// the cell's lock. Returns the requests to wake.
    func end(
        _ move: ReplicaMove, _ replica: PartitionReplica, durability: Durability
    ) -> [WaitTicket] {
        guard !move.isEnded else { return [] }
        move.isEnded = true
        remove(move)
        replica.log.endMoving()
        return replica.flushed(durability: durability)
    }

    /// Ends the moves from and to a failed log directory. Returns the requests to wake.
    ///
    /// A copy in a directory that is still online is kept as a future replica, and the next startup
    /// resumes the move if both directories are online.
    func directoryFailed(_ directory: String, durability: Durability) -> [WaitTicket] {
        all.filter { $0.source == directory || $0.target == directory }.flatMap {
            leave($0, touchingFiles: $0.target != directory, durability: durability)
        }
    }

    /// Ends all moves so that the next startup can resume them.
    func suspend(durability: Durability) -> [WaitTicket] {
        all.flatMap { leave($0, touchingFiles: true, durability: durability) }
    }

    /// Ends a move and leaves the copy as a future replica.
    private func leave(
        _ move: ReplicaMove, touchingFiles: Bool, durability: Durability
    ) -> [WaitTicket] {
        let replica = move.cell.enter()
        defer { move.cell.leave() }
        let isPlaced = move.path == "\(move.target)/\(move.cell.topicPartition)"
        if touchingFiles, isPlaced, !move.isEnded, !move.isReplaced {
            let future = "\(move.target)/\(newName(move.cell.topicPartition, .future))"
            do throws(FileError) {
                try fileSystem.rename(move.path, to: future)
                move.path = future
            } catch {
                // Ignore a failed rename: the copy contains a marker file, by which the next
                // startup distinguishes it from the original log.
            }
        }
        return end(move, replica, durability: durability)
    }

    /// Retires the log of a replica that was deleted or reassigned away from this node, and cancels
    /// its move between log directories, if any. Returns the requests to wake.
    ///
    /// - Throws: if the rename in the move's target fails.
    func abandon(_ cell: PartitionCell, durability: Durability) throws(FileError) -> [WaitTicket] {
        let replica = cell.enter()
        defer { cell.leave() }
        replica.log.retire()
        guard let move = move(of: cell.topicPartition), move.cell === cell else { return [] }
        return try discard(move, replica, durability: durability)
    }

    /// Resumes a move that an earlier process of this node started. The partition is not in use
    /// yet.
    func resume(_ cell: PartitionCell, to target: String, with copy: PartitionLog) {
        cell.locked { replica in
            add(
                ReplicaMove(
                    cell, from: cell.logDirectory, to: target,
                    log: LogMove(of: replica.log, to: copy)))
        }
    }

    /// Returns the directories of the copies discarded since the last call.
    func takeDiscarded() -> [(path: String, delayMs: Int64)] {
        locked {
            defer { discarded = [] }
            return discarded
        }
    }

    /// Queues a directory for deletion.
    func discard(_ path: String, delayMs: Int64) { locked { discarded.append((path, delayMs)) } }
}

extension ReplicaMove.State {
    fileprivate func offset(_ kind: OffsetCheckpoint.Kind) -> Offset? {
        switch kind {
        case .recoveryPoint: recoveryPoint
        case .highWatermark: highWatermark
        case .logStartOffset: logStartOffset
        case .cleaner: cleanedOffset
        }
    }
}
