import ClusterController
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// The next step of moving one replica to another log directory, run on an I/O thread.
///
/// The switch happens in this order, each step durable before the next: the copy is renamed to the
/// partition's name, the original is set aside, and the metadata is updated to the copy's
/// directory. After a crash at any point, the directory named in the metadata holds all
/// acknowledged records.
struct MoveStep {
    let move: ReplicaMove
    let view: BrokerView
    let environment: NodeEnvironment
    /// Milliseconds since 1970.
    let now: Int64

    private var moves: ReplicaMoves { view.directories.moves }
    private var partition: TopicPartition { move.cell.topicPartition }

    /// The reason why a step was aborted.
    private enum Stop: Error {
        case failed(LogMoveError)
        /// A write to the target log directory failed.
        case target(FileError)
        /// Another thread ended the move.
        case ended
    }

    /// Runs the next step of a move between log directories. Returns the number of bytes copied, or
    /// `nil` if the move has completed, failed or ended, or waits for a resume from the store.
    func run(_ outcome: inout MaintenanceOutcome) -> Int? {
        // After a crash, a copy of a partial log would pass for a complete one (ADR 62). A resume
        // that starts after this check restarts the log, which supersedes the copy.
        let isResuming = move.cell.locked {
            $0.isServing && $0.resumeMarker?.withholdsReplica == true
        }
        guard !isResuming else { return nil }
        do throws(Stop) {
            switch move.log.stage {
            case .copying, .placed: return try copy()
            case .settled:
                sometimes(.movePlaced)
                try flushOriginal(&outcome)
                try place()
                return 0
            case .closed: return try replace(&outcome)
            case .replaced: return nil
            }
        } catch {
            return handle(error, &outcome)
        }
    }

    /// Runs `body` with the partition's lock held. Throws `ended` instead if the move between log
    /// directories has ended or the replica is offline.
    private func locked<R>(
        _ body: (PartitionReplica) throws(LogMoveError) -> R
    ) throws(Stop) -> R {
        let replica = move.cell.enter()
        defer { move.cell.leave() }
        guard !move.isEnded, replica.isServing else { throw .ended }
        do throws(LogMoveError) { return try body(replica) } catch { throw .failed(error) }
    }

    private func lockedBetweenFlushes<R>(
        _ body: (PartitionReplica) throws(LogMoveError) -> R
    ) throws(Stop) -> R {
        try move.cell.betweenFlushes { () throws(Stop) in try locked(body) }
    }

    private func writing(_ body: () throws(FileError) -> Void) throws(Stop) {
        do throws(FileError) { try body() } catch { throw .target(error) }
    }

    // MARK: Steps

    private func copy() throws(Stop) -> Int? {
        let action = try locked { replica throws(LogMoveError) in try move.log.next(replica.log) }
        let space = view.directories.space
        guard action.bytes == 0 || space.permits(action.bytes, in: move.target, for: .move) else {
            throw .target(
                FileError(
                    operation: "write", path: move.target, code: ErrorNumber.noSpace,
                    message: "the copy would fill the disk (martlet.disk.min.free.bytes)"))
        }
        switch action {
        case .truncate(let end), .restart(let end): try lowerRecoveryPoint(to: end)
        default: break
        }
        do throws(LogMoveError) {
            try move.log.perform(action, now: now)
            move.unflushedBytes += action.bytes
            if move.unflushedBytes >= ReplicaMover.bytesPerFlush {
                try move.log.flush()
                move.unflushedBytes = 0
            }
        } catch {
            guard case .damaged = error,
                try locked({ replica throws(LogMoveError) in move.log.wasCut(replica.log) })
            else { throw .failed(error) }
        }
        recordProgress()
        return action.bytes
    }

    private func recordProgress() {
        let copy = move.log.copy
        moves.update(move) {
            $0.size = copy.sizeInBytes
            $0.endOffset = copy.logEndOffset
            $0.recoveryPoint = copy.flushedOffset
            $0.logStartOffset = copy.logStartOffset
        }
    }

    /// Lowers the checkpointed recovery point, because data below it is trusted without validation
    /// at startup.
    private func lowerRecoveryPoint(to end: Offset) throws(Stop) {
        moves.update(move) { $0.recoveryPoint = min($0.recoveryPoint, end) }
        try writing { () throws(FileError) in
            try view.directories.checkpoint(.recoveryPoint, of: move.target)
        }
    }

    /// Makes the original independent of its directory's journal, which it does not use while it is
    /// being moved.
    private func flushOriginal(_ outcome: inout MaintenanceOutcome) throws(Stop) {
        guard view.settings.durability == .flushed else { return }
        do throws(FileError) { outcome.wakes += try move.cell.flush(.flushed) } catch {
            throw .failed(.original(.io(error)))
        }
    }

    /// Writes the copy's state to the target's checkpoints, then renames the copy to the
    /// partition's name.
    private func place() throws(Stop) {
        let highWatermark = try locked { replica throws(LogMoveError) in replica.highWatermark }
        let cleaned = view.directories.cleanedOffset(of: partition, in: move.source)
        recordProgress()
        moves.update(move) {
            $0.highWatermark = highWatermark
            $0.cleanedOffset = cleaned
        }
        let path = "\(move.target)/\(partition)"
        let copy = move.log.copy.directory
        let mayResume = move.cell.locked { $0.resumeMarker != nil }
        try writing { () throws(FileError) in
            if mayResume { try ResumeMarker.empty.write(in: copy, environment.fileSystem) }
            for kind in OffsetCheckpoint.Kind.allCases {
                try view.directories.checkpoint(kind, of: move.target)
            }
            try PlacedCopyMarker.write(in: copy, environment.fileSystem)
        }
        try locked { replica throws(LogMoveError) in
            try move.log.place(as: path)
            move.path = path
        }
        try writing { () throws(FileError) in
            try environment.fileSystem.syncDirectory(move.target)
        }
    }

    /// Makes the copy in the target directory the partition's log and renames the original for
    /// deletion. Returns 0 if the copy is not ready and the move continues, or `nil` once it is
    /// done.
    private func replace(_ outcome: inout MaintenanceOutcome) throws(Stop) -> Int? {
        let aside = "\(move.source)/\(moves.newName(partition, .delete))"
        let isStartKnown = moves.locked { move.state.logStartOffset } == move.log.logStartOffset
        // A running flush would not find the original's directory after the rename.
        let done = try lockedBetweenFlushes { replica throws(LogMoveError) in
            let done =
                isStartKnown
                ? try move.log.replace(replica.log, movingItTo: aside, now: now) : .superseded
            switch done {
            case .done:
                move.isReplaced = true
                replica.replaceLog(with: move.log.copy)
                move.cell.moved(to: move.target)
                view.directories.recordMove(partition, from: move.source, to: move.target)
            case .again: break
            case .superseded:
                let future = "\(move.target)/\(moves.newName(partition, .future))"
                try move.log.retreat(to: future, from: replica.log)
                move.path = future
                outcome.wakes += replica.flushed(durability: view.settings.durability)
            }
            return done
        }
        guard done == .done else { return 0 }
        finish(aside, &outcome)
        return nil
    }

    private func finish(_ aside: String, _ outcome: inout MaintenanceOutcome) {
        do throws(FileError) {
            try environment.fileSystem.syncDirectory(move.source)
        } catch {
            outcome.failures.append((move.source, error))
        }
        do throws(FileError) {
            try PlacedCopyMarker.remove(from: move.path, environment.fileSystem)
        } catch {
            outcome.failures.append((move.target, error))
        }
        sometimes(.moveDone)
        let delay = move.cell.locked { replica in
            outcome.wakes += moves.end(move, replica, durability: view.settings.durability)
            return replica.log.config.fileDeleteDelayMs
        }
        outcome.directories.append((aside, delay))
        outcome.flushes.append(move.cell)
        outcome.moved.append(move.cell)
        environment.report(.log(.replicaMoved(partition, from: move.source, to: move.target)))
    }

    // MARK: Failures

    private func handle(_ stop: Stop, _ outcome: inout MaintenanceOutcome) -> Int? {
        switch stop {
        case .ended: endQuietly(&outcome)
        case .target(let error): targetFailed(error, &outcome)
        case .failed(.copy(.io(let error))), .failed(.copy(.failed(let error))):
            targetFailed(error, &outcome)
        case .failed(.original(.io(let error))), .failed(.original(.failed(let error))):
            guard let wakes = view.reportBadBlock(error) else {
                outcome.failures.append((move.source, error))
                break
            }
            outcome.wakes += wakes
            cancel("\(error)", &outcome)
        case .failed(.original(let error)):
            outcome.wakes += view.damage?.readFailed(error, in: move.cell.topicPartition) ?? []
            cancel("\(error)", &outcome)
        case .failed(let error): cancel("\(error)", &outcome)
        }
        return nil
    }

    /// Ends the move without cleanup: the replica is no longer served, or the thread that ended the
    /// move has already cleaned up.
    private func endQuietly(_ outcome: inout MaintenanceOutcome) {
        let replica = move.cell.enter()
        defer { move.cell.leave() }
        outcome.wakes += moves.end(move, replica, durability: view.settings.durability)
    }

    private func targetFailed(_ error: FileError, _ outcome: inout MaintenanceOutcome) {
        let isEnded = move.cell.locked { _ in move.isEnded }
        // Ignore the error if another thread has ended the move: it arose because that thread
        // renamed the copy's directory.
        if isEnded { return }
        sometimes(.moveTargetFailed)
        guard error.isDiskFull else { return outcome.failures.append((move.target, error)) }
        cancel("\(error)", &outcome)
    }

    private func cancel(_ reason: String, _ outcome: inout MaintenanceOutcome) {
        environment.report(
            .log(.replicaNotMoved(partition, from: move.source, to: move.target, reason: reason)))
        do throws(FileError) {
            outcome.wakes += try moves.cancel(move, durability: view.settings.durability)
        } catch {
            outcome.failures.append((move.target, error))
        }
    }
}

extension LogMove.Action {
    /// The number of bytes that the action copies.
    fileprivate var bytes: Int {
        switch self {
        case .copy(let slice): slice.count
        case .settle(let slice), .close(let slice): slice?.count ?? 0
        case .warm, .truncate, .restart: 0
        }
    }
}
