import KafkaWire
import LogStorage

/// The damage that a member has found in its own files (ADR 59).
struct DamageState {
    /// Whether damage awaits a repair.
    private(set) var isPending = false
    /// The number of times that damage was found since the member started.
    private(set) var count = 0
    private var nextSnapshotCheck = QuorumInstant.min

    /// The minimum time between two verifications of snapshots that followers request.
    private static let snapshotCheckMs: Int64 = 5000

    /// Records damage. Returns `false` if a repair was already pending.
    mutating func found() -> Bool {
        guard !isPending else { return false }
        isPending = true
        count += 1
        return true
    }

    mutating func repaired() { isPending = false }

    /// Returns whether to verify a requested snapshot now.
    mutating func takeSnapshotCheck(now: QuorumInstant) -> Bool {
        guard now >= nextSnapshotCheck else { return false }
        nextSnapshotCheck = now + Self.snapshotCheckMs
        return true
    }
}

/// Replaces the damaged files of a running member with a snapshot of its committed state.
extension QuorumReplica {
    /// Whether the owner must write `draftRepair` and then call `repair`.
    public var needsRepair: Bool { damage.isPending && failure == nil }

    /// Records that a file of this member's log is damaged, which sets `needsRepair`.
    public func noteDamage(in path: String, _ reason: String) {
        if damage.found() { emit(.report(.damaged(path: path, reason: reason))) }
    }

    /// Records the damage that a read of this member's files has thrown. Rethrows other errors.
    func noteDamage(_ error: QuorumError) throws(QuorumError) {
        switch error {
        case .corrupt(let path, let reason): noteDamage(in: path, reason)
        case .log(.corrupt(let reason)): noteDamage(in: directory, reason)
        case .io(let cause) where cause.isUnreadable: noteDamage(in: cause.path, cause.message)
        default: throw error
        }
    }

    /// Sets aside a damaged `quorum-state`. The member may have voted in any epoch, so it abstains
    /// until it has caught up with a leader, unless it is the only voter.
    func setAsideElectionState() throws(QuorumError) {
        if settings.mayVote, !isVoter || voters.count > 1 { try log.setReplacement(true) }
        noteDamage(in: "\(directory)/\(QuorumState.fileName)", "it cannot be parsed")
        try onDisk { () throws(FileError) in
            let kept = try KeptFiles(in: directory, at: endOffset, log.fileSystem)
            try kept.move(QuorumState.fileName)
            emit(.report(.repaired(end: endOffset, kept: kept.path)))
        }
        damage.repaired()
    }

    /// Reports the damage that was found when the log was opened.
    func reportStartupDamage() {
        if let (found, kept) = log.startupRepair {
            noteDamage(in: found.path, found.reason)
            emit(.report(.repaired(end: endOffset, kept: kept)))
        } else if log.end < log.committed.flushed {
            let reason =
                "the log ends at offset \(endOffset), but was synced up to offset "
                + "\(log.committed.flushed.offset)"
            noteDamage(in: directory, reason)
        }
        damage.repaired()
    }

    /// Sets aside the damaged files and the log before the newest snapshot. Damaged uncommitted
    /// records are dropped, and a leader then resigns.
    ///
    /// `needsRepair` stays set, and no file changes, if committed records after that snapshot are
    /// damaged.
    public func repair(now: ClockReading) {
        perform(now) { () throws(QuorumError) in
            let end = self.endOffset
            guard let kept = try self.log.repair(keeping: self.highWatermark, now: now.wallMs)
            else { return }
            self.damage.repaired()
            self.emit(.report(.repaired(end: self.endOffset, kept: kept)))
            guard self.endOffset < end else { return }
            self.commits.truncate(to: self.endOffset)
            self.requests.forget(.fetch)
            self.history.setChecked(false)
            if let leader = self.role.leader { self.becomeResigned(from: leader) }
        }
    }

    /// Rewrites a small file of the log, and returns it. Syncing it, on any thread, shows whether
    /// the disk responds.
    public func writeDiskProbe() throws(FileError) -> any StorageFile {
        try log.committed.write()
        return log.committed.file
    }
}
