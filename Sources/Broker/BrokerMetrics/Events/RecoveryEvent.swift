public import KafkaWire

/// Events about logs that a shutdown leaves for recovery at the next startup, and about the
/// findings of recovery.
public enum RecoveryEvent: Sendable {
    case logNotClosed(TopicPartition, reason: String)
    case metadataLogNotClosed(reason: String)
    /// A partition's directory was renamed and is no longer used as a log.
    case logSetAside(path: String, reason: String, name: String)
    /// The data beyond a log's recovered end was moved to a separate directory.
    case logEndSetAside(path: String, end: Offset, files: Int, bytes: Int, kept: String)
    case onlyCopyKept(path: String, TopicPartition)
    /// A wrong checkpoint or manifest was not used to open the log in `path`.
    case fileIgnored(path: String, reason: String)
    case journal(JournalEvent)

    var message: EventMessage {
        switch self {
        case .journal(let event): event.message
        case .logNotClosed(let partition, let reason):
            EventMessage(
                "log-not-closed", .storage, .warn,
                "cannot close \(partition) cleanly; it will be recovered at the next startup: "
                    + "\(reason)",
                [("partition", "\(partition)"), ("reason", reason)])
        case .metadataLogNotClosed(let reason):
            EventMessage(
                "metadata-log-not-closed", .storage, .warn,
                "cannot close the metadata log cleanly; it will be recovered at the next "
                    + "startup: \(reason)",
                [("reason", reason)])
        case .logSetAside(let path, let reason, let name):
            EventMessage(
                "log-set-aside", .storage, .warn, "\(path) \(reason); renamed it to \(name)",
                [("path", path), ("reason", reason), ("name", name)]
            ).unlimited
        case .logEndSetAside(let path, let end, let files, let bytes, let kept):
            EventMessage(
                "log-end-set-aside", .storage, .warn,
                "recovery truncated the log in \(path) to offset \(end), because the data after "
                    + "it is not contiguous. \(files) files with \(bytes) bytes were moved to "
                    + "\(kept): inspect them with martlet set-aside, and remove them once you are "
                    + "sure that no records are missing",
                [
                    ("path", path), ("end", "\(end)"), ("files", "\(files)"),
                    ("bytes", "\(bytes)"), ("kept", kept),
                ]
            ).unlimited
        case .fileIgnored(let path, let reason):
            EventMessage(
                "log-file-ignored", .storage, .warn,
                "ignored a wrong file of the log in \(path), which is rewritten: \(reason); check "
                    + "the disk",
                [("path", path), ("reason", reason)])
        case .onlyCopyKept(let path, let partition):
            EventMessage(
                "only-copy-kept", .storage, .warn,
                "\(path) is the only remaining copy of \(partition) and becomes its log",
                [("path", path), ("partition", "\(partition)")])
        }
    }
}
