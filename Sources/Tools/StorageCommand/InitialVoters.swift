import ClusterController
import CommandLineSupport
import KafkaProtocol
import KafkaText
import KafkaWire
import LogStorage

/// The voters of a quorum that is being formatted (KIP-853).
package struct InitialVoters {
    /// One controller: `id@host:port:directoryId`.
    package struct Voter: Equatable {
        var nodeID: Int32
        var host: String
        var port: UInt16
        package var directoryID: KafkaUUID
    }

    /// The initial voters of a dynamic quorum; empty for a static quorum, and for a node that joins
    /// an existing quorum.
    package private(set) var voters: [Voter] = []
    /// Whether the quorum is static, with its voters listed in `controller.quorum.voters`.
    package let isStatic: Bool
    /// Whether the node replaces a lost voter (`--replacement`).
    let isReplacement: Bool
    private let nodeID: Int32

    /// Parses `--standalone`, `--initial-controllers` and `--no-initial-controllers`.
    package init(_ options: ParsedOptions, _ node: NodeProperties) throws(Failure) {
        let choices = ["--standalone", "--initial-controllers", "--no-initial-controllers"]
        for choice in choices {
            try options.forbid(choice, with: choices.filter { $0 != choice })
        }
        try options.forbid("--replacement", with: ["--standalone"])
        isReplacement = options.has("--replacement")
        nodeID = node.nodeID
        isStatic = !node.staticVoters.isEmpty
        if isStatic, options.has("--standalone") || options.has("--initial-controllers") {
            throw Failure(
                "You cannot specify controller.quorum.voters and format the node with "
                    + "--initial-controllers or --standalone.",
                remedy: "For a dynamic quorum, remove controller.quorum.voters and set "
                    + "controller.quorum.bootstrap.servers instead.")
        }
        if options.has("--standalone") {
            voters = [try Self.standalone(node)]
        } else if let text = options.value("--initial-controllers") {
            for part in text.split(separator: ",") { voters.append(try Self.voter(String(part))) }
        }
        if !options.has("--no-initial-controllers"), node.isController, !isStatic, voters.isEmpty {
            throw Failure(
                "Because controller.quorum.voters is not set on this controller, you must specify "
                    + "one of the following: --standalone, --initial-controllers, or "
                    + "--no-initial-controllers.")
        }
    }

    private static func standalone(_ node: NodeProperties) throws(Failure) -> Voter {
        guard node.isController else {
            throw Failure("You can only use --standalone on a controller.")
        }
        guard let address = node.controllerAddress else {
            throw Failure(
                "No controller listeners found.",
                remedy: "Set controller.listener.names and a listener of that name in listeners.")
        }
        var generator = SystemRandomNumberGenerator()
        return Voter(
            nodeID: node.nodeID, host: address.host, port: address.port,
            directoryID: .random(using: &generator))
    }

    /// Reads `id@host:port:directoryId`; the host may be an IPv6 address in brackets.
    static func voter(_ text: String) throws(Failure) -> Voter {
        let wrong = Failure(
            "Invalid controller '\(text)' in --initial-controllers.",
            remedy: "Use the format id@host:port:directoryId.")
        guard let at = text.firstIndex(of: "@"), let id = Int32(text[..<at]), id >= 0 else {
            throw wrong
        }
        guard let colon = text.lastIndex(of: ":"), colon > at,
            let address = HostPort(anyHost: text[at..<colon].dropFirst()),
            !address.host.isEmpty, let directory = KafkaUUID(String(text[colon...].dropFirst()))
        else { throw wrong }
        guard !DirectoryID.isReserved(directory) else {
            throw Failure(
                "The directory ID \(directory) in --initial-controllers is reserved.",
                remedy: "Generate one with `martlet storage random-uuid`.")
        }
        return Voter(
            nodeID: id, host: address.host, port: UInt16(address.port), directoryID: directory)
    }

    /// The id that this node's metadata directory must have, when it is a voter.
    package var ownDirectoryID: KafkaUUID? { voters.first { $0.nodeID == nodeID }?.directoryID }

    /// How the output of `storage format` describes the metadata directory, in Kafka's wording.
    var directoryKind: String {
        if voters.isEmpty { return "metadata directory" }
        return ownDirectoryID == nil
            ? "dynamic metadata directory" : "dynamic metadata voter directory"
    }

    /// Sets `kraft.version` according to whether the quorum is dynamic or static. Throws if
    /// `--feature` conflicts with it.
    func setKRaftVersion(in features: inout [String: Int16]) throws(Failure) {
        let name = Feature.kraft.rawValue
        let wanted: Int16 = isStatic ? 0 : 1
        guard let given = features[name], given != wanted else {
            features[name] = wanted
            return
        }
        throw Failure(
            "Cannot set kraft.version to \(given) for a \(isStatic ? "static" : "dynamic") quorum.",
            remedy: "Omit --feature kraft.version.")
    }
}
