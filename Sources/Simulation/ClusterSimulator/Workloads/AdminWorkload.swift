import KafkaProtocol
import KafkaWire

/// Creates, configures and deletes topics, and deletes records.
final class AdminWorkload {
    private let world: SimulatedWorld
    private let client: SimulatedClient
    private var churned = 0

    init(_ world: SimulatedWorld) {
        self.world = world
        client = SimulatedClient(world, "admin")
    }

    /// Creates a topic, retrying until it exists. In a world with a remote store, it is tiered.
    func create(
        _ name: String, partitions: Int32, configs: [(String, String)],
        _ done: @escaping () -> Void
    ) {
        let isReadOnly = name == TierPlan.Topic.mirror.rawValue
        let all = configs + (isReadOnly ? [] : world.options.tiers?.topicConfigs ?? [])
        let topic = CreateTopicsRequest.CreatableTopic(
            name: name, numPartitions: partitions,
            replicationFactor: world.options.topology.replicationFactor,
            configs: all.map { .init(name: $0.0, value: $0.1) })
        client.call(CreateTopicsRequest(topics: [topic], timeoutMs: 5000), version: 7) {
            [self] response in
            let result = response?.message.topics.first
            switch result.flatMap({ KafkaError(rawValue: $0.errorCode) }) {
            case KafkaError.none?, .topicAlreadyExists?: done()
            default:
                world.trace.record(
                    world.scheduler.now,
                    "cannot create topic \(name): \(result?.errorMessage ?? "-")")
                world.scheduler.after(200_000_000) { [self] in
                    create(name, partitions: partitions, configs: configs, done)
                }
            }
        }
    }

    /// Creates and deletes topics until fault injection ends.
    func churn() {
        world.repeating(1200) { [self] in
            churned += 1
            let name = "churn-\(world.draw(0...3))"
            if world.chance(50) {
                // Create no topic while a lost disk is being re-replicated, because the topic's
                // only in-sync replica could be on that node.
                guard !world.isDiskMissing else { return }
                client.call(
                    CreateTopicsRequest(
                        topics: [
                            .init(
                                name: name, numPartitions: 2,
                                replicationFactor: world.options.topology.replicationFactor)
                        ],
                        timeoutMs: 5000), version: 7
                ) { [self] in if $0 != nil { world.history.countOperation() } }
            } else {
                client.call(
                    DeleteTopicsRequest(topics: [.init(name: name)], timeoutMs: 5000), version: 6
                ) { [self] in if $0 != nil { world.history.countOperation() } }
            }
        }
    }

    /// Periodically deletes records of a topic, never beyond a reader's position.
    func deleteRecords(_ keys: [PartitionKey], upTo position: @escaping (PartitionKey) -> Int64) {
        world.repeating(3000) { [self] in
            let key = keys[Int(world.draw(0...Int64(keys.count - 1)))]
            let offset = position(key) / 2
            guard offset > 0 else { return }
            world.history.mayDelete(before: offset, of: key)
            client.call(
                DeleteRecordsRequest(
                    topics: [
                        .init(
                            name: key.topic,
                            partitions: [.init(partitionIndex: key.partition, offset: offset)])
                    ], timeoutMs: 5000), version: 2, to: .leader(key)
            ) { [self] in if $0 != nil { world.history.countOperation() } }
        }
    }
}
