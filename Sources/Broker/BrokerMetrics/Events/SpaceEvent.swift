/// Events about the free space of a node's directories. Sizes are in bytes.
public enum SpaceEvent: Sendable {
    /// A directory rejects produce requests until `needed` bytes are free.
    case full(String, free: Int64, limit: Int64, needed: Int64)
    case recovered(String, free: Int64)
    case reserveFailed(reason: String)
    case checkpointSkipped(reason: String)

    var message: EventMessage {
        switch self {
        case .full(let path, let free, let limit, let needed):
            EventMessage(
                "disk-full", .storage, .error,
                "the disk is full, so \(path) rejects produce requests: \(free) bytes are free, "
                    + "and martlet.disk.min.free.bytes is \(limit). Writes resume at \(needed) "
                    + "free bytes; lower the retention, delete records or enlarge the disk, but do "
                    + "not remove segment files", [("directory", path), ("freeBytes", "\(free)")]
            ).unlimited
        case .recovered(let path, let free):
            EventMessage(
                "disk-space-recovered", .storage, .info,
                "\(path) accepts produce requests again: \(free) bytes are free",
                [("directory", path), ("freeBytes", "\(free)")]
            ).unlimited
        case .reserveFailed(let reason):
            EventMessage(
                "reserve-failed", .storage, .warn,
                "cannot maintain the reserve file: \(reason); check the disk and its quota, or the "
                    + "node may stop when another process fills the disk", [("reason", reason)])
        case .checkpointSkipped(let reason):
            EventMessage(
                "checkpoint-skipped", .storage, .warn,
                "cannot write a checkpoint, and will retry: \(reason); free up disk space",
                [("reason", reason)])
        }
    }
}
