import ClusterController
import KafkaProtocol
import KafkaWire

/// Creates the topic of a `--balance` world, sets the balancer's keys, and reassigns partitions.
final class BalanceOperator {
    private static let retryNs: Int64 = 200_000_000

    private let world: SimulatedWorld
    private let client: SimulatedClient
    /// The wanted values of cluster-wide configs.
    var configs: [String: String] = [:]
    /// The wanted value of `martlet.balance.remove.brokers`.
    var marked: Set<Int32> = [] {
        didSet {
            configs["martlet.balance.remove.brokers"] =
                marked.sorted().map(String.init).joined(separator: ",")
        }
    }

    init(_ world: SimulatedWorld) {
        self.world = world
        client = SimulatedClient(world, "operator")
    }

    /// Creates the topic with the plan's placement, retrying until it exists.
    func createTopic(_ plan: BalancePlan, then done: @escaping () -> Void) {
        let topic = CreateTopicsRequest.CreatableTopic(
            name: BalancePlan.topic, numPartitions: -1, replicationFactor: -1,
            assignments: zip(plan.keys, plan.assignments).map {
                .init(partitionIndex: $0.partition, brokerIDs: $1)
            },
            configs: [.init(name: "internal.segment.bytes", value: "\(world.options.segmentBytes)")]
        )
        client.call(CreateTopicsRequest(topics: [topic], timeoutMs: 5000), version: 7) {
            [self] response in
            switch response?.message.topics.first.map({ KafkaError(code: $0.errorCode) }) {
            case KafkaError.none?, .topicAlreadyExists?: done()
            default: world.scheduler.after(Self.retryNs) { [self] in createTopic(plan, then: done) }
            }
        }
    }

    /// The wanted configs that the committed metadata lacks, sorted by name.
    private var missing: [(key: String, value: String)] {
        let stored = world.checker.image.configs[.allBrokers]
        return configs.filter { stored[$0.key] ?? "" != $0.value }.sorted { $0.key < $1.key }
    }

    /// Whether all requests have completed, and the metadata has the wanted configs.
    var isIdle: Bool { client.inFlight == 0 && missing.isEmpty }

    /// Requests the missing configs. This also corrects an earlier request that has arrived late.
    func applyConfigs() {
        guard client.inFlight == 0, !missing.isEmpty else { return }
        world.trace.record(world.scheduler.now, "the operator sets \(missing)")
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 4, resourceName: "",
                configs: missing.map {
                    $1.isEmpty
                        ? .init(name: $0, configOperation: 1, value: nil)
                        : .init(name: $0, configOperation: 0, value: $1)
                })
        ])
        client.call(request, version: 1) { [self] response in
            guard let result = response?.message.responses.first,
                [.invalidConfig, .invalidRequest].contains(KafkaError(code: result.errorCode))
            else { return }
            world.violation("the operator's configs are rejected: \(result.errorMessage ?? "")")
        }
    }

    /// Requests reassignments, retrying until they are acknowledged.
    func reassign(_ targets: [(key: PartitionKey, replicas: [Int32])]) {
        let partitions: [AlterPartitionReassignmentsRequest.ReassignablePartition] = targets.map {
            .init(partitionIndex: $0.key.partition, replicas: $0.replicas)
        }
        let request = AlterPartitionReassignmentsRequest(
            timeoutMs: 5000, topics: [.init(name: BalancePlan.topic, partitions: partitions)])
        client.call(request, version: 0) { [self] response in
            if let message = response?.message, message.errorCode == 0,
                message.responses.allSatisfy({ $0.partitions.allSatisfy { $0.errorCode == 0 } })
            {
                return world.history.countOperation()
            }
            world.scheduler.after(Self.retryNs) { [self] in reassign(targets) }
        }
    }
}
