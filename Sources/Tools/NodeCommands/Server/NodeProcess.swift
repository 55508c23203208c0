import CommandLineSupport
import ContainerImages
import Foundation
import KafkaConfig
import KafkaText

/// A running `martlet server`, as `/proc` describes it.
struct NodeProcess {
    let pid: Int32
    /// The arguments that follow `martlet server` or `kafka-server-start`.
    private let arguments: [String]

    /// Returns the nodes that are visible to this process, by ascending process ID.
    static func all() throws -> [NodeProcess] {
        let names = try FileManager.default.contentsOfDirectory(atPath: "/proc")
        return names.compactMap { Int32($0) }.sorted().compactMap { NodeProcess(pid: $0) }
    }

    /// Returns nil if the process is not a node, or has exited.
    private init?(pid: Int32) {
        guard let words = try? Self.strings(in: "/proc/\(pid)/cmdline"),
            let program = words.first?.split(separator: "/").last
        else { return nil }
        let isSubcommand = program == "martlet" || program == "martlet-core"
        let command = isSubcommand ? words.dropFirst().first ?? "" : String(program)
        let names = [ServerCommand.kafkaName] + (isSubcommand ? [ServerCommand.name] : [])
        guard names.contains(where: { command == $0 || command == $0 + ".sh" }) else { return nil }
        self.pid = pid
        arguments = Array(words.dropFirst(isSubcommand ? 2 : 1))
    }

    /// Returns the `node.id` and `process.roles` that the node's config file, environment and
    /// options specify.
    ///
    /// - Throws: if they cannot be read, for example because the process belongs to another user.
    func identity() throws -> (id: Int32?, roles: Set<String>) {
        let options = try ParsedOptions(
            arguments, specs: ServerCommand.options, allowsOperands: true)
        let environment = ClientOptions.pairs(try Self.strings(in: "/proc/\(pid)/environ"))
        let root = "/proc/\(pid)/root"
        var file = [
            PropertiesFile.Entry(key: "node.id", value: "1"),
            PropertiesFile.Entry(key: "process.roles", value: "broker,controller"),
        ]
        if let path = options.value("--config") ?? options.operands.first {
            let directory = path.hasPrefix("/") ? root : "/proc/\(pid)/cwd/"
            file = try TextFile.properties(directory + path)
        }
        if options.has("--container"), !options.has("--configured") {
            file = try ContainerSetup(file: file, environment: environment, root: root).entries
        }
        let layers = [
            BrokerConfig.properties(file: file, environment: environment),
            ClientOptions.pairs(options.values("--override")),
        ]
        let configs = BrokerConfig.properties(
            layers: layers.map { $0.map { PropertiesFile.Entry(key: $0.trimmed, value: $1) } })
        let id = configs["node.id"] ?? configs["broker.id"] ?? ""
        return (Int32(id.trimmed), Set((configs["process.roles"] ?? "").commaSeparated))
    }

    /// Reads a file of null-terminated strings.
    private static func strings(in path: String) throws(Failure) -> [String] {
        try TextFile.bytes(path).split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
    }
}
