import MartletConnect
import ToolSupport

/// `martlet connect-distributed`, `connect-distributed.sh`.
enum ConnectDistributedTool: Tool {
    static let name = "connect-distributed"
    static let kafkaNames = ["connect-distributed"]
    static let summary = "Run a Kafka Connect worker in distributed mode."
    static let operands: String? = "worker.properties"
    static let allowsOperands = true
    static let options: [OptionSpec] = [.daemon]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        try invocation.options.rejectDaemon()
        guard let file = invocation.options.operands.first, invocation.options.operands.count == 1
        else { throw Failure.usage("Specify exactly one argument: the worker's properties file.") }
        let properties = try StandaloneWorker.properties(of: file)
        try blocking {
            try await DistributedWorker.run(
                properties: properties,
                connectors: StandaloneWorker.connectors + BuiltInConnectors.all,
                build: Version.text, whenReady: ConnectLauncher.reportReady)
        }
        return 0
    }
}

/// `martlet connect-mirror-maker`, `connect-mirror-maker.sh`.
enum ConnectMirrorMakerTool: Tool {
    static let name = "connect-mirror-maker"
    static let kafkaNames = ["connect-mirror-maker"]
    static let summary = "Replicate topics and group offsets between clusters, like MirrorMaker 2."
    static let operands: String? = "mm2.properties"
    static let allowsOperands = true
    static let options: [OptionSpec] = [
        .value(
            "--clusters", label: "cluster ...",
            help: "Run only the replication flows that target these clusters.",
            isRepeatable: true),
        .daemon,
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        try invocation.options.rejectDaemon()
        let operands = invocation.options.operands
        guard let file = operands.first else {
            throw Failure.usage(
                "Specify the MirrorMaker properties file that defines the replication flows.")
        }
        // In `--clusters east west`, the second cluster is parsed as an operand.
        let clusters = invocation.options.values("--clusters") + operands.dropFirst()
        var program = try MirrorProgram(file: file, clusters: clusters)
        program.build = Version.text
        let mirror = program
        try blocking {
            try await mirror.run { flows in
                Console().error("Martlet mirrors \(flows.joined(separator: ", "))")
            }
        }
        return 0
    }
}
