/// Events about a node's log directories.
public enum DirectoryEvent: Sendable {
    case failed(String, reason: String)
    case offlineAtStart(String, reason: String)
    case notClosed(String, reason: String)
    case fileDamaged(String)
    /// A file could not be opened for lack of a file descriptor; the operation is retried.
    case outOfDescriptors(reason: String)

    var message: EventMessage {
        switch self {
        case .failed(let path, let reason):
            EventMessage(
                "directory-failed", .storage, .error,
                "log directory \(path) failed and was taken offline: \(reason). Leadership moves "
                    + "to other replicas where they exist; restart the node after repairing or "
                    + "replacing the disk", [("directory", path), ("reason", reason)])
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
        case .fileDamaged(let text): EventMessage("file-damaged", .storage, .warn, text)
        case .outOfDescriptors(let reason):
            EventMessage(
                "out-of-descriptors", .storage, .warn,
                "out of file descriptors, the operation will be retried: \(reason); raise the hard "
                    + "limit of open files (LimitNOFILE=, ulimit -Hn)", [("reason", reason)])
        }
    }
}
