/// Events about a node's log directories.
public enum DirectoryEvent: Sendable {
    case failed(String, reason: String)
    case offlineAtStart(String, reason: String)
    case notClosed(String, reason: String)
    case fileDamaged(String)
    /// A file could not be opened for lack of a file descriptor; the operation is retried.
    case outOfDescriptors(reason: String)

    var words: EventWords {
        switch self {
        case .failed(let path, let reason):
            EventWords(
                "directory-failed", .storage, .error,
                "log directory \(path) is taken offline, its partitions are led elsewhere where "
                    + "there are replicas: \(reason); restart the node when the disk is mended or "
                    + "replaced", [("directory", path), ("reason", reason)])
        case .offlineAtStart(let path, let reason):
            EventWords(
                "directory-offline", .storage, .error,
                "log directory \(path) is offline, its partitions are not served here: \(reason)",
                [("directory", path), ("reason", reason)])
        case .notClosed(let path, let reason):
            EventWords(
                "directory-not-closed", .storage, .warn,
                "\(path): \(reason); the next start recovers its logs",
                [("directory", path), ("reason", reason)])
        case .fileDamaged(let text): EventWords("file-damaged", .storage, .warn, text)
        case .outOfDescriptors(let reason):
            EventWords(
                "out-of-descriptors", .storage, .warn,
                "out of file descriptors, the operation will be retried: \(reason); raise the hard "
                    + "limit of open files (LimitNOFILE=, ulimit -Hn)", [("reason", reason)])
        }
    }
}
