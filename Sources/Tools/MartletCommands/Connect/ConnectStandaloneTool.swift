import MartletConnect
import ToolSupport

/// `martlet connect-standalone`, `connect-standalone.sh`.
enum ConnectStandaloneTool: Tool {
    static let name = "connect-standalone"
    static let kafkaNames = ["connect-standalone"]
    static let summary = "Run a Kafka Connect worker in standalone mode."
    static let operands: String? = "worker.properties [connector.properties ...]"
    static let allowsOperands = true
    static let options: [OptionSpec] = [.daemon]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        try invocation.options.rejectDaemon()
        let files = invocation.options.operands
        guard !files.isEmpty else {
            throw Failure.usage(
                "Specify the worker's properties file, followed by a config file for each "
                    + "connector.")
        }
        var program = try StandaloneProgram(files, connectors: BuiltInConnectors.all)
        program.build = Version.text
        try ConnectLauncher.run(program)
        return 0
    }
}

/// `martlet connect run`: one connector in one process.
enum ConnectTool: Tool {
    static let name = "connect"
    static let summary = "Run a single connector without a worker config file."
    static let operands: String? = "connector.json"
    static let allowsOperands = true
    static let verbs = [
        Verb(
            name: "run",
            summary: "Run the connector in a JSON or properties file until it is stopped or its "
                + "source is exhausted.")
    ]
    static let options: [OptionSpec] = [
        .value(
            "--bootstrap-server", label: "host:port[,host:port]",
            help: "The brokers to connect to.", default: "localhost:9092"),
        .value(
            "--offsets", label: "file",
            help: "The file that stores the source offsets.", default: "connect.offsets"),
        .value(
            "--listeners", label: "http://host:port",
            help: "The listeners of the REST API (default: no REST API)."
        ),
        .value(
            "--override", label: "key=value",
            help: "A worker config. May be repeated.", isRepeatable: true),
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        guard options.operands.count == 1 else {
            throw Failure.usage(
                "Specify exactly one connector config file; got \(options.operands.count).")
        }
        let json = "org.apache.kafka.connect.json.JsonConverter"
        var properties = [
            "bootstrap.servers": try options.required("--bootstrap-server"),
            "offset.storage.file.filename": try options.required("--offsets"),
            "key.converter": json, "value.converter": json,
        ]
        properties["listeners"] = options.value("--listeners")
        properties.merge(ClientOptions.pairs(options.values("--override"))) { $1 }
        var program = StandaloneProgram(
            properties: properties, files: options.operands, connectors: BuiltInConnectors.all)
        program.build = Version.text
        program.hasAPI = properties["listeners"] != nil
        program.endsWithSource = true
        try ConnectLauncher.run(program)
        return 0
    }
}

/// Runs a worker asynchronously while the command blocks.
enum ConnectLauncher {
    static func run(_ program: StandaloneProgram) throws {
        try blocking { try await program.run(whenReady: reportReady) }
    }

    /// Prints the REST API's address to standard error, because standard output may be used by a
    /// sink.
    @Sendable static func reportReady(_ addresses: [String]) {
        let api = addresses.isEmpty ? "" : ": REST API at \(addresses.joined(separator: ", "))"
        Console().error("Martlet Connect is ready\(api)")
    }
}
