import KafkaText
import LogStorage
import MartletClient
import PosixFiles
import ToolSupport

/// A controller to be added as a voter, as described by its local configuration (KIP-853).
struct JoiningController {
    let nodeID: Int32
    /// The directory ID of the controller's metadata log directory.
    let directoryID: KafkaUUID
    /// The controller's endpoints, one for each name in `controller.listener.names`.
    let endpoints: [VoterEndpoint]
    /// `metadata.log.dir`, or else the first of `log.dirs`.
    let metadataDirectory: String
    /// Whether `controller.quorum.voters` includes this controller.
    let isStaticVoter: Bool

    /// Reads the controller's properties and its formatted directory. Throws `Failure` naming the
    /// missing item.
    init(file: String) throws {
        let properties = try ProvidedFiles.serverProperties(file)
        nodeID = try Self.nodeID(properties)
        endpoints = try Self.endpoints(properties)
        metadataDirectory = try Self.metadataDirectory(properties)
        directoryID = try Self.directoryID(at: metadataDirectory)
        isStaticVoter = Self.list(properties["controller.quorum.voters"])
            .map { Int32($0.prefix { $0 != "@" }) }.contains(nodeID)
    }

    private static let question = "Is this a valid controller configuration file?"

    private static func nodeID(_ properties: [String: String]) throws(Failure) -> Int32 {
        guard let text = properties["node.id"] else {
            throw Failure("node.id not found in configuration file.", remedy: question)
        }
        guard let id = Int32(text.trimmed) else {
            throw Failure("node.id '\(text)' is not a valid integer.", remedy: question)
        }
        guard id >= 0 else {
            throw Failure("node.id was negative in configuration file.", remedy: question)
        }
        guard properties["process.roles"]?.contains("controller") == true else {
            throw Failure(
                "process.roles did not contain 'controller' in configuration file.",
                remedy: question)
        }
        return id
    }

    private static func list(_ text: String?) -> [String] {
        (text ?? "").split(separator: ",").map { String($0).trimmed }.filter { !$0.isEmpty }
    }

    private static func metadataDirectory(
        _ properties: [String: String]
    ) throws(Failure) -> String {
        if let directory = properties["metadata.log.dir"] { return directory.trimmed }
        guard let first = list(properties["log.dirs"] ?? properties["log.dir"]).first else {
            throw Failure("Neither metadata.log.dir nor log.dirs were found.", remedy: question)
        }
        return first
    }

    private static func directoryID(at path: String) throws -> KafkaUUID {
        guard let found = try MetaProperties.read(from: path, in: PosixFileSystem()) else {
            throw Failure(
                "Unable to read meta.properties from \(path)",
                remedy: "Format the directory first: martlet storage format "
                    + "--no-initial-controllers.")
        }
        guard let id = found.directoryID else { throw Failure("No directory id found in \(path)") }
        return id
    }

    private static func endpoints(
        _ properties: [String: String]
    ) throws(Failure) -> [VoterEndpoint] {
        var listeners: [String: VoterEndpoint] = [:]
        for key in ["listeners", "advertised.listeners"] {
            for text in list(properties[key]) {
                guard let endpoint = endpoint(text) else {
                    throw Failure(
                        "Invalid listener '\(text)' in \(key).",
                        remedy: "Use the format NAME://host:port.")
                }
                listeners[endpoint.listener] = endpoint
            }
        }
        guard let names = properties["controller.listener.names"] else {
            throw Failure("controller.listener.names was not found.", remedy: question)
        }
        var found: [VoterEndpoint] = []
        for name in list(names).map({ $0.uppercased() }) {
            guard let endpoint = listeners[name] else {
                throw Failure(
                    "Cannot find information about controller listener name: \(name)")
            }
            if !found.contains(endpoint) { found.append(endpoint) }
        }
        return found
    }

    /// Parses `NAME://host:port`. The host defaults to `localhost`.
    private static func endpoint(_ text: String) -> VoterEndpoint? {
        guard let (name, address) = HostPort.parseListener(text), let name else { return nil }
        let host = address.host.isEmpty ? "localhost" : address.host
        return VoterEndpoint(
            listener: name.uppercased(),
            address: BrokerAddress(host: host, port: UInt16(address.port)))
    }

    /// Adds the controller as a voter. Returns once the change is committed.
    func join(_ cluster: AdminSession) throws {
        let id = BrokerID(nodeID)
        let directory = directoryID
        let listeners = Dictionary(
            endpoints.map { ($0.listener, $0.address) }, uniquingKeysWith: { $1 })
        try cluster.call {
            try await $0.addRaftVoter(id, directory: directory, endpoints: listeners)
        }
    }
}
