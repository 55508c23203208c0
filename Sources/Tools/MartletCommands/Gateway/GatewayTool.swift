import ClientCore
import Foundation
import KafkaConfig
import KafkaText
import Logging
import MartletGateway
import NodeCommands
import ServerTLS
import Supervision
import TableCatalog
import ToolSupport

/// `martlet gateway`: an HTTP gateway to any Kafka cluster.
enum GatewayTool: Tool {
    static let name = "gateway"
    static let summary =
        "Run the HTTP gateway (REST API, schema registry and console) for a Kafka cluster."
    static let options: [OptionSpec] = [
        .bootstrapServer,
        .value(
            "--listener", label: "http://host:port",
            help: "The address to listen on. An empty host binds all interfaces.",
            default: "http://localhost:8082"),
        .value(
            "--listener-config", label: "file",
            help:
                "A properties file with the ssl.* configs of an https listener, such as "
                + "ssl.keystore.location."),
        .value(
            "--command-config", label: "file",
            help: "A properties file with configs for the gateway's Kafka clients, such as "
                + "security.protocol and sasl.mechanism. They authenticate with each HTTP "
                + "user's credentials."),
        .value(
            "--allowed-origins", label: "origin[,origin]",
            help: "The origins from which browsers may call the gateway (CORS), such as "
                + "https://console.example.com, or * for all."),
        .flag(
            "--read-only",
            help: "Reject all changes through the REST API, the schema registry and the console."),
        .value(
            "--path-prefix", label: "path",
            help: "The path under which a reverse proxy exposes the gateway, such as /kafka."),
        .value(
            "--connect", label: "http://host:port",
            help: "The URL of a Connect worker whose connectors the console shows. For https, the "
                + "ssl.* configs of --command-config apply."),
        .value(
            "--table-config", label: "file",
            help: "A properties file with the brokers' martlet.table.* configs, to serve their "
                + "table catalog under /iceberg."),
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let servers = try options.required("--bootstrap-server")
        let file = options.value("--command-config")
        var properties: [String: String] = try file.map { try ClientOptions.properties($0) } ?? [:]
        properties["bootstrap.servers"] = servers
        let listener = try options.required("--listener")
        guard let address = HTTPListenerAddress(gatewayListener: listener) else {
            throw Failure("--listener \(listener): \(HTTPListenerAddress.gatewayFormat).")
        }
        var settings = GatewaySettings(address, properties: properties)
        settings.allowedOrigins = (options.value("--allowed-origins") ?? "").listParts()
            .map(\.javaTrimmed).filter { !$0.isEmpty }
        settings.isReadOnly = options.has("--read-only")
        settings.pathPrefix = options.value("--path-prefix") ?? ""
        settings.version = Version.text
        settings.connect = options.value("--connect")
        if let file = options.value("--table-config") {
            let own = try ClientOptions.properties(file)
            settings.tables = try CatalogSettings(
                properties: own, workingDirectory: FileManager.default.currentDirectoryPath)
            settings.tableClientProperties =
                properties.merging(own.keys(under: TableConfigs.clientPrefix)) { $1 }
        }
        if address.isEncrypted {
            let own = try options.value("--listener-config").map {
                try ClientOptions.properties($0)
            }
            settings.tls = try ListenerTLS { own?[$0] }
        }
        LoggingSystem.bootstrap { StreamLogHandler.standardError(label: $0) }
        let log = Logger(label: "martlet.gateway")
        for warning in settings.tables?.warnings ?? [] { log.warning("\(warning)") }
        yieldToBroker(log)
        let signals = StopSignals()
        let gateway = try Gateway(settings, log: log)
        signals.nodeIsServing()
        _ = signals.wait {
            console.print("Martlet's gateway to \(servers) is ready: \(gateway.url)")
            console.flush()
        }
        blocking { await gateway.stop() }
        return 0
    }
}
