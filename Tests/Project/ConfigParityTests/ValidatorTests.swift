import ClientCore
import KafkaConfig
import KafkaProtocol
import Testing

@testable import ClusterController

/// Compares the validation of every kind of config with Apache Kafka's verdicts.
@Suite struct ValidatorTests {
    @Test(arguments: [
        ("topic", ConfigResourceType.topic), ("group", .group), ("client-metrics", .clientMetrics),
    ])
    func controllerAgreesWithKafka(kind: String, type: ConfigResourceType) throws {
        let controller = Controller(
            image: .empty, settings: ControllerSettings(nodeID: 1, clusterID: "c"))
        let cases = try KafkaVerdicts.cases(of: kind)
        #expect(cases.count > 50)
        for one in cases where !one.isRejectedOnPurpose {
            var verdict: Character = "+"
            do throws(DecisionFailure) {
                try controller.validate(one.configs, of: ConfigResource(type, "name"))
            } catch {
                verdict = error.error == .invalidRequest ? "r" : "-"
            }
            #expect(verdict == one.verdict, "\(one.configs)")
        }
    }

    /// A node reports some of Kafka's errors as warnings, because earlier versions started with
    /// these values.
    @Test func nodeAgreesWithKafka() throws {
        let file = try PropertiesFile.parse(
            """
            process.roles=broker,controller
            node.id=1
            controller.quorum.voters=1@localhost:9093
            controller.listener.names=CONTROLLER
            listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
            """)
        let cases = try KafkaVerdicts.cases(of: "broker")
        #expect(cases.count > 5000)
        for one in cases where !one.isRejectedOnPurpose {
            let isAccepted: Bool
            do throws(ConfigError) {
                let config = try BrokerConfig(
                    file: file + one.configs.map { .init(key: $0.key, value: $0.value) })
                try config.checkSupported()
                isAccepted = !config.warnings.contains { $0.contains("Kafka would not start") }
            } catch {
                isAccepted = false
            }
            #expect(isAccepted == (one.verdict == "+"), "\(one.configs)")
        }
    }

    /// The keys for which the client accepts more than Kafka: durations beyond 32 bits or below
    /// Kafka's minimum, and values that are not in use, such as the level of another codec.
    private static let lenientClientKeys: Set = [
        "auto.commit.interval.ms", "compression.gzip.level", "compression.lz4.level",
        "compression.zstd.level", "default.api.timeout.ms", "delivery.timeout.ms",
        "fetch.max.wait.ms", "group.instance.id", "group.remote.assignor", "max.poll.interval.ms",
        "metadata.max.idle.ms", "request.timeout.ms", "session.timeout.ms",
        "share.acknowledgement.mode", "share.acquire.mode", "ssl.cipher.suites",
        "ssl.enabled.protocols", "transaction.timeout.ms", "config.providers",
    ]
    /// The keys for which the client rejects more than Kafka's config class: unsupported keys, and
    /// values that cannot work, such as malformed addresses, sizes of 0 and negative timeouts.
    private static let strictClientKeys: Set = [
        "bootstrap.controllers", "bootstrap.servers", "buffer.memory", "delivery.timeout.ms",
        "fetch.max.bytes", "heartbeat.interval.ms", "interceptor.classes",
        "max.partition.fetch.bytes", "max.request.size", "partition.assignment.strategy",
        "security.protocol", "session.timeout.ms", "socket.connection.setup.timeout.max.ms",
        "socket.connection.setup.timeout.ms", "transaction.timeout.ms",
        "transaction.two.phase.commit.enable",
    ]

    @Test(arguments: ["producer", "consumer", "admin"])
    func clientsAgreeWithKafka(kind: String) throws {
        let cases = try KafkaVerdicts.cases(of: kind)
        #expect(cases.count > 500)
        for one in cases where !one.isRejectedOnPurpose {
            var properties = ["bootstrap.servers": "localhost:9092"].merging(one.configs) { $1 }
            var isAccepted = true
            do throws(ClientError) {
                switch kind {
                case "producer": try ProducerSettings(properties: properties).validate()
                case "admin": _ = try AdminSettings(properties: properties)
                default:
                    properties["group.id"] = properties["group.id"] ?? "g"
                    try ConsumerSettings(properties: properties).validate()
                }
            } catch {
                isAccepted = false
            }
            let exceptions = isAccepted ? Self.lenientClientKeys : Self.strictClientKeys
            #expect(
                isAccepted == (one.verdict == "+")
                    || one.configs.keys.contains(where: exceptions.contains),
                "\(kind) \(one.configs)")
        }
    }

    @Test func groupSessionMustExceedItsHeartbeat() throws {
        let broker = try BrokerConfig(
            file: nil, overrides: PropertiesFile.parse("group.consumer.min.session.timeout.ms=1"))
        try GroupConfigs.validate(["consumer.session.timeout.ms": "5001"], broker: broker)
        #expect(throws: ConfigError.self) {
            try GroupConfigs.validate(["consumer.session.timeout.ms": "5000"], broker: broker)
        }
    }
}
