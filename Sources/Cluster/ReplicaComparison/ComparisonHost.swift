import KafkaWire
import LogStorage
import NodeStatus

/// The services of a broker that comparisons need. All calls and callbacks run on one event loop.
package protocol ComparisonHost: AnyObject {
    /// This broker's id.
    var nodeID: BrokerID { get }
    /// The monotonic time of the current event, in ns.
    var nowNs: Int64 { get }
    /// The current configs.
    var settings: ComparisonSettings { get }

    /// Returns the replicas of a partition in order of id, or `nil` unless this broker is one. It
    /// omits those of unregistered brokers, which an operator has declared lost.
    func replicas(of partition: ComparedPartition) -> [ReplicaStanding]?
    /// Returns this broker's log of a partition, if it is open.
    func log(of partition: ComparedPartition) -> (any ComparedLog)?
    /// Passes on the directory in which this broker keeps a replica that it no longer serves, or
    /// `nil` if there is none. Does not call `then` if a search fails.
    func findStray(of partition: ComparedPartition, then: @escaping (String?) -> Void)
    /// Returns whether damage to the local log is being repaired, and no repair is blocked.
    func isRepairing(_ partition: ComparedPartition) -> Bool
    /// Returns whether a reassignment waits for the partition's comparison.
    func isAwaited(_ partition: ComparedPartition) -> Bool
    /// Starts the repair of the local segment that holds `offset`.
    func reportDamage(of partition: ComparedPartition, at offset: Offset, reason: String)
    /// Keeps the local replica from leading and from the ISR, or ends that (ADR 58).
    func setWithdrawn(_ isWithdrawn: Bool, of partition: ComparedPartition)
    /// Starts to set aside the local records from `offset`, if the replica is withdrawn, is not
    /// needed for an election, and follows one of `leaders`. Returns whether it does.
    func requestTruncation(of partition: ComparedPartition, to offset: Offset, leaders: [BrokerID])
        -> Bool

    /// Returns a random number.
    func random() -> UInt64
    /// Runs `body` after a delay.
    func after(ms: Int64, _ body: @escaping () -> Void)
    /// Runs `work` on an I/O thread, and then `then` with its result.
    func inBackground<Value: Sendable>(
        _ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void)
    /// Sends a request to another broker. `then` is called exactly once.
    func send(
        _ request: ComparisonRequest, to broker: BrokerID, then: @escaping (ComparisonReply) -> Void
    )

    /// Replaces the stored findings, and then calls `then`. The host logs a failure.
    func store(_ findings: ComparisonFindings, then: @escaping () -> Void)
    /// Makes the findings visible to tools and metrics.
    func publish(_ status: ComparisonStatus)
    /// Logs a verdict that differs from the partition's previous one.
    func report(_ verdict: ComparisonVerdict, after previous: ComparisonVerdict)
}

/// What a broker shows of its comparisons.
package struct ComparisonStatus: Sendable {
    package var findings: ComparisonFindings
    /// Whether comparisons or repairs are running or waiting.
    package var isComparing: Bool
    /// The outvoted replicas that the broker has copied again since it started.
    package var recopiedCount: Int

    /// Creates a status.
    package init(findings: ComparisonFindings, isComparing: Bool, recopiedCount: Int = 0) {
        self.findings = findings
        self.isComparing = isComparing
        self.recopiedCount = recopiedCount
    }
}

/// The configs that govern comparisons.
package struct ComparisonSettings {
    /// `martlet.scrub.request`.
    let request: String?
    /// `martlet.scrub.interval.ms`.
    let intervalMs: Int64
    /// `martlet.scrub.bytes.per.second`.
    let bytesPerSecond: Int64

    /// Creates the settings.
    package init(request: String?, intervalMs: Int64, bytesPerSecond: Int64) {
        self.request = request
        self.intervalMs = intervalMs
        self.bytesPerSecond = max(1, bytesPerSecond)
    }
}

/// What the metadata shows of one replica.
package struct ReplicaStanding {
    let broker: BrokerID
    let isOnline: Bool
    let isInSync: Bool

    /// Creates an entry.
    package init(broker: BrokerID, isOnline: Bool, isInSync: Bool) {
        self.broker = broker
        self.isOnline = isOnline
        self.isInSync = isInSync
    }
}

/// A local replica. Any thread may use it.
package protocol ComparedLog: Sendable {
    /// Whether the cleaner has a checkpoint for it.
    var wasCleaned: Bool { get }

    /// Runs `body` under the partition's lock. Returns `nil` if the replica is offline.
    func withLog<Value>(_ body: (PartitionLog, _ highWatermark: Offset) -> Value) -> Value?
    /// Returns whether its log directory can take this many bytes more. Blocks.
    func hasSpace(for bytes: Int) -> Bool
    /// Keeps the cleaner from starting on this log, or ends that.
    func setCleanerPaused(_ isPaused: Bool)
    /// Keeps local retention and reassignments from deleting the records from `offset` on, which
    /// may be the only right ones while the replicas differ. `nil` ends that.
    func setDisputed(from offset: Offset?)
    /// Forgets an earlier `uploadAgain`, because the replicas differ.
    func distrustUploads()
    /// Starts to replace the remote copies of the records from `offset` on, unless it has already.
    func uploadAgain(from offset: Offset) -> UploadState
}
