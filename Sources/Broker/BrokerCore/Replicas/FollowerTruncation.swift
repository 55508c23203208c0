import KafkaProtocol
import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Truncates a follower's log on an I/O thread, unless its role has changed in the meantime.
/// Records that may be committed are set aside instead of deleted (ADR 51).
///
/// The checkpointed recovery point is lowered first, because recovery trusts the data below that
/// point without validating it. The cleaner checkpoint is lowered afterwards, before the follower
/// appends records that have not been compacted. So is the checkpointed log start offset, because
/// recovery discards the records below it, and the high watermark, because a log that ends below it
/// is reported as incomplete.
struct FollowerTruncation: Sendable {
    /// Where a follower truncates its log: at the end of an epoch, at an offset, or entirely, to
    /// restart at an offset.
    struct Target: Sendable {
        enum Kind: Sendable {
            /// The leader reports that this epoch, the last that both logs may share, ends at
            /// `offset`.
            case epoch(LeaderEpoch)
            /// Truncate the log so that it ends at `offset`.
            case end
            /// Empty the log and restart it at `offset`.
            case start
            /// Empty the log and restart it at `offset`, after records in the remote store.
            case restart(LogRestart, wallMs: Int64)
            /// Like `start`, for a log that may lack tombstones or markers (`GapReview`). It is set
            /// aside unless it is redundant.
            case outdated(isRedundant: Bool)
        }
        let kind: Kind
        let offset: Offset
        /// Whether a restart replaces records that may differ from the leader's.
        var hasDiverged = false

        /// Returns the offset from which the leader lacks the replica's records. Those below a
        /// restart's offset are otherwise deleted by the leader, or in the remote store.
        func divergence(in replica: PartitionReplica) -> Offset {
            switch kind {
            case .epoch, .end: end(in: replica)
            case .start, .restart: hasDiverged ? Offset.zero : offset
            case .outdated(let isRedundant): isRedundant ? replica.log.logEndOffset : Offset.zero
            }
        }

        /// Returns the offset from which the replica's local records are removed.
        func end(in replica: PartitionReplica) -> Offset {
            switch kind {
            case .epoch(let epoch):
                replica.truncationOffset(divergingEpoch: epoch, endOffset: offset)
            case .end: offset
            case .start, .restart, .outdated: Offset.zero
            }
        }

        /// Returns whether the log would end among records that are only in the remote store. A
        /// truncation cannot recover the producer state there.
        func needsRebuild(of replica: PartitionReplica) -> Bool {
            guard replica.log.hasRemoteHead else { return false }
            switch kind {
            case .start, .restart, .outdated: return false
            case .epoch, .end: return end(in: replica) < replica.log.localStartOffset
            }
        }
    }

    let cell: PartitionCell
    let leader: BrokerID
    let epoch: LeaderEpoch
    let target: Target
    let view: BrokerView
    private var directories: any DirectoryAccess { view.directories }

    /// Truncates the log, and returns the actions that must follow. Blocks.
    func run() -> BackgroundEffects {
        var effects = BackgroundEffects()
        do {
            effects.wakes += try cell.flush(view.settings.durability) {
                hasRole($0) && $0.log.prepareToLeaveJournal()
            }
            var start = Offset.zero
            var committed = Offset.zero
            // A flush after `prepare` would raise the recovery point again. The same lock keeps the
            // replica from moving to a directory whose recovery point has not been lowered.
            try cell.betweenFlushes { () throws(LogError) in
                guard let (end, needsCheckpoint) = try prepare() else { return }
                if needsCheckpoint { try lowerRecoveryPoint(in: cell.logDirectory) }
                (start, committed) = cell.locked { ($0.log.logStartOffset, $0.highWatermark) }
                var planned = try planSetAside()
                try planned?.copy()
                try cut(at: end, settingAside: planned, &effects)
            }
            if cell.locked({ $0.log.logStartOffset }) < start {
                effects.wakes += try cell.flushManifest(view.settings.durability)
                try directories.checkpoint(.logStartOffset, of: cell.logDirectory)
            }
            if cell.locked({ $0.highWatermark }) < committed {
                try directories.checkpoint(.highWatermark, of: cell.logDirectory)
            }
            if let directory = lowerCleanedOffset() {
                try directories.checkpoint(.cleaner, of: directory)
            }
        } catch let error as FileError {
            effects.failures.append((cell.logDirectory, error))
        } catch LogError.io(let error) {
            effects.failures.append((cell.logDirectory, error))
        } catch LogError.corrupt(let reason) {
            effects.wakes +=
                view.damage?.readFailed(.corrupt(reason), in: cell.topicPartition) ?? []
        } catch {
            // Ignore other errors: the log had already failed, and that failure has been reported
            // for its directory.
        }
        effects.wakes += cell.locked { view.damage?.check($0) } ?? []
        return effects
    }

    /// The leader of a linked partition truncates its own log (ADR 66).
    private func hasRole(_ replica: PartitionReplica) -> Bool {
        leader == view.settings.nodeID
            ? replica.leaderEpoch == epoch && replica.log.config.access.isCopy
            : replica.follows(leader, in: epoch)
                && cell.fetcherMoveVersion <= view.fetchers.lastVersion
    }

    private func prepare() throws(LogError) -> (end: Offset, needsCheckpoint: Bool)? {
        let replica = cell.enter()
        defer { cell.leave() }
        guard hasRole(replica) else {
            sometimes(.truncationObsolete)
            return nil
        }
        guard !target.needsRebuild(of: replica) else { return nil }
        var end = target.end(in: replica)
        // A log that restarted at `end` could start above the leader's, so it copies all again.
        if end < replica.log.logStartOffset { end = .zero }
        return (end, try replica.prepareTruncation(to: end))
    }

    private func lowerRecoveryPoint(in directory: String) throws(LogError) {
        sometimes(.recoveryPointLowered)
        do throws(FileError) { try directories.checkpoint(.recoveryPoint, of: directory) } catch {
            throw .io(error)
        }
    }

    private func planSetAside() throws(LogError) -> SetAsideTruncation? {
        let replica = cell.enter()
        defer { cell.leave() }
        guard hasRole(replica) else { return nil }
        return try replica.planSetAside(from: target.divergence(in: replica))
    }

    private func cut(
        at end: Offset, settingAside planned: SetAsideTruncation?,
        _ effects: inout BackgroundEffects
    ) throws(LogError) {
        let replica = cell.enter()
        defer { cell.leave() }
        guard hasRole(replica) else { return }
        if replica.leaderEpoch != nil {
            // Local retention may have run since the link decided. No other copy may be left.
            let dropsRemote = target.hasDiverged && replica.log.hasRemoteHead
            if dropsRemote || target.needsRebuild(of: replica) { return }
            effects.wakes += replica.prepareLeaderTruncation()
        }
        var records: PartitionReplica.SetAsideRecords?
        if let planned { records = try replica.truncate(planned) }
        if case .outdated = target.kind {
            view.damage?.outdated(cell.topicPartition, leader: leader, kept: records?.files)
        } else if let records {
            view.damage?.setAside(records, of: cell.topicPartition, leader: leader)
        }
        switch target.kind {
        case .start, .outdated: try replica.truncateFullyAndStart(at: target.offset)
        case .restart(let state, let wallMs):
            // Tiering may have been turned off while the state was downloaded.
            guard let mode = replica.log.config.tiering?.mode, mode != .backup else { break }
            sometimes(.tierLogRebuilt)
            try replica.restart(state, now: wallMs)
        case .epoch, .end:
            // Local retention may have run since the truncation was prepared.
            if !target.needsRebuild(of: replica) { try replica.truncate(to: end) }
        }
    }

    /// Lowers the cleaned offset to the log end offset if it is higher. Returns the log directory
    /// whose cleaner checkpoint must then be written.
    private func lowerCleanedOffset() -> String? {
        cell.locked { replica in
            let partition = cell.topicPartition
            let directory = cell.logDirectory
            guard !replica.log.isRetired,
                let cleaned = directories.cleanedOffset(of: partition, in: directory),
                cleaned > replica.log.logEndOffset
            else { return nil }
            directories.recordCleaned(partition, to: replica.log.logEndOffset, in: directory)
            return directory
        }
    }
}

extension FollowerTruncation.Target {
    /// Returns the truncation target if the log has diverged from the leader's.
    ///
    /// A leader whose log starts in the middle of a batch does not know the batch's start and
    /// cannot detect divergence there. For a follower whose log ends at the leader's log start, it
    /// then returns a batch that starts before that end.
    static func divergence(
        _ data: FetchResponse.PartitionData, _ body: RawSpan,
        from position: PartitionReplica.FetchPosition
    ) -> Self? {
        if data.divergingEpoch.epoch >= 0 || data.divergingEpoch.endOffset >= 0 {
            return .init(
                kind: .epoch(LeaderEpoch(data.divergingEpoch.epoch)),
                offset: Offset(data.divergingEpoch.endOffset))
        }
        let start = Offset(data.logStartOffset)
        guard position.logStartOffset < position.offset, position.offset <= start,
            case .inFrame(let range) = data.records, !range.isEmpty,
            let first = try? RecordBatchHeader(body, at: range.lowerBound),
            first.baseOffset < position.offset
        else { return nil }
        return .init(kind: .start, offset: start)
    }
}
