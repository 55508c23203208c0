import KafkaReplication
import LogStorage

/// The follow-up work that a maintenance, compaction or replica move task returns to its
/// caller.
public struct MaintenanceOutcome: Sendable {
    /// Directories that failed, with the reason.
    public var failures: [(directory: String, error: FileError)] = []
    /// Delayed requests to wake.
    public var wakes: [WaitTicket] = []
    /// Files to remove, each after the delay of its topic.
    public var deletions: [(path: String, delayMs: Int64)] = []
    /// ISR changes to propose to the controller.
    public var proposals: [IsrProposal] = []
    /// Directories to delete recursively, each after its delay.
    public var directories: [(path: String, delayMs: Int64)] = []
    /// Partitions whose logs must be synced, because requests may be waiting for that.
    public var flushes: [PartitionCell] = []
    /// Replicas that have moved to another log directory.
    public var moved: [PartitionCell] = []
    /// Whether the caller must call `NodeController.spaceChecked`, after `removeLater`.
    public var affectsSpace = false
    /// The size of the segments that retention has read to verify their timestamps.
    var verifiedBytes = 0

    public init() {}
}
