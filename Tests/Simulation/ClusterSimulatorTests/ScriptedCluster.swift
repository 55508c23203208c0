import BrokerCore
import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaRecords
import Testing

@testable import ClusterSimulator

/// A simulated cluster with default configs and `min.insync.replicas=2`, which has only the faults
/// and requests that a test scripts.
final class ScriptedCluster {
    let world: SimulatedWorld
    private let client: SimulatedClient
    /// The events that the nodes have logged.
    private(set) var events: [(node: Int32, event: NodeEvent)] = []

    init(
        _ topology: Topology = .combined(3), configs: [String: String] = [:], directories: Int = 1,
        seed: UInt64 = 1, traces: Bool = false
    ) throws {
        var options = SimulationOptions(seed: seed)
        options.topology = topology
        options.isFlushed = true
        options.cleaning = nil
        options.latencyUs = 500
        options.syncUs = 500
        options.splitPercent = 0
        options.checkpointMs = 700
        options.changes.directories = directories
        options.configs = ["min.insync.replicas": "2"].merging(configs) { $1 }
        options.brokerSessionMs = configs["broker.session.timeout.ms"].flatMap { Int64($0) }
        world = SimulatedWorld(options)
        client = SimulatedClient(world, "script")
        if traces { world.trace.print = { print($0) } }
        world.onReport = { [unowned self] in events.append(($0, $1)) }
        world.start()
        try runUntilHealthy()
    }

    deinit { world.end() }

    subscript(id: Int32) -> SimulatedNode { world.nodes[Int(id) - 1] }

    /// Returns a partition in the newest metadata.
    func partition(_ topic: String, _ index: Int32 = 0) -> PartitionImage? {
        world.checker.image.topics[topic]?[index]
    }

    func run(ms: Int64) {
        let end = world.scheduler.now + ms * 1_000_000
        while world.scheduler.runNext(upTo: end) {}
    }

    /// Runs until `condition` holds, and fails if that takes longer or violates an invariant.
    func run(
        withinMs ms: Int64 = 60_000, at location: SourceLocation = #_sourceLocation,
        until condition: () throws -> Bool
    ) throws {
        let end = world.scheduler.now + ms * 1_000_000
        while try !condition() {
            try #require(
                world.scheduler.now < end, "timed out: \(world.checker.obstacle ?? "healthy")",
                sourceLocation: location)
            run(ms: 10)
        }
        try #require(world.violations == [], sourceLocation: location)
    }

    /// Runs until all brokers are active and all replicas are in sync.
    func runUntilHealthy(at location: SourceLocation = #_sourceLocation) throws {
        run(ms: 100)
        try run(at: location) { world.checker.obstacle == nil }
    }

    /// Returns a broker's response; `nil` if the connection fails or ten seconds pass.
    func call<Request: KafkaRequest>(
        _ request: Request, version: Int16, to node: Int32
    ) throws -> Request.Response? {
        var response: Request.Response?
        client.call(request, version: version, to: .node(node)) { response = $0?.message }
        try run { client.inFlight == 0 }
        return response
    }

    /// Creates a topic with these replicas for each partition.
    func create(_ name: String, _ replicas: [[Int32]], configs: [String: String] = [:]) throws {
        let topic = CreateTopicsRequest.CreatableTopic(
            name: name, numPartitions: -1, replicationFactor: -1,
            assignments: replicas.enumerated().map {
                .init(partitionIndex: Int32($0.offset), brokerIDs: $0.element)
            },
            configs: configs.sorted { $0.key < $1.key }.map { .init(name: $0.key, value: $0.value) }
        )
        run(ms: 100)
        let request = CreateTopicsRequest(topics: [topic], timeoutMs: 5000)
        let response = try call(request, version: 7, to: replicas[0][0])
        try #require(response?.topics.first?.errorCode == 0)
        try runUntilHealthy()
    }

    /// Sends one record to the leader with `acks=all` and a timeout of one second. Returns the
    /// error code; `nil` without a leader or a response. Without `bytes`, it is a tombstone.
    func produce(
        _ topic: String, _ index: Int32 = 0, key: UInt8 = 1, bytes: Int? = 100
    ) throws -> Int16? {
        guard let leader = partition(topic, index)?.leader, leader >= 0 else { return nil }
        var builder = RecordBatchBuilder(.init())
        builder.append(
            timestamp: world.wallMs, key: [key], value: bytes.map { Array(repeating: 7, count: $0) }
        )
        let records = try builder.finish()
        let request = ProduceRequest(
            acks: -1, timeoutMs: 1000,
            topicData: [
                .init(name: topic, partitionData: [.init(index: index, records: .bytes(records))])
            ])
        let response = try call(request, version: 12, to: leader)
        return response?.responses.first?.partitionResponses.first?.errorCode
    }

    /// Returns the records of one fetch of partition 0; none if the fetch fails.
    func fetch(_ topic: String, from offset: Int64, on node: Int32) throws -> [Record] {
        let request = FetchRequest(
            maxWaitMs: 0, minBytes: 1, maxBytes: 1 << 20,
            topics: [
                .init(
                    topic: topic,
                    partitions: [
                        .init(partition: 0, fetchOffset: offset, partitionMaxBytes: 1 << 20)
                    ])
            ])
        var records: [Record] = []
        client.call(request, version: 12, to: .node(node)) { [client] response in
            guard let response, let data = response.message.responses.first?.partitions.first else {
                return
            }
            records = client.committedRecords(data, of: response, from: offset).records
        }
        try run { client.inFlight == 0 }
        return records
    }
}
