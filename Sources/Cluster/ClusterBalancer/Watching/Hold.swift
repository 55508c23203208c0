import ClusterController
import KafkaWire

/// A reason to start no move. Durations are in ms.
enum Hold: Equatable, Sendable {
    case unsupportedNode(String)
    /// The topic shows that another program balances the cluster.
    case otherBalancer(topic: String)
    case rackOffline(String, [Int32])
    case manyOffline([Int32])
    case offline([Int32], replacedIn: Int64)
    case reassignments(Int)
    case recentReassignment(endsIn: Int64)
    case recentRestart(endsIn: Int64)
    /// The broker has not watched the cluster for long enough to rule out a rolling restart.
    case starting(endsIn: Int64)

    /// Whether the hold does not end by itself.
    var isBlocking: Bool {
        switch self {
        case .unsupportedNode, .otherBalancer, .rackOffline, .manyOffline: true
        case .offline, .reassignments, .recentReassignment, .recentRestart, .starting: false
        }
    }

    /// Whether the hold only guards against work that might follow.
    var isPrecaution: Bool {
        switch self {
        case .recentReassignment, .recentRestart, .starting: true
        case .unsupportedNode, .otherBalancer, .rackOffline, .manyOffline, .offline, .reassignments:
            false
        }
    }

    /// The reason, and the remedy if it is blocking.
    var explanation: String {
        let marking = "If they are lost for good, list them in martlet.balance.remove.brokers."
        switch self {
        case .unsupportedNode(let node):
            return "The cluster has \(node), which runs Apache Kafka or an earlier release. "
                + "Upgrade that node, or unregister it if it no longer exists."
        case .otherBalancer(let topic):
            return "The topic \(topic) shows that another program, such as Cruise Control, "
                + "balances this cluster. Stop that program and delete its topics, or set "
                + "martlet.balance=off."
        case .rackOffline(let rack, let ids):
            return "All brokers of rack \(rack) are offline (\(Wording.brokers(ids))), which "
                + "counts as an outage. Restart them. \(marking) Add brokers to that rack first, "
                + "or the replicas are rebuilt on fewer racks."
        case .manyOffline(let ids):
            return "Too many brokers are offline (\(Wording.brokers(ids))), which counts as an "
                + "outage. Restart them. \(marking)"
        case .offline(let ids, let ms):
            return "Waiting for offline \(Wording.brokers(ids)) to return. Otherwise the "
                + "replacement starts in \(Wording.duration(ms: ms))."
        case .reassignments(let count):
            return "Waiting for \(Wording.count(count, "reassignment")) that the balancer did not "
                + "start."
        case .recentReassignment(let ms):
            return "Waiting \(Wording.duration(ms: ms)), because an operator has reassigned "
                + "partitions and may continue."
        case .recentRestart(let ms):
            return "Waiting \(Wording.duration(ms: ms)), because a broker has started and others "
                + "may follow."
        case .starting(let ms):
            return "Watching the cluster for another \(Wording.duration(ms: ms)), to rule out a "
                + "rolling restart."
        }
    }
}

/// Whether moves may start, and which brokers are replaced.
struct Clearance: Sendable {
    /// The topics of Cruise Control, also under Strimzi, and of Confluent's balancer.
    private static let balancerTopics = [
        "__CruiseControlMetrics", "__KafkaCruiseControlPartitionMetricSamples",
        "__KafkaCruiseControlModelTrainingSamples", "strimzi.cruisecontrol.metrics",
        "strimzi.cruisecontrol.partitionmetricsamples", "_confluent_balancer_api_state",
    ]
    /// More than one in so many brokers, and more than one, are an outage.
    private static let outageShare = 10

    private(set) var hold: Hold?
    /// The brokers that have been offline for long enough to be replaced, in ascending order.
    private(set) var gone: [Int32] = []

    /// - Parameter holders: the brokers that have replicas, in ascending order.
    init(
        _ controller: Controller, _ state: BalancerState?, _ settings: BalancerSettings,
        _ watch: inout ClusterWatch, holders: [Int32], now: Int64
    ) {
        let image = controller.image
        let offline = holders.filter {
            !image.isActive($0) && !settings.marked.contains($0)
        }
        let outage = Self.outage(of: offline, image, settings)
        if outage != nil { watch.lastOutage = now }
        let times = offline.map { watch.replacementTime(of: $0, settings) }
        gone = zip(offline, times).filter { $1 <= now }.map(\.0)
        let awaited = offline.filter { !gone.contains($0) }
        let absence = Hold.offline(awaited, replacedIn: (times.max() ?? now) - now)
        hold =
            Self.competitor(controller) ?? outage ?? (awaited.isEmpty ? nil : absence)
            ?? Self.activity(image, state, settings, watch, now: now)
    }

    private static func competitor(_ controller: Controller) -> Hold? {
        if let node = controller.node(lacking: SupportedFeatures.balancer) {
            return .unsupportedNode(node)
        }
        return balancerTopics.first { controller.image.topics.id(of: $0) != nil }
            .map { .otherBalancer(topic: $0) }
    }

    private static func outage(
        of offline: [Int32], _ image: MetadataImage, _ settings: BalancerSettings
    ) -> Hold? {
        guard !offline.isEmpty, !PlantedBug.balancerIgnoredOutage.isPlanted else { return nil }
        let rack = image.rack(of:)
        let active = image.brokers.values.filter(\.isActive).map(\.id)
        let served = Set(active.map(rack))
        if let first = offline.first(where: { rack($0) != nil && !served.contains(rack($0)) }) {
            let name = image.brokers[first]?.rack ?? ""
            return .rackOffline(name, offline.filter { rack($0) == rack(first) })
        }
        let limit = max(1, (active.count + offline.count) / outageShare)
        return offline.count > limit ? .manyOffline(offline) : nil
    }

    /// Returns the hold for an operator's work that is in progress or may continue.
    private static func activity(
        _ image: MetadataImage, _ state: BalancerState?, _ settings: BalancerSettings,
        _ watch: ClusterWatch, now: Int64
    ) -> Hold? {
        func remaining(after event: Int64?) -> Int64? {
            event.map { $0 + settings.quietMs - now }.flatMap { $0 > 0 ? $0 : nil }
        }
        let count = image.reassignmentCount(besides: state)
        if count > 0 { return .reassignments(count) }
        if let ms = remaining(after: watch.lastIntervention) {
            return .recentReassignment(endsIn: ms)
        }
        if PlantedBug.balancerIgnoredRestart.isPlanted { return nil }
        if let ms = remaining(after: watch.lastRestart) { return .recentRestart(endsIn: ms) }
        return remaining(after: watch.startMs).map { .starting(endsIn: $0) }
    }
}
