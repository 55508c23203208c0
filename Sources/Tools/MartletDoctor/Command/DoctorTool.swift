import ClusterDiagnosis
import MartletClient
import MartletHTTPClient
import ToolSupport

/// `martlet doctor`: diagnoses current and impending problems in a cluster.
enum DoctorTool: Tool {
    static let name = "doctor"
    static let summary =
        "Check a cluster for problems, and print their causes, effects and remedies (Martlet only)."
    /// Exit code 1 means that there are findings, and 3 that the health is unknown.
    static let failureCode: Int32 = 2
    static let options: [OptionSpec] =
        ClientOptions.specs + [
            MetricsOption.spec,
            .value(
                "--connect", label: "url",
                help: "The REST API of a Connect worker that does not belong to a group of this "
                    + "cluster, or whose advertised address this machine cannot reach, as "
                    + "http://host:port. May be repeated.", isRepeatable: true),
            .value(
                "--seconds", label: "number",
                help: "The time between two samples, for checks that need a trend, such as "
                    + "consumer lag and out-of-sync replicas.", default: "6"),
            .json,
        ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let seconds = try options.integer("--seconds", 1...3600) ?? 6
        let metrics = try MetricsOption.addresses(options)
        let workers = ConnectWorkers.discovered(plus: try workerURLs(options))
        let file = options.value("--command-config")
        let properties = try file.map { try ClientOptions.properties($0) } ?? [:]
        // A node that does not respond within this timeout is reported as a finding.
        let cluster = try AdminSession(options, id: name, timeout: 10_000)
        defer { cluster.close() }
        let report = try DoctorReport(
            of: cluster, connection: try connection(options), metrics: metrics,
            workers: workers,
            usesTLS: properties["security.protocol"]?.uppercased().hasSuffix("SSL") == true,
            interval: seconds * 1000
        ) {
            if console.showsProgress { console.error("Taking a second sample in \(seconds) s ...") }
        }
        console.write(options.has("--json") ? report.json.description + "\n" : report.text)
        return report.exitCode
    }

    private static func workerURLs(_ options: ParsedOptions) throws(Failure) -> [String] {
        let urls = options.values("--connect")
        if let wrong = urls.first(where: { HTTPEndpoint($0) == nil }) {
            throw Failure.usage(
                "--connect expects a URL, such as http://localhost:8083, not '\(wrong)'.")
        }
        return urls
    }

    /// Returns the connection options to include in suggested commands.
    private static func connection(_ options: ParsedOptions) throws(Failure) -> String {
        let given = ["--bootstrap-server", "--command-config"].compactMap { name in
            options.value(name).map { "\(name) \(Formatting.quoted($0))" }
        }
        _ = try options.required("--bootstrap-server")
        return given.joined(separator: " ")
    }
}
