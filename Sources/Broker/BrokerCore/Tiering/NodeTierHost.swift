import BrokerMetrics
import ClusterController
import ClusterPeers
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus
import PartitionCells
import RemoteLog
import TieredStorage

/// Provides tiered storage with one view of this node.
package struct NodeTierHost: TierHost {
    private let view: BrokerView
    private let environment: NodeEnvironment

    package init(_ view: BrokerView, _ environment: NodeEnvironment) {
        self.view = view
        self.environment = environment
    }

    package var controller: Controller { view.controller }
    package var imageOffset: Offset { view.imageOffset }
    package var history: HistoryPosition { view.history }
    package var clusterID: String { view.settings.clusterID }
    package var nodeID: BrokerID { view.settings.nodeID }
    package var brokerEpoch: Int64 { view.settings.replication.brokerEpoch }
    package var isActiveController: Bool { view.activeController == .here }
    package var durability: Durability { view.settings.durability }
    package var stores: RemoteStores { environment.stores }
    package var site: SiteMarker? { environment.site }
    package var fileSystem: any FileSystem { environment.fileSystem }
    package var metrics: TieringMetrics? { view.tieringMetrics }
    package var resuming: [TopicPartition: PartitionCell] { view.resuming }

    package func makeLock() -> any PartitionLock { environment.makeLock() }
    package func report(_ event: NodeEvent) { environment.report(event) }
    package func endpoint(ofPeer broker: Int32) -> PeerEndpoint? { view.remote(broker) }
    package func topic(named name: String) -> TopicCells? { view.topic(named: name) }

    package func completeCommitCount(ofCoordinator partition: Int32) -> Int? {
        view.coordinators.transactions[partition]?.read(\.completeCommitCount) ?? nil
    }

    package func positions(in topic: TopicImage, ofCoordinator name: TopicPartition)
        -> [TopicPosition]?
    {
        let cells = view.coordinators
        return name.topic == TopicName.shareGroupState
            ? cells.shares[name.partition]?.read { $0.positions(in: topic.id) }
            : cells.groups[name.partition]?.read { $0.positions(in: topic.name, topic.id) }
    }

    package func expiryTime(of cell: PartitionCell, _ now: ClockReading) -> Int64 {
        view.expiryTime(of: cell, now)
    }

    package func applyRetention(
        to cell: PartitionCell, now: Int64, _ outcome: inout MaintenanceOutcome
    ) {
        NodeMaintenance(view: view, environment: environment).applyRetention(
            to: cell, now: now, &outcome)
    }

    package func emptyLog(of cell: PartitionCell, in epoch: LeaderEpoch) throws(FileError)
        -> [WaitTicket]
    {
        let truncation = FollowerTruncation(
            cell: cell, leader: .none, epoch: epoch, target: .init(kind: .start, offset: .zero),
            view: view)
        let effects = truncation.run()
        if let (_, error) = effects.failures.first { throw error }
        return effects.wakes
    }

    package func reportFindings(of log: PartitionLog) -> [WaitTicket] {
        view.damage?.reportFindings(of: log) ?? []
    }

    package func suspect(_ log: PartitionLog, at offset: Offset, reason: String) -> [WaitTicket] {
        view.damage?.suspect(log, at: offset, reason: reason, rewrites: false) ?? []
    }

    package func onlineDirectory() -> String? {
        view.directories.statuses().first { $0.error == .none }?.path
    }

    package func spareBytes(at path: String) -> Int64? {
        view.directories.space.spareBytes(at: path)
    }

    package func isFull(_ directory: String) -> Bool { view.directories.space.isFull(directory) }
}

extension BrokerLoop: TierLoop {
    package func resume<Value>(_ ticket: WaitTicket, with value: Value, now: ClockReading) {
        (delayed.removeOperation(ticket) as? TieringWait<Value>)?.then(value, now)
    }

    package func downloaded(
        _ outcomes: [(RemoteRead, RemoteOutcome)], areCached: Bool, for ticket: WaitTicket
    ) {
        FetchHandler(loop: self).downloaded(outcomes, areCached: areCached, for: ticket)
    }

    package func send(
        _ step: DescribeConfigsRequest, to broker: BrokerID, at endpoint: PeerEndpoint,
        then: @escaping (PeerOutcome) -> TieringJob
    ) {
        sendRequest(
            broker, at: endpoint, lane: .recoveryPoint, step, timeoutMs: PointStep.timeoutMs
        ) {
            [unowned self] outcome, _ in emit(.tiering(then(outcome)))
        }
    }
}

extension NodeController: TierController {}

extension NodeOptions: StartingNode {
    /// Returns where a controller runs whose `meta.properties` has this inode; `nil` for a broker.
    package func site(inode: UInt) -> SiteMarker? {
        guard isController else { return nil }
        let addresses = (listeners + [controllerListener]).map { "\($0.host):\($0.port)" }
        return SiteMarker(node: nodeID.rawValue, files: inode, addresses: addresses)
    }
}

extension BrokerView {
    /// Returns the status of the tiered and read-only partitions that this node leads, in order of
    /// name.
    ///
    /// - Parameter now: milliseconds since 1970.
    func tierStatuses(now: Int64) -> [PartitionTierStatus] {
        let skipsUploaded = settings.replication.skipsUploaded
        return tieringMetrics?.statuses(of: allCells, skipsUploaded: skipsUploaded, now: now) ?? []
    }
}
