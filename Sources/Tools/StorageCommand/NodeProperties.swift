import CommandLineSupport
import Foundation
import KafkaConfig
import KafkaText

/// The settings in a node's `server.properties` that `storage` needs.
package struct NodeProperties {
    /// The value of `node.id`.
    package var nodeID: Int32
    /// The entries of `process.roles`: `broker`, `controller` or both.
    var roles: [String]
    /// All log directories, including the metadata directory, sorted.
    package var directories: [String]
    /// The directory of the metadata log.
    package var metadataDirectory: String
    /// The value of `controller.quorum.voters`; empty unless the quorum is static.
    package var staticVoters: String
    /// The first of `controller.listener.names`.
    var controllerListener: String
    /// This controller's address; `nil` if the file does not specify one.
    var controllerAddress: (host: String, port: UInt16)?
    /// Whether `unstable.feature.versions.enable` is true.
    var allowsUnstable: Bool

    /// Whether `process.roles` includes `controller`.
    package var isController: Bool { roles.contains("controller") }

    /// Reads the file with environment overrides, as the node does. Throws `Failure` naming a
    /// missing or invalid key.
    package init(
        file: String, environment: [String: String] = ProcessInfo.processInfo.environment
    ) throws {
        try self.init(try ProvidedFiles.serverProperties(file, environment), file)
    }

    /// Extracts the settings from a node's properties. `name` identifies their source in error
    /// messages.
    package init(_ properties: [String: String], _ name: String) throws(Failure) {
        func list(_ key: String) -> [String] {
            (properties[key] ?? "").split(separator: ",").map { String($0).trimmed }
                .filter { !$0.isEmpty }
        }
        let idText = properties["node.id"] ?? properties["broker.id"]
        guard let nodeID = idText.flatMap({ Int32($0.trimmed) }), nodeID >= 0 else {
            throw Failure(
                "\(name) has no valid node.id.", remedy: "Set node.id to a non-negative integer.")
        }
        self.nodeID = nodeID
        roles = list("process.roles")
        var found = list("log.dirs")
        if found.isEmpty { found = list("log.dir") }
        if found.isEmpty { found = ["/tmp/kafka-logs"] }
        metadataDirectory = properties["metadata.log.dir"]?.trimmed ?? found[0]
        directories = Set(found + [metadataDirectory]).sorted()
        staticVoters = properties["controller.quorum.voters"]?.trimmed ?? ""
        controllerListener = list("controller.listener.names").first ?? ""
        allowsUnstable =
            ConfigSet(properties).flagIfSet(.unstableFeatureVersionsEnable) == true
        let name = controllerListener.uppercased()
        controllerAddress = (list("advertised.listeners") + list("listeners"))
            .compactMap { HostPort.parseListener($0) }.first { $0.name?.uppercased() == name }
            .map { ($1.host.isEmpty ? "localhost" : $1.host, UInt16($1.port)) }
    }
}
