import ClientCore
import KafkaText
import Logging
import MartletGateway
import RESTCore
import Supervision
import ToolSupport

/// `martlet gateway`: an HTTP gateway to any Kafka cluster.
enum GatewayTool: Tool {
    static let name = "gateway"
    static let summary = "Serve a Kafka cluster over HTTP: the REST API of v2 and v3, and events."
    static let options: [OptionSpec] = [
        .bootstrapServer,
        .value(
            "--listener", label: "http://host:port",
            help: "Where it listens; without a host on all interfaces.",
            default: "http://localhost:8082"),
        .value(
            "--listener-config", label: "file",
            help:
                "Properties file with the certificate of an https listener: ssl.keystore.location "
                + "and the others that a node has."),
        .value(
            "--command-config", label: "file",
            help: "Properties file with settings of the clients that it has (security.protocol, "
                + "sasl.mechanism, ...). Users' credentials become their login."),
        .value(
            "--allowed-origins", label: "origin[,origin]",
            help: "Web pages of other sites that may use it: https://console.example.com, or * for "
                + "all."),
        .value(
            "--connect", label: "http://host:port",
            help: "A Connect worker, whose connectors the console shows."),
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let servers = try options.required("--bootstrap-server")
        var properties = try options.value("--command-config").map {
            try ClientOptions.properties($0)
        }
        properties = properties ?? [:]
        properties?["bootstrap.servers"] = servers
        let listener = try options.required("--listener")
        let address: HTTPListenerAddress
        do throws(RESTError) { address = try HTTPListenerAddress(gatewayListener: listener) } catch
        {
            throw Failure("--listener \(listener): \(error.message).")
        }
        var settings = GatewaySettings(address, properties: properties ?? [:])
        settings.allowedOrigins = (options.value("--allowed-origins") ?? "").listParts()
            .map(\.javaTrimmed).filter { !$0.isEmpty }
        settings.version = Version.text
        settings.connect = options.value("--connect")
        if address.isEncrypted {
            let own = try options.value("--listener-config").map {
                try ClientOptions.properties($0)
            }
            settings.tls = try ListenerTLS { own?[$0] }
        }
        LoggingSystem.bootstrap { StreamLogHandler.standardError(label: $0) }
        let log = Logger(label: "martlet.gateway")
        yieldToBroker(log)
        let signals = StopSignals()
        let gateway = try Gateway(settings, log: log)
        signals.nodeServes()
        _ = signals.wait {
            console.print("Martlet's gateway to \(servers) is ready: \(gateway.url)")
            console.flush()
        }
        blocking { await gateway.stop() }
        return 0
    }
}
