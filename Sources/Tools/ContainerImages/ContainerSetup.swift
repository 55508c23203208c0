import FileTools
import KafkaConfig
import KafkaText
import KafkaWire
import LogStorage
import PosixFiles
import ToolSupport

/// `martlet server --container`: configures and formats a node as the entry points of Kafka's
/// images do, so that a compose file keeps its meaning when only the image changes.
package struct ContainerSetup {
    /// The contents of the image's own config file, `packaging/image/server.properties`.
    static let imageDefaults = [
        "process.roles": "broker,controller", "node.id": "1",
        "controller.quorum.voters": "1@localhost:9093",
        "listeners": "PLAINTEXT://:9092,CONTROLLER://:9093",
        "advertised.listeners": "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093",
        "controller.listener.names": "CONTROLLER", "inter.broker.listener.name": "PLAINTEXT",
        "log.dirs": defaultLogDirectory, "offsets.topic.replication.factor": "1",
        "transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1",
    ]
    private static let defaultLogDirectory = "/var/lib/martlet/data"

    /// The node's resulting configs, which the server uses instead of its config file. `MARTLET_*`
    /// variables and `--override` take precedence over them.
    package let entries: [PropertiesFile.Entry]
    /// Warnings to log at the start.
    package private(set) var warnings: [String] = []
    private let container: Container
    private let bitnami: BitnamiImage?
    /// Whether the environment sets `process.roles`. The variables then configure the whole node,
    /// as in Kafka's images, and the single-node defaults of Martlet's image are dropped.
    private let isDefinedByVariables: Bool

    /// - Parameter file: the entries of the file that `--config` names.
    /// - Throws: `Failure` for a variable that is invalid or unsupported.
    package init(
        file: [PropertiesFile.Entry], environment: [String: String], root: String = ""
    ) throws(Failure) {
        let container = Container(environment: environment, root: root)
        self.container = container
        let variables = KafkaVariables(environment)
        var given = try variables.entries()
        var base = file
        let isImageFile = file.valuesByKey == Self.imageDefaults
        let bitnamiFile = container.firstExisting([BitnamiImage.mountedConfig])
        if let path = bitnamiFile ?? container.firstExisting([ApacheImage.mountedConfig]) {
            guard isImageFile else {
                throw Failure(
                    "Found two config files: \(path), and the one given with --config, which "
                        + "differs from the image's default.",
                    remedy: "Keep all settings in one of the two files.")
            }
            base = try TextFile.properties(path)
            if bitnamiFile != nil, !variables.knownNames.isEmpty {
                given = []
                warnings.append(
                    "\(path) exists, so these environment variables have no effect: "
                        + variables.knownNames.joined(separator: ", "))
            }
        }
        let values = given.valuesByKey
        let isDefinedByVariables = values["process.roles"] != nil
        self.isDefinedByVariables = isDefinedByVariables
        guard isDefinedByVariables || values["zookeeper.connect"] == nil else {
            throw Failure(
                "The environment sets zookeeper.connect, and ZooKeeper is not supported.",
                remedy: "Configure KRaft with KAFKA_PROCESS_ROLES and the controller quorum.")
        }
        if base.valuesByKey == Self.imageDefaults {
            // The defaults describe a single node. Its quorum, listeners and replication factors of
            // 1 must not leak into a cluster that the variables describe.
            base.removeAll { isDefinedByVariables || $0.key == "log.dirs" }
        }
        let merged = BrokerConfig.properties(layers: [base, given])
        let bitnami = variables.isBitnami ? try BitnamiImage(container, given: merged) : nil
        self.bitnami = bitnami
        var derived = given.isEmpty ? [:] : try bitnami?.configs() ?? [:]
        if merged["listeners"] == nil, let advertised = values["advertised.listeners"] {
            derived["listeners"] = ApacheImage.listeners(advertised: advertised)
        }
        if isImageFile { derived["log.dirs"] = Self.logDirectory(container) }
        let layers = [
            Self.entries(derived), base, given, Self.entries(try ApacheImage.tlsConfigs(container)),
        ]
        entries = Self.entries(BrokerConfig.properties(layers: layers))
    }

    private static func entries(_ values: [String: String]) -> [PropertiesFile.Entry] {
        values.sorted(by: <).map { PropertiesFile.Entry(key: $0.key, value: $0.value) }
    }

    /// Returns the default log directory. A volume at another image's path is used, because records
    /// that are written beside it would be lost with the container.
    private static func logDirectory(_ container: Container) -> String {
        let (bitnami, confluent) = ("/bitnami/kafka/data", "/var/lib/kafka/data")
        let known = [
            defaultLogDirectory, bitnami, confluent, "/tmp/kafka-logs", "/tmp/kraft-combined-logs",
        ]
        let formatted = known.first { container.firstExisting([$0 + "/meta.properties"]) != nil }
        if let formatted { return container.root + formatted }
        if container.firstExisting(["/bitnami"]) != nil { return container.root + bitnami }
        return container.firstExisting([confluent]) ?? container.root + defaultLogDirectory
    }

    /// Formats the empty log directories if the environment sets a cluster ID or `process.roles`.
    /// Otherwise it does nothing, and a single node formats them itself at startup.
    package func formatLogDirectories(of config: BrokerConfig, _ console: Console) throws {
        let requested = try container["CLUSTER_ID"] ?? bitnami?.clusterID()
        guard requested != nil || isDefinedByVariables else { return }
        let node = try NodeProperties(config.staticConfigs.texts, "The container's configuration")
        let stored = MetaPropertiesEnsemble.load(
            directories: node.directories, metadataDirectory: node.metadataDirectory,
            from: PosixFileSystem())
        // If a directory is already formatted, continue only to check its cluster ID against
        // `CLUSTER_ID`. The node checks the stored IDs themselves at startup.
        guard container["CLUSTER_ID"] != nil || stored.valid.isEmpty else { return }
        var random = SystemRandomNumberGenerator()
        let fallback =
            bitnami == nil ? ApacheImage.defaultClusterID : "\(KafkaUUID.random(using: &random))"
        let arguments =
            ["--ignore-formatted", "--cluster-id=\(requested ?? fallback)"]
            + (try bitnami?.formatOptions(node) ?? [])
        try StorageFormat.run(arguments: arguments, node, console)
    }
}
