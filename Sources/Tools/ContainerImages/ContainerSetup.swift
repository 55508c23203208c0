import CommandLineSupport
import KafkaConfig
import KafkaText
import KafkaWire
import LogStorage
import PosixFiles
import StorageCommand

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
        "log.dirs": Volumes.defaultLogDirectory, "offsets.topic.replication.factor": "1",
        "transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1",
    ]
    /// The line to print once the node serves. It contains the two messages of Apache Kafka for
    /// which Testcontainers and other tools wait.
    package static let readyLine = "Transitioning from RECOVERY to RUNNING. Kafka Server started"

    /// The node's resulting configs, which the server uses instead of its config file. `MARTLET_*`
    /// variables and `--override` take precedence over them.
    package let entries: [PropertiesFile.Entry]
    /// Warnings to log at the start.
    package private(set) var warnings: [String] = []
    private let container: Container
    private let bitnami: BitnamiImage?
    /// Whether the node was configured for one of Kafka's images, which format log directories even
    /// without a cluster ID.
    private let formatsByDefault: Bool
    /// Whether an earlier step has applied the variables, and may have formatted the directories.
    private var isConfigured = false

    /// Creates the setup for a file that already contains the result of applying the variables, as
    /// the `launch` script of Confluent's image receives it.
    package init(configured file: [PropertiesFile.Entry], environment: [String: String]) {
        entries = file
        container = Container(environment: environment)
        bitnami = nil
        formatsByDefault = true
        isConfigured = true
    }

    /// - Parameter file: the entries of the file that `--config` names.
    /// - Throws: `Failure` for a variable that is invalid or unsupported.
    package init(
        file: [PropertiesFile.Entry], environment: [String: String], root: String = ""
    ) throws(Failure) {
        let container = Container(environment: environment, root: root)
        self.container = container
        let variables = KafkaVariables(
            environment,
            hasBitnamiFiles: container.firstExisting(BitnamiImage.securityFiles) != nil)
        var given = try variables.entries().map(Self.withoutTrailingComma)
        var base = file
        let isImageFile = file.valuesByKey == Self.imageDefaults
        let bitnamiFile = container.firstExisting(BitnamiImage.mountedConfigs)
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
        if !given.isEmpty { warnings += variables.warningsOfOtherImage }
        let values = given.valuesByKey
        // With `process.roles`, the variables configure the whole node, as in Kafka's images.
        let isDefinedByVariables = values["process.roles"] != nil
        let mountsQuorum = base != file && base.valuesByKey["controller.quorum.voters"] != nil
        formatsByDefault = isDefinedByVariables || mountsQuorum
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
        base = base.map(Self.withoutTrailingComma)
        let merged = BrokerConfig.properties(layers: [base, given])
        let bitnami = variables.isBitnami ? try BitnamiImage(container, given: merged) : nil
        self.bitnami = bitnami
        var derived = given.isEmpty ? [:] : try bitnami?.configs() ?? [:]
        if let bitnami, !given.isEmpty || (formatsByDefault && bitnami.usesSCRAM) {
            warnings += try bitnami.warnings()
        }
        if merged["listeners"] == nil, let advertised = values["advertised.listeners"] {
            derived["listeners"] = ApacheImage.listeners(advertised: advertised)
        }
        if isImageFile { derived["log.dirs"] = Volumes(container: container).logDirectory }
        let secrets = try ApacheImage.tlsConfigs(container)
        let layers = [
            Self.entries(secrets.fallbacks), Self.entries(derived), base, given,
            Self.entries(secrets.overrides),
        ]
        entries = Self.entries(BrokerConfig.properties(layers: layers))
    }

    /// Removes a comma from the end of a list of listeners. Published compose files have one,
    /// because Apache Kafka ignored it before KIP-1161.
    private static func withoutTrailingComma(_ entry: PropertiesFile.Entry) -> PropertiesFile.Entry
    {
        let keys = [
            "listeners", "advertised.listeners", "listener.security.protocol.map",
            "controller.listener.names",
        ]
        let value = entry.value.trimmed
        guard keys.contains(entry.key), value.hasSuffix(",") else { return entry }
        return PropertiesFile.Entry(key: entry.key, value: String(value.dropLast()))
    }

    private static func entries(_ values: [String: String]) -> [PropertiesFile.Entry] {
        values.sorted(by: <).map { PropertiesFile.Entry(key: $0.key, value: $0.value) }
    }

    /// Writes the client configs that Bitnami's image provides, unless the files exist. Returns a
    /// warning for each file that cannot be written, as on a read-only file system.
    package func writeClientFiles() throws(Failure) -> [String] {
        guard let bitnami, container.firstExisting(["/opt/bitnami/kafka/config"]) != nil,
            container.firstExisting(BitnamiImage.mountedConfigs) == nil
        else { return [] }
        let text = PropertiesFile.write(Self.entries(try bitnami.clientConfigs()))
        var warnings: [String] = []
        for path in BitnamiImage.clientFiles where container.firstExisting([path]) == nil {
            do throws(Failure) {
                try TextFile.write(container.root + path, text, isSecret: true)
            } catch {
                warnings.append(error.message)
            }
        }
        return warnings
    }

    /// Formats the empty log directories if the environment sets a cluster ID or `process.roles`,
    /// or if a mounted file lists the voters. Otherwise it does nothing, and a single node formats
    /// them itself at startup. So does any node that has already run on other directories.
    package func formatLogDirectories(of config: BrokerConfig, _ console: Console) throws {
        let requested = try container["CLUSTER_ID"] ?? bitnami?.clusterID()
        guard requested != nil || formatsByDefault, bitnami?.skipsFormatting != true
        else { return }
        let node = try NodeProperties(config.staticConfigs.texts, "The container's configuration")
        try Volumes.checkOwner(of: node.metadataDirectory)
        let stored = MetaPropertiesEnsemble.load(
            directories: node.directories, metadataDirectory: node.metadataDirectory,
            from: PosixFileSystem())
        // If a directory is already formatted, continue only to check its cluster ID against
        // `CLUSTER_ID`. The node checks the stored IDs themselves at startup.
        guard (container["CLUSTER_ID"] != nil && !isConfigured) || stored.valid.isEmpty else {
            return
        }
        // Only the node can distinguish a new directory from the mount point of a missing volume.
        if !stored.emptyDirectories.isEmpty, stored.hasBeenUsed(in: PosixFileSystem()) {
            return try stored.verify(clusterID: requested)
        }
        var random = SystemRandomNumberGenerator()
        let fallback =
            bitnami == nil ? ApacheImage.defaultClusterID : "\(KafkaUUID.random(using: &random))"
        let arguments =
            ["--ignore-formatted", "--cluster-id=\(requested ?? fallback)"]
            + (try bitnami?.formatOptions(node) ?? [])
        try StorageFormat.run(arguments: arguments, node, console)
    }
}
