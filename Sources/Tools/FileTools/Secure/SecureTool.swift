import Foundation
import ToolSupport

/// `martlet secure`: creates a private certificate authority, certificates, and configurations that
/// use them.
enum SecureTool: Tool {
    static let name = "secure"
    static let summary =
        "Generate certificates and configuration files for TLS and ACLs (Martlet only)."
    static let options: [OptionSpec] = [
        .value(
            "--directory", label: "folder",
            help: "The directory for the certificates and configuration files.",
            default: "secure")
    ]
    private static let host = OptionSpec.value(
        "--host", label: "name|address",
        help: "A host name or address for the node's certificate. The first is advertised; "
            + "localhost is always included.",
        isRepeatable: true)
    static let verbs = [
        Verb(
            name: "init",
            summary: "Create a certificate authority and the files for a node and an admin "
                + "user. Existing files are kept.",
            options: [host]),
        Verb(
            name: "client", summary: "Create a client's certificate and configuration.",
            options: [
                .value(
                    "--name", label: "user",
                    help: "The user name, which ACLs refer to as User:NAME.")
            ]),
        Verb(
            name: "node", summary: "Create the certificate of an additional node.",
            options: [
                .value("--name", label: "name", help: "The base name of the certificate file."),
                host,
            ]),
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let folder = SecureFolder(options.value("--directory") ?? "secure")
        switch invocation.verb {
        case "init": try initialize(folder, hosts: options.values("--host"), console)
        case "client":
            let name = try folder.checked(name: options.required("--name"))
            try folder.makeClient(name)
            report(folder, console)
            console.print(
                "\nTry it:\n  martlet topics --list --bootstrap-server localhost:9093 "
                    + "--command-config \(folder.path)/\(name).properties")
        default:
            let name = try folder.checked(name: options.required("--name"))
            try folder.makeNode(name, hosts: options.values("--host"))
            report(folder, console)
        }
        return 0
    }

    private static func initialize(
        _ folder: SecureFolder, hosts: [String], _ console: Console
    ) throws {
        try folder.makeAuthority()
        try folder.makeNode("node", hosts: hosts)
        try folder.makeClient("admin")
        try folder.makeServerProperties(host: hosts.first ?? "localhost")
        report(folder, console)
        guard !folder.made.isEmpty else { return }
        console.print(
            """

            Start the node:
              martlet storage format --cluster-id "$(martlet storage random-uuid)" \
            --config \(folder.path)/server.properties
              martlet server --config \(folder.path)/server.properties
            Create a client certificate, and allow the client to produce to a topic:
              martlet secure client --name alice --directory \(folder.path)
              martlet acls --add --allow-principal User:alice --producer --topic birds \
            --bootstrap-server localhost:9093 --command-config \(folder.path)/admin.properties
            """)
    }

    private static func report(_ folder: SecureFolder, _ console: Console) {
        guard !folder.made.isEmpty else {
            return console.print("All files already exist in \(folder.path); nothing was changed.")
        }
        console.print("Created in \(folder.path):")
        for (name, purpose) in folder.made {
            console.print("  \(name.padding(toLength: 20, withPad: " ", startingAt: 0)) \(purpose)")
        }
    }
}
