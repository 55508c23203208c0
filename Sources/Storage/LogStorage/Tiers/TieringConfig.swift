/// The tiered storage configs of a log. Times are in milliseconds, and -1 means no limit.
public struct TieringConfig: Sendable, Equatable {
    /// How a log uses the remote store.
    public enum Mode: Sendable, Equatable {
        /// Closed segments are uploaded, and then deleted locally by local retention.
        case tiered
        /// Closed segments are uploaded for a restore, but the log stays whole on local disk.
        case backup
        /// The log is empty locally, and serves this topic of another cluster's store.
        case readOnly(sourceTopic: String)
    }

    public var mode = Mode.tiered
    /// `local.retention.ms`, with -2 resolved.
    public var localRetentionMs: Int64 = -1
    /// `local.retention.bytes`, with -2 resolved.
    public var localRetentionBytes = -1
    /// `remote.copy.lag.ms` as configured.
    public var copyLagMs: Int64 = 0
    /// `remote.copy.lag.bytes` as configured.
    public var copyLagBytes = -1
    /// `remote.log.copy.disable`.
    public var isCopyDisabled = false
    /// `martlet.remote.upload.interval.ms`.
    public var uploadIntervalMs: Int64 = 3_600_000

    public init() {}
}
