import CommandLineSupport
import Foundation
import KafkaConfig

/// `martlet server-stop`, `kafka-server-stop.sh`.
enum ServerStopTool: Tool {
    static let name = "server-stop"
    static let kafkaNames = ["kafka-server-stop"]
    static let summary = "Stop the nodes on this machine with SIGTERM, or the signal in $SIGNAL."
    // Allows the tool to run without arguments.
    static let allowsOperands = true
    static let options: [OptionSpec] = [
        .value("--node-id", label: "id", help: "Stop only the nodes with this node.id."),
        .value(
            "--process-role", label: "roles",
            help: "Stop only the nodes with exactly these process.roles, such as broker or "
                + "broker,controller. --node-id takes precedence."),
    ]
    private static let signals = [
        "HUP": SIGHUP, "INT": SIGINT, "QUIT": SIGQUIT, "KILL": SIGKILL, "TERM": SIGTERM,
        "STOP": SIGSTOP, "CONT": SIGCONT,
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = try ParsedOptions(invocation.arguments, specs: options)
        let number = try signal(named: ProcessInfo.processInfo.environment["SIGNAL"] ?? "")
        let id: Int32? = try options.integer("--node-id", 0...Int32.max)
        let roles = options.value("--process-role").map { Set($0.commaSeparated) }
        if id != nil, roles != nil {
            console.print(
                "When both node-id and process-role are provided, the value for node-id will "
                    + "take precedence")
        }
        var stopped = 0
        var failed = 0
        for node in try NodeProcess.all() {
            do {
                if let id {
                    guard try node.identity().id == id else { continue }
                } else if let roles {
                    guard try node.identity().roles == roles else { continue }
                }
                guard kill(node.pid, number) == 0 || errno == ESRCH else {
                    throw Failure("\(String(cString: strerror(errno))).")
                }
                stopped += 1
            } catch {
                console.error("Skipped the node with process ID \(node.pid): \(error.cause)")
                failed += 1
            }
        }
        if stopped + failed == 0 { console.print("No kafka server to stop") }
        return stopped > 0 && failed == 0 ? 0 : 1
    }

    private static func signal(named text: String) throws(Failure) -> Int32 {
        let name = text.isEmpty ? "TERM" : String(text.uppercased().trimmingPrefix("SIG"))
        guard let number = signals[name] ?? signals.values.first(where: { "\($0)" == name }) else {
            throw Failure(
                "SIGNAL=\(text) is not supported.",
                remedy: "Use one of \(signals.keys.sorted().joined(separator: ", ")).")
        }
        return number
    }
}
