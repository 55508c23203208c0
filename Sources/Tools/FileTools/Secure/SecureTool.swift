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
        let directory = SecurityDirectory(options.value("--directory") ?? "secure")
        switch invocation.verb {
        case "init": try initialize(directory, hosts: options.values("--host"), console)
        case "client":
            let name = try directory.checked(name: options.required("--name"))
            try directory.checkExisting(name, hosts: nil)
            try directory.createClient(name)
            report(directory, console)
            console.print(
                "\nTry it:\n  martlet topics --list --bootstrap-server localhost:9093 "
                    + "--command-config \(directory.path)/\(name).properties")
        default:
            let name = try directory.checked(name: options.required("--name"))
            try directory.checkExisting(name, hosts: options.values("--host"))
            try directory.createNode(name, hosts: options.values("--host"))
            report(directory, console)
        }
        return 0
    }

    private static func initialize(
        _ directory: SecurityDirectory, hosts: [String], _ console: Console
    ) throws {
        try directory.createAuthority()
        try directory.createNode("node", hosts: hosts)
        try directory.createClient("admin")
        try directory.createServerProperties(host: hosts.first ?? "localhost")
        report(directory, console)
        guard !directory.created.isEmpty else { return }
        console.print(
            """

            Start the node:
              martlet storage format --cluster-id "$(martlet storage random-uuid)" \
            --config \(directory.path)/server.properties
              martlet server --config \(directory.path)/server.properties
            Create a client certificate, and allow the client to produce to a topic:
              martlet secure client --name alice --directory \(directory.path)
              martlet acls --add --allow-principal User:alice --producer --topic birds \
            --bootstrap-server localhost:9093 --command-config \(directory.path)/admin.properties
            """)
    }

    private static func report(_ directory: SecurityDirectory, _ console: Console) {
        guard !directory.created.isEmpty else {
            return console.print(
                "All files already exist in \(directory.path); nothing was changed.")
        }
        console.print("Created in \(directory.path):")
        for (name, purpose) in directory.created {
            console.print("  \(name.padding(toLength: 20, withPad: " ", startingAt: 0)) \(purpose)")
        }
    }
}
