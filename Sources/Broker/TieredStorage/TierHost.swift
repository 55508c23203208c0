import BrokerMetrics
import ClusterController
import ClusterPeers
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// The node on which tiered storage runs, as of one published view of the cluster.
///
/// A host is immutable, so background jobs use it too. `NodeTiering.published` replaces it.
package protocol TierHost: Sendable {
    /// The committed metadata, and this node's configs.
    var controller: Controller { get }
    /// The last metadata log offset that `controller` includes.
    var imageOffset: Offset { get }
    /// The position of that metadata in its history.
    var history: HistoryPosition { get }
    var clusterID: String { get }
    var nodeID: BrokerID { get }
    /// The epoch of this broker's registration; negative while it has none.
    var brokerEpoch: Int64 { get }
    var isActiveController: Bool { get }
    var durability: Durability { get }
    var stores: RemoteStores { get }
    /// Where this controller runs; `nil` on other nodes, or if that is unknown.
    var site: SiteMarker? { get }
    var fileSystem: any FileSystem { get }
    /// The metrics that the node serves; `nil` if it has no store.
    var metrics: TieringMetrics? { get }

    /// Creates a lock.
    func makeLock() -> any PartitionLock
    /// Reports an event to the operator.
    func report(_ event: NodeEvent)
    /// Returns another broker's endpoint, or `nil` for this broker or an unregistered one.
    func endpoint(ofPeer broker: Int32) -> PeerEndpoint?

    // MARK: Local replicas

    /// The replicas whose `ResumeMarker` needs work.
    var resuming: [TopicPartition: PartitionCell] { get }
    /// Returns this node's replicas of a topic.
    func topic(named name: String) -> TopicCells?
    /// Returns the number of commits that a local transaction coordinator has decided, or `nil`
    /// while it is loading or a commit lacks markers.
    func completeCommitCount(ofCoordinator partition: Int32) -> Int?
    /// Returns the positions in a topic that a local group or share coordinator has, or `nil` while
    /// it is loading.
    func positions(in topic: TopicImage, ofCoordinator name: TopicPartition) -> [TopicPosition]?
    /// Returns the time by which a partition's data expires, in ms since 1970.
    func expiryTime(of cell: PartitionCell, _ now: ClockReading) -> Int64
    /// Applies local retention at the time of `expiryTime`. Blocks.
    func applyRetention(to cell: PartitionCell, now: Int64, _ outcome: inout MaintenanceOutcome)
    /// Empties the log of a replica without a leader, and sets its records aside. Returns the
    /// requests to wake. Blocks.
    func emptyLog(of cell: PartitionCell, in epoch: LeaderEpoch) throws(FileError) -> [WaitTicket]
    /// Starts the repair of the damage that reads have recorded in `log`, whose lock the caller
    /// holds. Returns the requests to wake.
    func reportFindings(of log: PartitionLog) -> [WaitTicket]
    /// Like `reportFindings`, for damage at `offset` that no read of `log` has recorded.
    func suspect(_ log: PartitionLog, at offset: Offset, reason: String) -> [WaitTicket]

    // MARK: Disks

    /// Returns the first log directory that is online. Blocks.
    func onlineDirectory() -> String?
    /// Returns the bytes at `path` that the logs do not need; `nil` if that is unknown. Blocks.
    func spareBytes(at path: String) -> Int64?
    /// Returns whether a log directory rejects produce requests for lack of space.
    func isFull(_ directory: String) -> Bool
}

extension TierHost {
    var image: MetadataImage { controller.image }
}

/// An event loop, on which `NodeTiering.Effects.loopJobs` run.
package protocol TierLoop: AnyObject {
    /// Passes the result of a `NodeTiering.Call` to the request that waits under `ticket`.
    func resume<Value>(_ ticket: WaitTicket, with value: Value, now: ClockReading)
    /// Passes the outcomes of remote reads to the fetch that waits under `ticket`.
    ///
    /// - Parameter areCached: whether these are the outcomes that were known immediately.
    func downloaded(
        _ outcomes: [(RemoteRead, RemoteOutcome)], areCached: Bool, for ticket: WaitTicket)
    /// Sends a step of a recovery point to a broker, and submits the job that `then` returns.
    func send(
        _ step: DescribeConfigsRequest, to broker: BrokerID, at endpoint: PeerEndpoint,
        then: @escaping (PeerOutcome) -> TieringJob)
}

/// The controller thread, on which `NodeTiering.Effects.controllerJobs` run.
package protocol TierController: AnyObject {
    /// Appends records if this node is the active controller and the configs are still `expected`.
    func commit(_ records: [MetadataRecord], ifStill expected: StoreConfigs)
    /// Assigns a replica its role again, because its `ResumeMarker` has changed.
    func resumeAdvanced(_ cell: PartitionCell)
    /// Binds a read-only topic to its source, if this node is still the active controller.
    func bind(_ topic: ReadOnlyTopic, to id: KafkaUUID, partitions: Int)
    /// Deletes a marked topic, if this node is still the active controller.
    func completeDeletion(of id: KafkaUUID, isBackedUp: Bool)
    /// Stops the node after a fatal error.
    func failNode(_ reason: String)
}

/// A node that has yet to open its directories.
package protocol StartingNode {
    var nodeID: BrokerID { get }
    var isController: Bool { get }
    /// Whether the node forms a single-node cluster.
    var isAlone: Bool { get }
    var logDirectories: [String] { get }
    var metadataDirectory: String { get }
}
