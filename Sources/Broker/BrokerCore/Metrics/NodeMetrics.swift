public import BrokerMetrics
import ClusterPeers
import KafkaWire
import PartitionCells
import TieredStorage

/// All metrics of a node, assembled on request from the reports of its event loops and controller,
/// and from the current state of its partitions and groups.
///
/// Names and labels match those that the Prometheus JMX exporter gives Kafka's metrics. Group
/// metrics match the common Kafka exporters.
public struct NodeMetrics: Sendable {
    let view: BrokerView
    let loops: [LoopReport]
    let controller: ControllerReport?
    /// The recent growth of the metadata log, in records per second.
    let metadataRate: Double
    /// The recent commit latency of metadata records, in ms.
    let commitLatency: Double
    let quorumTraffic: QuorumTraffic
    let cleaner: CleanerReport?
    let groups: [GroupLag]
    let scheme: NamingScheme
    let now: ClockReading
    /// The combined metrics of all event loops.
    let total: LoopMetrics
    /// The total traffic of all partitions.
    let traffic: Traffic
    /// The names of the node's listeners.
    public var listeners: [String] = []
    /// Whether to include the series of partitions. `groups` must have the same level.
    public var detail = MetricsDetail.full

    /// - Parameters:
    ///   - controllers: recent controller thread reports, latest last; empty before the first.
    ///   - cleaner: `nil` before the first round of compaction.
    public init(
        view: BrokerView, loops: [LoopReport], controllers: [ControllerReport],
        quorumTraffic: QuorumTraffic, cleaner: CleanerReport?, groups: [GroupLag],
        scheme: NamingScheme, now: ClockReading
    ) {
        self.view = view
        self.loops = loops
        controller = controllers.last
        metadataRate = ControllerReport.rate(of: controllers)
        commitLatency = ControllerReport.commitLatency(of: controllers)
        self.quorumTraffic = quorumTraffic
        self.cleaner = cleaner
        self.now = now
        self.groups = groups
        self.scheme = scheme
        total = loops.reduce(into: LoopMetrics()) { $0.merge($1.metrics) }
        traffic = loops.reduce(into: Traffic()) { $0.add($1.traffic) }
    }

    /// Every metric with its samples.
    public func families() -> [MetricFamily] {
        let rows = PartitionRows(view.topicsByName, on: view.settings.nodeID, in: view.image)
        return trafficFamilies(rows) + requestFamilies() + loopFamilies() + replicaFamilies(rows)
            + partitionFamilies(rows) + directoryFamilies() + stallFamilies()
            + cleanerFamilies() + authenticationFamilies() + sharePartitionFamilies()
            + controllerFamilies() + quorumFamilies() + groupFamilies() + shareCoordinatorFamilies()
            + tieringFamilies() + spaceFamilies() + retainedFamilies() + linkFamilies()
    }

    func tieringFamilies() -> [MetricFamily] {
        guard let metrics = view.tieringMetrics else { return [] }
        return TieringFamilies(metrics, image: view.image, now: now, cells: view.topic(named:))
            .all(detail)
    }

    /// Returns a Prometheus label's name: `confluent` in Confluent's naming scheme, which uses
    /// lower case, and otherwise `kafka`, the name in Kafka's MBean.
    func label(_ kafka: StaticString, _ confluent: StaticString) -> StaticString {
        scheme == .confluent ? confluent : kafka
    }
}
