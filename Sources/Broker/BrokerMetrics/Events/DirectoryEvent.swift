/// Events about a node's log directories.
public enum DirectoryEvent: Sendable {
    case failed(String, reason: String)
    case offlineAtStart(String, reason: String)
    case notClosed(String, reason: String)
    case fileDamaged(String)
    case space(SpaceEvent)
    /// A file could not be opened for lack of a file descriptor; the operation is retried.
    case outOfDescriptors(reason: String)
    /// A replica's log ends below its checkpointed high watermark. `end` is `nil` if its directory
    /// is missing.
    case replicaIncomplete(path: String, end: Int64?, highWatermark: Int64)
    /// A directory that the node had is neither configured nor present.
    case dropped(path: String)
    /// A replica that was deleted or moved while the broker was down is being removed.
    case replicaRemoved(path: String, reason: String)
    /// A removed replica's set-aside records remain in this directory.
    case setAsideKept(path: String)

    var message: EventMessage {
        switch self {
        case .failed(let path, let reason):
            EventMessage(
                "directory-failed", .storage, .error,
                "log directory \(path) failed and was taken offline: \(reason). Leadership moves "
                    + "to other replicas where they exist; restart the node after repairing or "
                    + "replacing the disk or, if it is full, freeing space",
                [("directory", path), ("reason", reason)])
        case .offlineAtStart(let path, let reason):
            EventMessage(
                "directory-offline", .storage, .error,
                "log directory \(path) is offline, so this node does not serve its partitions: "
                    + "\(reason)",
                [("directory", path), ("reason", reason)])
        case .notClosed(let path, let reason):
            EventMessage(
                "directory-not-closed", .storage, .warn,
                "cannot close log directory \(path) cleanly: \(reason); its logs will be "
                    + "recovered at the next startup",
                [("directory", path), ("reason", reason)])
        case .replicaIncomplete(let path, let end, let highWatermark):
            EventMessage(
                "replica-incomplete", .storage, .warn,
                "\(path) \(end.map { "ends at offset \($0)" } ?? "is missing"), but its "
                    + "checkpointed high watermark is \(highWatermark). Start the brokers with the "
                    + "other replicas, from which the lost records are copied, and check the disk. "
                    + "Without another replica, new records reuse the lost offsets",
                [("path", path), ("highWatermark", "\(highWatermark)")]
            ).unlimited
        case .dropped(let path):
            EventMessage(
                "directory-dropped", .storage, .warn,
                "\(path) is gone, and is no longer in log.dirs. Its replicas are copied from other "
                    + "brokers, and those without another copy start empty and reuse their offsets",
                [("directory", path)]
            ).unlimited
        case .replicaRemoved(let path, let reason):
            EventMessage(
                "replica-removed", .storage, .info, "deleting \(path), because \(reason)",
                [("path", path), ("reason", reason)]
            ).unlimited
        case .setAsideKept(let path):
            EventMessage(
                "set-aside-kept", .storage, .warn,
                "kept the set-aside records of a moved replica in \(path); inspect and remove them "
                    + "with martlet set-aside", [("path", path)]
            ).unlimited
        case .space(let event): event.message
        case .fileDamaged(let text): EventMessage("file-damaged", .storage, .warn, text)
        case .outOfDescriptors(let reason):
            EventMessage(
                "out-of-descriptors", .storage, .warn,
                "out of file descriptors, the operation will be retried: \(reason); raise the hard "
                    + "limit of open files (LimitNOFILE=, ulimit -Hn)", [("reason", reason)])
        }
    }
}
