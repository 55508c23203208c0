/// Schedules the two periodic jobs of a MirrorCheckpointConnector task. Times are measured from the
/// start of the task.
package struct CheckpointSchedule: Sendable {
    package enum Job: Sendable { case emitCheckpoints, syncGroupOffsets }

    private var checkpoints: (interval: Duration, due: Duration)
    private var syncs: (interval: Duration, due: Duration)?

    /// - Parameter syncInterval: nil if group offsets are not synced.
    package init(checkpointInterval: Duration, syncInterval: Duration?) {
        checkpoints = (checkpointInterval, checkpointInterval)
        syncs = syncInterval.map { ($0, $0) }
    }

    /// The job that is due first. At a tie, checkpoints are emitted first, because the group offset
    /// sync commits the offsets from the latest checkpoints.
    package var next: (job: Job, due: Duration) {
        guard let syncs, syncs.due < checkpoints.due else {
            return (.emitCheckpoints, checkpoints.due)
        }
        return (.syncGroupOffsets, syncs.due)
    }

    /// When group offsets are next synced; nil if they never are.
    package var nextSync: Duration? { syncs?.due }

    /// Records that a job starts at `now`, and schedules its next run one interval after this one
    /// was due, but not before `now`. Missed runs do not accumulate.
    package mutating func start(_ job: Job, now: Duration) {
        switch job {
        case .emitCheckpoints: checkpoints.due = max(checkpoints.due + checkpoints.interval, now)
        case .syncGroupOffsets: syncs = syncs.map { ($0.interval, max($0.due + $0.interval, now)) }
        }
    }
}
