import Foundation
import ToolSupport

/// The directory of files that `martlet secure` creates. Existing files are never overwritten.
final class SecureFolder {
    let path: String
    /// The name and purpose of each created file, in order.
    private(set) var made: [(name: String, purpose: String)] = []

    init(_ path: String) { self.path = path }

    private func location(of name: String) -> String { "\(path)/\(name)" }
    private func exists(_ name: String) -> Bool {
        FileManager.default.fileExists(atPath: location(of: name))
    }

    /// Creates a file that only its owner can read, unless it already exists.
    private func make(_ name: String, _ purpose: String, _ text: () throws -> String) throws {
        guard !exists(name) else { return }
        let files = FileManager.default
        try files.createDirectory(atPath: path, withIntermediateDirectories: true)
        let isMade = files.createFile(
            atPath: location(of: name), contents: Data(try text().utf8),
            attributes: [.posixPermissions: 0o600])
        guard isMade else {
            throw Failure(
                "\(location(of: name)) cannot be written.", remedy: "Choose another --directory.")
        }
        made.append((name, purpose))
    }

    /// Validates a file or user name, which may contain letters, digits, dots, underscores and
    /// hyphens.
    func checked(name: String) throws(Failure) -> String {
        let isName = name.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0))
        }
        guard isName, !name.isEmpty, !name.hasPrefix("."), name != "ca" else {
            throw .usage("--name '\(name)' has to be of letters, digits, '.', '_' and '-'.")
        }
        return name
    }

    // MARK: Generated files

    func makeAuthority() throws {
        guard exists("ca.pem") == exists("ca.key") else {
            throw Failure(
                "Of ca.pem and ca.key one is missing in \(path).",
                remedy: "Put it back, or choose another --directory.")
        }
        guard !exists("ca.pem") else { return }
        let authority = try PrivateAuthority()
        try make("ca.pem", "the authority that all trust") { authority.certificate }
        try make("ca.key", "what it signs with: keep it from others") { authority.keyText }
    }

    private func authority() throws -> PrivateAuthority {
        guard exists("ca.pem"), exists("ca.key") else {
            throw Failure(
                "There is no authority in \(path).", remedy: "Make one first: martlet secure init")
        }
        return try PrivateAuthority(
            certificate: TextFile.read(location(of: "ca.pem")),
            key: TextFile.read(location(of: "ca.key")))
    }

    func makeNode(_ name: String, hosts: [String]) throws {
        var seen: Set<String> = []
        let hosts = (hosts + ["localhost", "127.0.0.1"]).filter { seen.insert($0).inserted }
        try make("\(name).pem", "key and certificate of a node") {
            // All nodes share one principal for ACLs.
            try authority().identity("node", hosts: hosts)
        }
    }

    func makeClient(_ name: String) throws {
        try make("\(name).pem", "key and certificate of User:\(name)") {
            try authority().identity(name)
        }
        try make("\(name).properties", "configuration of its clients (--command-config)") {
            """
            security.protocol=SSL
            ssl.truststore.type=PEM
            ssl.truststore.location=\(absolute("ca.pem"))
            ssl.keystore.type=PEM
            ssl.keystore.location=\(absolute("\(name).pem"))

            """
        }
    }

    func makeServerProperties(host: String) throws {
        try make("server.properties", "configuration of the node") {
            """
            process.roles=broker,controller
            node.id=1
            controller.quorum.voters=1@localhost:9094
            controller.listener.names=CONTROLLER
            listeners=SSL://:9093,CONTROLLER://localhost:9094
            advertised.listeners=SSL://\(host):9093
            listener.security.protocol.map=SSL:SSL,CONTROLLER:SSL
            inter.broker.listener.name=SSL
            log.dirs=\(absolute("data"))

            # Whoever connects shows a certificate that ca.pem has signed.
            ssl.client.auth=required
            ssl.keystore.type=PEM
            ssl.keystore.location=\(absolute("node.pem"))
            ssl.truststore.type=PEM
            ssl.truststore.location=\(absolute("ca.pem"))

            # CN=alice is User:alice, who may do what access rules allow.
            ssl.principal.mapping.rules=RULE:^CN=([^,]*).*$/$1/
            authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
            super.users=User:admin;User:node

            """
        }
    }

    private func absolute(_ name: String) -> String {
        URL(fileURLWithPath: location(of: name)).standardizedFileURL.path
    }
}
