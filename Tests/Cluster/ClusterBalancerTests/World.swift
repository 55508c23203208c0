import KafkaProtocol
import KafkaWire
import NodeStatus
import Testing

@testable import ClusterBalancer
@testable import ClusterController

/// A controller, an agent on each broker, and replicas that copy at the balancer's rates, in
/// virtual time. The interval is one second, and a broker is replaced after 20.
final class World {
    private final class Host: BalancerHost {
        unowned let world: World
        let id: Int32
        var status: BalancerStatus?
        lazy var agent = BalancerAgent(host: self)

        init(_ world: World, _ id: Int32) {
            self.world = world
            self.id = id
        }

        var controller: Controller {
            var controller = world.controller
            controller.settings.nodeID = id
            controller.settings.quorumNodeIDs = []
            return controller
        }
        var nowMs: Int64 { world.now }

        func after(ms: Int64, _ body: @escaping () -> Void) {
            world.events.append(
                (world.now + ms, { [self] in if world.hosts[id] === self { body() } }))
        }

        func inBackground<Value: Sendable>(
            _ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void
        ) {
            after(ms: 1) { then(work()) }
        }

        func load(of broker: Int32, _ scope: BrokerLoad.Scope, then: @escaping ([String]) -> Void) {
            after(ms: 1) { [world] in
                then(
                    world.silent.contains(broker) ? [] : world.load(of: broker).entries.map(\.value)
                )
            }
        }

        func submit(
            _ request: IncrementalAlterConfigsRequest,
            then: @escaping (IncrementalAlterConfigsResponse?) -> Void
        ) {
            after(ms: 1) { [world] in
                then(world.apply(world.controller.takeBalancerStep(request) { _, _, _, _ in true }))
            }
        }

        func publish(_ status: BalancerStatus?) { self.status = status }
        func log(_ text: String, isProblem: Bool) { world.lines.append(text) }
    }

    static let topicID = KafkaUUID(high: 1, low: 1)
    static let diskBytes: Int64 = 1 << 40
    private static let stepMs: Int64 = 250

    private(set) var controller = Controller(
        image: .empty, settings: ControllerSettings(nodeID: 0, clusterID: "c", quorumNodeIDs: []))
    private(set) var now: Int64 = 0
    private var events: [(at: Int64, run: () -> Void)] = []
    private var hosts: [Int32: Host] = [:]
    private var epoch: Int64 = 0
    private var copied: [[Int32]: Int64] = [:]
    private var written: [Int32: Int64] = [:]
    private(set) var lines: [String] = []
    /// The records that changed an assignment, and the most reassignments at any time.
    private(set) var changeCount = 0
    private(set) var mostMoves = 0

    var size: (Int32) -> Int64 = { _ in 10 << 20 }
    /// The bytes per second that are written to a partition.
    var traffic: (Int32) -> Int64 = { _ in 0 }
    /// The bytes of other files on each broker's disk.
    var otherBytes: [Int32: Int64] = [:]
    var damaged: [Int32: Set<Int32>] = [:]
    var silent: Set<Int32> = []
    var withWrongStore: Set<Int32> = []
    /// The brokers' `slowedMicros` at the current throttle.
    var slowedMicros: (Int64) -> Int64? = { _ in nil }

    /// Starts brokers from 1 with these racks, and creates the topic `t`.
    init(
        racks: [String?], assignments: [[Int32]], mode: String = "on",
        _ settings: [String: String] = [:]
    ) {
        controller.image.indexReplicas()
        let level = MetadataVersion.latestProduction.rawValue
        append([.featureLevelRecord(.init(name: MetadataVersion.featureName, featureLevel: level))])
        for (index, rack) in racks.enumerated() { start(Int32(index + 1), rack: rack) }
        append([.topicRecord(TopicRecord(name: "t", topicID: Self.topicID))])
        append(
            assignments.enumerated().map { index, replicas in
                var record = PartitionRecord(partitionID: Int32(index), topicID: Self.topicID)
                record.replicas = replicas
                record.isr = replicas
                record.leader = replicas[0]
                record.directories = replicas.map(Self.directory)
                return .partitionRecord(record)
            })
        let defaults = [".interval.ms": "1000", ".replace.after.ms": "20000", "": mode]
        for (key, value) in defaults.merging(settings, uniquingKeysWith: { $1 }) { set(key, value) }
    }

    /// Returns three replicas for each partition, on consecutive ones of the first brokers.
    static func spread(_ count: Int32, over brokers: Int32) -> [[Int32]] {
        (0..<count).map { index in (0..<3).map { (index + $0) % brokers + 1 } }
    }

    static func directory(of broker: Int32) -> KafkaUUID { KafkaUUID(high: 9, low: UInt64(broker)) }

    // MARK: Results

    var image: MetadataImage { controller.image }
    var partitions: [PartitionImage] { Array(image.topics["t"]?.partitions ?? []) }
    var assignments: [[Int32]] { partitions.map(\.replicas) }
    var state: BalancerState? { BalancerState(image) }
    var status: BalancerStatus? { image.balancingBroker.flatMap { hosts[$0]?.status } }

    func replicaCount(on broker: Int32) -> Int { partitions.count { $0.hasReplica(on: broker) } }
    func leaderCount(on broker: Int32) -> Int { partitions.count { $0.leader == broker } }

    func usedBytes(on broker: Int32) -> Int64 {
        partitions.filter { $0.hasReplica(on: broker) }.reduce(otherBytes[broker] ?? 0) {
            $0 + size($1.id)
        }
    }

    private func load(of broker: Int32) -> BrokerLoad {
        var load = BrokerLoad()
        load.slowedMicros = slowedMicros(status?.bytesPerSecond ?? 0)
        load.hasWrongStore = withWrongStore.contains(broker)
        load.directories = [
            .init(
                id: Self.directory(of: broker), totalBytes: Self.diskBytes,
                usableBytes: max(0, Self.diskBytes - usedBytes(on: broker)), isCordoned: false)
        ]
        for partition in partitions where partition.hasReplica(on: broker) {
            let id = BalancedPartition(topicID: Self.topicID, index: partition.id)
            load.replicas[id] = .init(
                size: copied[[partition.id, broker]] ?? size(partition.id),
                bytesIn: written[partition.id] ?? 0, bytesOut: 0)
            if damaged[broker]?.contains(partition.id) == true { load.damaged.insert(id) }
        }
        return load
    }

    // MARK: Changes

    func append(_ records: [MetadataRecord]) {
        guard !records.isEmpty else { return }
        #expect(throws: Never.self) { try controller.image.replay(records) }
        for case .partitionChangeRecord(let change) in records where change.replicas != nil {
            changeCount += 1
        }
        mostMoves = max(mostMoves, image.topics.leaders.reassigning)
        for id in hosts.keys.sorted() { hosts[id]?.agent.metadataChanged() }
    }

    @discardableResult func apply<Response>(_ decision: Decision<Response>) -> Response {
        append(decision.records)
        return decision.response
    }

    /// Sets `martlet.balance` followed by `suffix`, as an operator does. Returns the error message.
    @discardableResult func set(_ suffix: String, _ value: String?, on broker: String = "")
        -> String?
    {
        let config = IncrementalAlterConfigsRequest.AlterableConfig(
            name: "martlet.balance" + suffix, configOperation: value == nil ? 1 : 0, value: value)
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: ConfigResourceType.broker.rawValue, resourceName: broker,
                configs: [config])
        ])
        return apply(controller.incrementalAlterConfigs(request)).responses[0].errorMessage
    }

    /// Starts or restarts a broker.
    func start(_ id: Int32, rack: String? = nil, isMartlet: Bool = true, hasStore: Bool = false) {
        epoch += 1
        var record = RegisterBrokerRecord(brokerID: id, brokerEpoch: epoch)
        record.rack = rack ?? image.brokers[id]?.rack
        record.fenced = false
        record.logDirs = [Self.directory(of: id)]
        let features =
            [SupportedFeatures.balancer] + (hasStore ? [SupportedFeatures.tieredStorage] : [])
        if isMartlet { record.features = features.map { .init(name: $0) } }
        hosts[id] = Host(self, id)
        append([.registerBrokerRecord(record)])
    }

    func kill(_ id: Int32) {
        hosts[id] = nil
        apply(controller.fenceBroker(id))
    }

    /// Reassigns a partition as an operator, or cancels its reassignment.
    func reassign(_ partition: Int32, to replicas: [Int32]?) {
        let request = AlterPartitionReassignmentsRequest(topics: [
            .init(name: "t", partitions: [.init(partitionIndex: partition, replicas: replicas)])
        ])
        let response = apply(controller.alterPartitionReassignments(request))
        #expect(response.responses[0].partitions[0].errorMessage == nil)
    }

    /// Adds a replica to the ISR.
    func catchUp(_ index: Int32, on broker: Int32) {
        guard let topic = image.topics["t"], let partition = topic[index] else { return }
        var change = ElectionRules(controller).changes(in: topic)(partition)
        change.isr.append(broker)
        copied[[index, broker]] = nil
        append(change.record().map { [.partitionChangeRecord($0)] } ?? [])
    }

    // MARK: Time

    func run(seconds: Int64) {
        let end = now + seconds * 1000
        while now < end {
            let next = now + Self.stepMs
            while let index = events.indices.min(by: { events[$0].at < events[$1].at }),
                events[index].at <= next
            {
                let event = events.remove(at: index)
                now = max(now, event.at)
                event.run()
            }
            now = next
            replicate()
        }
    }

    /// Runs until the condition holds.
    func run(
        upTo seconds: Int64 = 300, sourceLocation: SourceLocation = #_sourceLocation,
        until condition: () -> Bool
    ) {
        for _ in 0..<seconds where !condition() { run(seconds: 1) }
        #expect(condition(), "\(status?.json.description ?? "")", sourceLocation: sourceLocation)
    }

    /// Runs until the balancer is idle, and checks that it then changes nothing for a minute.
    func settle(sourceLocation: SourceLocation = #_sourceLocation) {
        run(seconds: 3)
        run(sourceLocation: sourceLocation) { status?.activity == .idle }
        let count = changeCount
        run(seconds: 60)
        #expect(changeCount == count && state?.moves == [], sourceLocation: sourceLocation)
    }

    /// Old replicas catch up immediately. An operator's new ones wait for `catchUp`.
    private func replicate() {
        let moves = state?.moves ?? []
        for partition in partitions where partition.leader != PartitionImage.noLeader {
            let writes = traffic(partition.id) * Self.stepMs / 1000
            written[partition.id, default: 0] += writes
            for broker in partition.replicas
            where !partition.isr.contains(broker) && image.isActive(broker) {
                let directory = partition.directory(of: broker) ?? DirectoryID.unassigned
                guard image.brokers[broker]?.isOnline(directory) == true else { continue }
                if partition.addingReplicas.contains(broker) {
                    let rate =
                        moves.first { $0.partition.index == partition.id }?.bytesPerSecond ?? 0
                    let key = [partition.id, broker]
                    copied[key] = max(0, (copied[key] ?? 0) + rate * Self.stepMs / 1000 - writes)
                    guard copied[key] ?? 0 >= size(partition.id) else { continue }
                }
                catchUp(partition.id, on: broker)
            }
        }
    }
}
