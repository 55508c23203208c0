import Foundation
import ToolSupport

/// The directory of files that `martlet secure` creates. Existing files are never overwritten.
final class SecurityDirectory {
    let path: String
    /// The name and purpose of each created file, in order.
    private(set) var created: [(name: String, purpose: String)] = []

    /// All nodes share one principal for ACLs.
    private static let nodeUser = "node"
    private static let otherName = "Choose another --name, or move that file away."

    init(_ path: String) { self.path = path }

    private func location(of name: String) -> String { "\(path)/\(name)" }
    private func exists(_ name: String) -> Bool {
        FileManager.default.fileExists(atPath: location(of: name))
    }

    /// Creates a file that only its owner can read, unless it already exists.
    private func create(_ name: String, _ purpose: String, _ text: () throws -> String) throws {
        guard !exists(name) else { return }
        let files = FileManager.default
        do { try files.createDirectory(atPath: path, withIntermediateDirectories: true) } catch {
            throw Failure(
                "Cannot create the directory \(path).",
                remedy: "Check the path and its permissions, or choose another --directory.")
        }
        let isCreated = files.createFile(
            atPath: location(of: name), contents: Data(try text().utf8),
            attributes: [.posixPermissions: 0o600])
        guard isCreated else {
            throw Failure(
                "Cannot write \(location(of: name)).",
                remedy: "Check its permissions, or choose another --directory.")
        }
        created.append((name, purpose))
    }

    /// Validates a file or user name, which may contain letters, digits, dots, underscores and
    /// hyphens.
    func checked(name: String) throws(Failure) -> String {
        let isName = name.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0))
        }
        guard isName, !name.isEmpty, !name.hasPrefix("."), name != "ca" else {
            throw .usage("Invalid --name '\(name)': use only letters, digits, '.', '_' and '-'.")
        }
        return name
    }

    // MARK: Generated files

    func createAuthority() throws {
        guard exists("ca.pem") == exists("ca.key") else {
            throw Failure(
                "\(path) contains only one of ca.pem and ca.key.",
                remedy: "Restore the missing file, or choose another --directory.")
        }
        guard !exists("ca.pem") else { return }
        let authority = try CertificateAuthority()
        try create("ca.pem", "certificate of the certificate authority (CA)") {
            authority.certificate
        }
        try create("ca.key", "private key of the CA; keep it secret") { authority.keyText }
    }

    private func authority() throws -> CertificateAuthority {
        guard exists("ca.pem"), exists("ca.key") else {
            throw Failure(
                "\(path) contains no certificate authority.",
                remedy: "Create one first: martlet secure init")
        }
        return try CertificateAuthority(
            certificate: TextFile.read(location(of: "ca.pem")),
            key: TextFile.read(location(of: "ca.key")))
    }

    /// Throws if `NAME.pem` exists with another identity. `hosts` is `nil` for a client.
    func checkExisting(_ name: String, hosts: [String]?) throws {
        let file = location(of: "\(name).pem")
        guard exists("\(name).pem") else { return }
        let text = try TextFile.read(file)
        let isSame: Bool
        do {
            isSame = try CertificateAuthority.isIdentity(
                text, of: hosts == nil ? name : Self.nodeUser,
                hosts: hosts.map(Self.withLoopback) ?? [])
        } catch {
            throw Failure("\(file) is not valid PEM: \(error)", remedy: Self.otherName)
        }
        guard !isSame else { return }
        let wanted = hosts.map { "a node at \(Self.withLoopback($0).joined(separator: ", "))" }
        throw Failure(
            "\(file) exists, and is not the certificate of \(wanted ?? "the client \(name)").",
            remedy: Self.otherName)
    }

    private static func withLoopback(_ hosts: [String]) -> [String] {
        var seen: Set<String> = []
        return (hosts + ["localhost", "127.0.0.1"]).filter { seen.insert($0).inserted }
    }

    func createNode(_ name: String, hosts: [String]) throws {
        try create("\(name).pem", "key and certificate of a node") {
            try authority().identity(Self.nodeUser, hosts: Self.withLoopback(hosts))
        }
    }

    func createClient(_ name: String) throws {
        try create("\(name).pem", "key and certificate of User:\(name)") {
            try authority().identity(name)
        }
        try create("\(name).properties", "client configuration (--command-config)") {
            """
            security.protocol=SSL
            ssl.truststore.type=PEM
            ssl.truststore.location=\(absolute("ca.pem"))
            ssl.keystore.type=PEM
            ssl.keystore.location=\(absolute("\(name).pem"))

            """
        }
    }

    func createServerProperties(host: String) throws {
        try create("server.properties", "configuration of the node") {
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

            # Clients must present a certificate signed by ca.pem.
            ssl.client.auth=required
            ssl.keystore.type=PEM
            ssl.keystore.location=\(absolute("node.pem"))
            ssl.truststore.type=PEM
            ssl.truststore.location=\(absolute("ca.pem"))

            # Maps the certificate subject CN=alice to the principal User:alice, for use in ACLs.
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
