import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaText
import KafkaWire
import LogStorage
import NodeStatus

/// The broker on which a link runs. Every callback runs later, on the link's own thread.
package protocol LinkHost: AnyObject {
    /// The time of the current event.
    var now: ClockReading { get }
    /// The committed metadata, and this node's settings.
    var controller: Controller { get }
    /// The links of that metadata.
    var configured: ConfiguredLinks { get }
    /// The size limit of a response from the source, which is `socket.request.max.bytes`.
    var maxResponseBytes: Int { get }

    /// Runs `body` after a delay.
    func after(ms: Int64, _ body: @escaping () -> Void)
    /// Writes to the broker's log.
    func log(_ level: LinkLogLevel, link: String, _ text: String)

    // MARK: Other nodes

    /// Sends a request to the source. `then` also receives the bytes of the response's body. A
    /// failure is a `conflict` only if the response exceeds `maxResponseBytes`.
    func send<Request: KafkaRequest>(
        _ request: Request, versions: ClosedRange<Int16>, to route: SourceRoute,
        then: @escaping (Result<(Request.Response, [UInt8]), LinkFinding>) -> Void
    )
    /// Sends a request to the active controller. `then` receives `nil` if its outcome is unknown.
    func submit(
        _ request: IncrementalAlterConfigsRequest,
        then: @escaping (IncrementalAlterConfigsResponse?) -> Void
    )
    /// Queries a broker of this cluster. `then` receives `nil` after a failure.
    func status(
        at broker: Int32, link: String, topics: [String],
        then: @escaping (BrokerLinkStatus?) -> Void
    )

    // MARK: Local replicas

    /// Runs `body` with a replica locked. Returns `nil` unless it leads in the given epoch.
    func read<Value>(_ leader: LocalLeader, _ body: (PartitionReplica) -> Value) -> Value?
    /// Runs `body` like `read`, and then replicates and syncs the appended batches. Returns the
    /// reason for a failure.
    ///
    /// - Parameter bytes: the disk space that `body` needs.
    func append(
        to leader: LocalLeader, bytes: Int, _ body: (PartitionReplica) throws(AppendError) -> Void
    ) -> String?
    /// Reads at least one batch from `offset` on, if there is one, and runs `body` with the bytes
    /// on another thread.
    func examine<Value: Sendable>(
        _ leader: LocalLeader, from offset: Offset, maxBytes: Int,
        _ body: @escaping @Sendable ([UInt8]) throws -> Value,
        then: @escaping (Result<Value, any Error>) -> Void
    )
    /// Advances a log's start offset, which must not pass the high watermark.
    func raiseLogStart(of leader: LocalLeader, to offset: Offset)
    /// Removes records from a log, unless its role changes first.
    func cut(_ leader: LocalLeader, _ cut: LogCut, then: @escaping () -> Void)

    // MARK: Local groups

    /// Runs an operation on a local group coordinator. `then` receives its value once its records
    /// are committed, or `nil` if this broker does not coordinate the shard.
    func withGroups<Value: Sendable>(
        inShard shard: Int32, _ operation: (GroupMachine, ClockReading) -> Value,
        then: @escaping (Value?) -> Void
    )
    /// Sets the start offsets of one share group, like AlterShareGroupOffsets.
    func startShareGroup(
        at offsets: [CopiedOffset], inShard shard: Int32, then: @escaping (KafkaError) -> Void
    )
    /// Reads the states of share-partitions, in order and without their ranges. `then` receives
    /// `nil` after a failure.
    func shareStates(of keys: [SharePartitionKey], then: @escaping ([ShareState]?) -> Void)
    /// Requests the creation of `__consumer_offsets`.
    func createGroupTopic()
}

extension LinkHost {
    /// Reports uninitialized states, for a host without a share coordinator.
    package func shareStates(of keys: [SharePartitionKey], then: @escaping ([ShareState]?) -> Void)
    {
        after(ms: 0) { then(keys.map { _ in ShareState() }) }
    }
}

/// The importance of a line in the broker's log.
package enum LinkLogLevel: Sendable {
    case info, warning, error
}

/// One connection to a broker of the source.
package struct SourceRoute: Sendable {
    package let address: HostPort
    package let connection: LinkConnection
    /// Whether it carries long polls, which must not delay other requests.
    package let isFetch: Bool

    /// The time without any part of a response after which a request fails. A fetch has a
    /// consumer's default, because the source may have to read from its remote tier.
    package var timeoutMs: Int64 { isFetch ? 30_000 : 15_000 }
}

/// A local replica in one epoch of its leadership.
package struct LocalLeader: Equatable, Sendable {
    package let partition: TopicPartition
    package let topicID: KafkaUUID
    package let epoch: LeaderEpoch
}

/// A removal of records from a leader's log.
package enum LogCut: Equatable, Sendable {
    /// Sets aside the records from this offset on.
    case truncate(Offset)
    /// Empties the log, and continues it at this offset.
    case restart(at: Offset, setsAside: Bool)
}
