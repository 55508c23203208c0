import ClusterBalancer
import ClusterController
import Foundation
import KafkaProtocol
import KafkaWire
import NodeStatus

/// Runs a `BalancerAgent` in virtual time, and measures its work in the background and on its loop.
private final class TimedHost: BalancerHost {
    var controller: Controller
    private(set) var nowMs: Int64 = 0
    private(set) var status: BalancerStatus?
    /// The background work since the last status, the most of it for any status, and the longest
    /// step on the loop, in ms.
    private var backgroundMs = 0.0
    private(set) var longestRoundMs = 0.0
    private(set) var longestStepMs = 0.0
    private var events: [(at: Int64, isOnLoop: Bool, run: () -> Void)] = []
    private let reports: (_ broker: Int32, _ nowMs: Int64) -> BrokerLoad

    init(_ controller: Controller, reports: @escaping (Int32, Int64) -> BrokerLoad) {
        self.controller = controller
        self.reports = reports
    }

    func run(until endMs: Int64) {
        while let index = events.indices.min(by: { events[$0].at < events[$1].at }),
            events[index].at <= endMs
        {
            let event = events.remove(at: index)
            nowMs = event.at
            let (ms, _) = milliseconds(event.run)
            if event.isOnLoop { longestStepMs = max(longestStepMs, ms) }
        }
    }

    func after(ms: Int64, _ body: @escaping () -> Void) { events.append((nowMs + ms, true, body)) }

    private func elsewhere(_ body: @escaping () -> Void) { events.append((nowMs, false, body)) }

    func inBackground<Value: Sendable>(
        _ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void
    ) {
        elsewhere { [self] in
            let (ms, value) = milliseconds(work)
            backgroundMs += ms
            after(ms: 0) { then(value) }
        }
    }

    func load(of broker: Int32, _ scope: BrokerLoad.Scope, then: @escaping ([String]) -> Void) {
        elsewhere { [self] in
            let entries = reports(broker, nowMs).entries.map(\.value)
            after(ms: 0) { then(entries) }
        }
    }

    func submit(
        _ request: IncrementalAlterConfigsRequest,
        then: @escaping (IncrementalAlterConfigsResponse?) -> Void
    ) {
        preconditionFailure("martlet.balance=advise sends no step")
    }

    func publish(_ status: BalancerStatus?) {
        self.status = status
        longestRoundMs = max(longestRoundMs, exchange(&backgroundMs, with: 0))
    }

    func log(_ text: String, isProblem: Bool) {}
}

/// The situation that a decision meets.
private enum Situation: String, CaseIterable {
    case even = "partitions of equal size and traffic"
    case hot = "a tenth of the leaders with four times the traffic"
    case uneven = "sizes from 1 MB to 10 GB"
    case joined = "those sizes, and a tenth of the brokers new"
    case leaving = "those sizes, and a tenth of the brokers marked for removal"

    func size(of partition: BalancedPartition) -> Int64 {
        guard self != .even, self != .hot else { return 1 << 30 }
        var generator = SplitMix64(seed: partition.topicID.low << 20 + UInt64(partition.index))
        return Int64(pow(10, Double.random(in: 6...10, using: &generator)))
    }
}

/// Returns a cluster with three racks, whose partitions are spread evenly over `used` brokers.
private func cluster(partitions: Int, brokers: Int, used: Int, marked: [Int]) throws -> Controller {
    var image = MetadataImage.empty
    try image.replay(clusterRecords(brokers: brokers))
    var generator = SplitMix64(seed: 1)
    let perRack = used / 3
    var orders = (0..<3).map { _ in Array(0..<perRack) }
    for topic in 0..<partitions / partitionsPerTopic {
        let id = KafkaUUID(high: 2, low: UInt64(topic) + 1)
        try image.replay([.topicRecord(TopicRecord(name: "topic-\(topic)", topicID: id))])
        for number in 0..<partitionsPerTopic {
            let position = topic * partitionsPerTopic + number
            if position % perRack == 0 { orders = orders.map { $0.shuffled(using: &generator) } }
            let racks = (0..<3).map { ($0 + position / perRack) % 3 }
            let replicas = racks.map { orders[$0][position % perRack] * 3 + $0 }
            var record = PartitionRecord(partitionID: Int32(number), topicID: id)
            record.replicas = replicas.map { Int32($0) }
            record.isr = record.replicas
            record.leader = record.replicas[0]
            record.directories = replicas.map { directory(of: $0) }
            try image.replay([.partitionRecord(record)])
        }
    }
    let marks = marked.map(String.init).joined(separator: ",")
    for (key, value) in [("martlet.balance", "advise"), ("martlet.balance.remove.brokers", marks)] {
        let type = ConfigResourceType.broker.rawValue
        let record = ConfigRecord(resourceType: type, resourceName: "", name: key, value: value)
        try image.replay([.configRecord(record)])
    }
    return Controller(image: image, settings: ControllerSettings(nodeID: 0, clusterID: "scale"))
}

/// Prints a table with the longer of two rounds in each situation, from parsing the brokers'
/// reports to the plan.
func timeDecisions(partitions: Int, brokers: Int) throws {
    // The racks have equal numbers of brokers.
    let brokers = (brokers + 2) / 3 * 3
    print("| cluster | planned moves | decision, ms | longest step on the event loop, ms |")
    print("|---|--:|--:|--:|")
    for situation in Situation.allCases {
        let controller = try cluster(
            partitions: partitions, brokers: brokers,
            used: situation == .joined ? brokers * 9 / 10 : brokers,
            marked: situation == .leaving ? Array(brokers * 9 / 10..<brokers) : [])
        var led: [Int32: [BalancedPartition]] = [:]
        for topic in controller.image.topics.sorted {
            for partition in topic.partitions {
                led[partition.leader, default: []].append(
                    .init(topicID: topic.id, index: partition.id))
            }
        }
        let host = TimedHost(controller) { broker, nowMs in
            var load = BrokerLoad()
            load.directories = [
                .init(
                    id: directory(of: Int(broker)), totalBytes: 1 << 42, usableBytes: 1 << 41,
                    isCordoned: false)
            ]
            let bytesPerMs: Int64 = situation == .hot && broker % 10 == 0 ? 400 : 100
            for partition in led[broker] ?? [] {
                load.replicas[partition] = .init(
                    size: situation.size(of: partition), bytesIn: nowMs * bytesPerMs, bytesOut: 0)
            }
            return load
        }
        let agent = BalancerAgent(host: host)
        agent.metadataChanged()
        withExtendedLifetime(agent) { host.run(until: BalancerSettings(controller).intervalMs) }
        let times = [host.longestRoundMs, host.longestStepMs].map { String(format: "%.0f", $0) }
        print(
            "| \(situation.rawValue) | \(host.status?.plannedCount ?? 0) | \(times[0]) | \(times[1]) |"
        )
    }
}
