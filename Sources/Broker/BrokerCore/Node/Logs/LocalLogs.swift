import ClusterController
import KafkaConfig
import KafkaWire
import LogStorage

/// This node's logs: the table of those that are open, and the queued operations on their files.
final class LocalLogs {
    /// How far startup has opened the logs in the log directories.
    enum Stage {
        /// Metadata changes affect only the image.
        case unopened
        /// Metadata changes remove partitions, but create none.
        case opening
        case open
    }

    private let context: NodeContext
    private let metadata: CommittedMetadata
    let table: PartitionTable
    private(set) var stage = Stage.unopened
    private var operations = LogOperationQueue()
    /// A cache of the configs of topics whose logs are being created or opened.
    private var knownConfigs: [String: LogConfig] = [:]

    init(_ context: NodeContext, metadata: CommittedMetadata) {
        self.context = context
        self.metadata = metadata
        let configs = metadata.controller.brokerConfigs
        table = PartitionTable(
            nodeID: context.options.nodeID, durability: context.options.durability,
            fetchersPerLeader: Int32(clamping: configs.number(.numReplicaFetchers)),
            environment: context.environment)
    }

    /// Records that startup has begun to open the logs on disk.
    func markOpening() { stage = .opening }

    /// Records that the logs on disk are open.
    func markOpen() {
        stage = .open
        context.directories.partitionsAreOpen()
    }

    /// Passes the table to the log directories, and requests a new view for the event loops.
    func publish() {
        context.directories.publish(table.topics)
        context.invalidateView()
    }

    /// Returns a topic's log configuration, cached for the duration of one image change or job.
    func config(of topic: String) -> LogConfig {
        if let known = knownConfigs[topic] { return known }
        let config = metadata.controller.logConfig(of: topic, stores: context.environment.stores)
        knownConfigs[topic] = config
        return config
    }

    /// Drops the cached configs after the image has changed.
    func invalidateConfigs() { knownConfigs = [:] }

    // MARK: Operations

    /// Whether no operation is queued or in progress.
    var isIdle: Bool { operations.isEmpty }
    /// Whether the queued operations may run on the controller thread.
    var mayRunInline: Bool {
        stage == .open && operations.isSmall && context.environment.syncs.persistentlySlow.isEmpty
    }

    /// Returns whether the creation of a replica's log is queued or in progress.
    func isCreating(_ key: ReplicaKey) -> Bool { operations.isCreating(key) }

    /// Queues an operation behind the others of its partition.
    func enqueue(_ step: LogOperation) { operations.add(step) }

    /// Queues an operation ahead of the others of its partition.
    func enqueueFirst(_ step: LogOperation) { operations.addFirst(step) }

    /// Returns the operations for the next job, if one may start. Pass them to `finishJob` later.
    func startJob() -> [LogOperation]? {
        operations.takeJob { step in
            if isWanted(step) { return true }
            context.directories.countPartitions(-1, in: step.directory)
            return false
        }
    }

    /// Returns `false` for a queued log creation whose partition is no longer assigned to this
    /// node.
    private func isWanted(_ step: LogOperation) -> Bool {
        guard case .create(let plan) = step else { return true }
        return metadata.isAssignedHere(plan.topicID, plan.name.partition)
    }

    /// Records the end of a job.
    func finishJob(_ steps: [LogOperation]) {
        operations.finished(steps)
        invalidateConfigs()
    }

    /// Empties the queue and returns its operations.
    func removeAllOperations() -> [LogOperation] { operations.takeAll() }
}
