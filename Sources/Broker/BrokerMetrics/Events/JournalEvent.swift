/// The findings from replaying a log directory's journal at startup, and changes in its use.
public enum JournalEvent: Sendable {
    case replayed(path: String, logs: Int, bytes: Int)
    /// Batches of the log in `path` were moved to a set-aside directory instead of being replayed.
    case setAside(path: String, bytes: Int, kept: String)
    case damaged(path: String, frames: Int, kept: String)
    /// The log directory has started or stopped to sync its segments instead of the journal.
    case saturation(path: String, isBypassed: Bool)

    var message: EventMessage {
        switch self {
        case .replayed(let path, let logs, let bytes):
            EventMessage(
                "journal-replayed", .storage, .info,
                "replayed \(bytes) bytes of \(logs) partitions from the journal of \(path)",
                [("path", path), ("partitions", "\(logs)"), ("bytes", "\(bytes)")]
            ).unlimited
        case .setAside(let path, let bytes, let kept):
            EventMessage(
                "journal-set-aside", .storage, .warn,
                "the journal has \(bytes) bytes that do not match the log in \(path), which was "
                    + "damaged, restored or opened by another program. They were moved to \(kept): "
                    + "inspect them with martlet set-aside",
                [("path", path), ("bytes", "\(bytes)"), ("kept", kept)]
            ).unlimited
        case .damaged(let path, let frames, let kept):
            EventMessage(
                "journal-damaged", .storage, .error,
                "at least \(frames) synced writes in the journal of \(path) are damaged or lost; "
                    + "it is kept as \(kept). Any replica in that log directory may lack "
                    + "acknowledged records, which only other replicas can restore. Check the disk",
                [("path", path), ("writes", "\(frames)"), ("kept", kept)]
            ).unlimited
        case .saturation(let path, isBypassed: true):
            EventMessage(
                "journal-bypassed", .storage, .info,
                "the disk of \(path) is too slow to write this load twice, so segments are synced "
                    + "instead of the journal, which raises the latency. A faster volume or "
                    + "martlet.journal.dirs avoids that",
                [("path", path)])
        case .saturation(let path, isBypassed: false):
            EventMessage(
                "journal-resumed", .storage, .info,
                "the partitions in \(path) share the syncs of the journal again", [("path", path)])
        }
    }
}
