import KafkaConfig
import KafkaProtocol
import KafkaWire

/// Alters topic and cluster-wide broker configs while clients run. At the end, a randomly chosen
/// broker must report the last acknowledged values.
final class ConfigWorkload {
    private struct Key: Hashable, Comparable {
        var isTopic: Bool
        var name: String
        static func < (a: Key, b: Key) -> Bool {
            (a.isTopic ? 1 : 0, a.name) < (b.isTopic ? 1 : 0, b.name)
        }
        /// The Kafka resource type code and the resource name.
        var resource: (type: Int8, name: String) { isTopic ? (2, "log") : (4, "") }
    }
    private let world: SimulatedWorld
    private let client: SimulatedClient
    /// The last acknowledged value of each key. Values in `late` are unacknowledged and may have
    /// been applied since.
    private var acknowledged: [Key: String] = [:]
    private var late: [Key: Set<String>] = [:]
    private(set) var isChecked = false

    /// Config values that change how the log is stored without affecting any guarantee.
    private static let choices: [(isTopic: Bool, name: String, values: [String])] = [
        (true, "index.interval.bytes", ["1", "256", "4096"]),
        (true, "compression.gzip.level", ["1", "9"]),
        (true, "compression.type", ["producer", "gzip", "lz4", "zstd", "snappy", "uncompressed"]),
        (true, "message.timestamp.type", ["CreateTime", "LogAppendTime"]),
        (true, "segment.ms", ["2000", "604800000"]),
        (true, "internal.segment.bytes", ["2048", "16384", "1048576"]),
        (true, "max.message.bytes", ["100000", "1048588"]),
        (false, "message.max.bytes", ["500000", "1048588"]),
        (false, "log.retention.ms", ["86400000", "604800000"]),
        (false, "log.cleaner.io.max.bytes.per.second", ["100000", "10000000"]),
        (false, "num.replica.fetchers", ["1", "2"]),
    ]

    init(_ world: SimulatedWorld) {
        self.world = world
        client = SimulatedClient(world, "configs")
    }

    func start() { world.operating(world.options.changes.configMs) { [self] in change() } }

    private func change() {
        guard client.inFlight == 0, let choice = world.operators.pick(Self.choices),
            let value = world.operators.pick(choice.values)
        else { return }
        let key = Key(isTopic: choice.isTopic, name: choice.name)
        let request = IncrementalAlterConfigsRequest(
            resources: [
                .init(
                    resourceType: key.resource.type, resourceName: key.resource.name,
                    configs: [.init(name: key.name, configOperation: 0, value: value)])
            ])
        client.call(request, version: 1) { [self] response in
            let result = response?.message.responses.first
            let error = result.flatMap { KafkaError(rawValue: $0.errorCode) }
            world.trace.record(
                world.scheduler.now, "\(key.name) = \(value): \(error?.name ?? "-")")
            switch error {
            case KafkaError.none?:
                world.history.countOperation()
                acknowledged[key] = shown(value, key)
            case .invalidConfig?, .invalidRequest?:
                world.violation("\(key.name) = \(value): \(result?.errorMessage ?? "")")
            default: late[key, default: []].insert(shown(value, key))
            }
        }
    }

    /// Returns a value as brokers format it; for example, a double has a decimal point.
    private func shown(_ value: String, _ key: Key) -> String {
        ConfigSet([key.name: value]).value(named: key.name)?.description ?? value
    }

    // MARK: Final checks

    var obstacle: String? {
        client.inFlight > 0 ? "a config change is still waiting for its response" : nil
    }

    /// Describes the configs on one broker and compares them with the acknowledged values.
    func check() {
        let keys = acknowledged.keys.sorted()
        let brokers = world.options.topology.brokers
        guard !keys.isEmpty, let broker = world.operators.pick(brokers) else {
            isChecked = true
            return
        }
        let resources = [(Int8(2), "log"), (4, "\(broker)")].map { type, name in
            DescribeConfigsRequest.DescribeConfigsResource(
                resourceType: type, resourceName: name, configurationKeys: nil)
        }
        let request = DescribeConfigsRequest(resources: resources)
        client.call(request, version: 4, to: .node(broker)) { [self] response in
            guard let results = response?.message.results, results.allSatisfy({ $0.errorCode == 0 })
            else {
                world.scheduler.after(200_000_000) { [self] in check() }
                return
            }
            for key in keys { compare(key, results, on: broker) }
            isChecked = true
        }
    }

    private func compare(
        _ key: Key, _ results: [DescribeConfigsResponse.DescribeConfigsResult], on broker: Int32
    ) {
        let configs = results.first { $0.resourceType == key.resource.type }?.configs ?? []
        let value = configs.first { $0.name == key.name }?.value ?? "nothing"
        guard acknowledged[key] != value, late[key]?.contains(value) != true else { return }
        world.violation(
            "\(key.name) is \(value) on broker \(broker), but \(acknowledged[key] ?? "") was "
                + "acknowledged")
    }
}
