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

    var words: EventWords {
        switch self {
        case .logNotClosed(let partition, let reason):
            EventWords(
                "log-not-closed", .storage, .warn,
                "closing \(partition) failed, the next start recovers it: \(reason)",
                [("partition", "\(partition)"), ("reason", reason)])
        case .metadataLogNotClosed(let reason):
            EventWords(
                "metadata-log-not-closed", .storage, .warn,
                "closing the metadata log failed, the next start recovers it: \(reason)",
                [("reason", reason)])
        case .logSetAside(let path, let reason, let name):
            EventWords(
                "log-set-aside", .storage, .warn, "\(path) \(reason); set aside as \(name)",
                [("path", path), ("reason", reason), ("name", name)])
        case .logEndSetAside(let path, let end, let files, let bytes, let kept):
            EventWords(
                "log-end-set-aside", .storage, .warn,
                "the log in \(path) ends at offset \(end) after recovery: what its files hold "
                    + "behind does not continue it. \(files) of them with \(bytes) bytes are kept "
                    + "in \(kept): look at them with martlet dump-log, and delete them once nobody "
                    + "misses anything",
                [
                    ("path", path), ("end", "\(end)"), ("files", "\(files)"),
                    ("bytes", "\(bytes)"), ("kept", kept),
                ])
        case .onlyCopyKept(let path, let partition):
            EventWords(
                "only-copy-kept", .storage, .warn,
                "\(path) is all that is left of \(partition): it counts",
                [("path", path), ("partition", "\(partition)")])
        }
    }
}
