import KafkaProtocol
import KafkaWire

/// Configures `__consumer_offsets` and `__transaction_state`, once they exist, for continuous
/// compaction with tiny segments.
final class CoordinatorLogs {
    private let world: SimulatedWorld
    private let client: SimulatedClient
    private let configs: [(String, String)]

    init(_ world: SimulatedWorld, _ plan: CleaningPlan) {
        self.world = world
        configs = plan.topicConfigs
        client = SimulatedClient(world, "coordinator-logs")
    }

    func start() {
        for topic in ["__consumer_offsets", "__transaction_state"] { configure(topic) }
    }

    private func configure(_ topic: String) {
        guard !world.isHealed else { return }
        let request = IncrementalAlterConfigsRequest(
            resources: [
                .init(
                    resourceType: 2, resourceName: topic,
                    configs: configs.map { .init(name: $0.0, configOperation: 0, value: $0.1) })
            ])
        client.call(request, version: 1) { [self] response in
            let error = response?.message.responses.first.flatMap {
                KafkaError(rawValue: $0.errorCode)
            }
            if error == KafkaError.none { return }
            if error == .invalidConfig {
                return world.violation("cannot change the configs of topic \(topic)")
            }
            world.scheduler.after(500_000_000) { [self] in configure(topic) }
        }
    }
}
