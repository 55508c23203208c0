import Foundation
import ToolSupport

/// `martlet secure`: creates a private certificate authority, certificates, and configurations that
/// use them.
enum SecureTool: Tool {
    static let name = "secure"
    static let summary = "Set up TLS and access rules: certificates, an admin, configurations."
    static let options: [OptionSpec] = [
        .value(
            "--directory", label: "folder", help: "Where the files are, and are made.",
            default: "secure")
    ]
    private static let host = OptionSpec.value(
        "--host", label: "name|address",
        help: "How others reach the node: the first is advertised. localhost is always one.",
        isRepeatable: true)
    static let verbs = [
        Verb(
            name: "init",
            summary: "Makes an authority, and what a node and its admin need. What is there stays.",
            options: [host]),
        Verb(
            name: "client", summary: "Makes certificate and configuration of a client.",
            options: [.value("--name", label: "user", help: "Who it is: User:NAME in rules.")]),
        Verb(
            name: "node", summary: "Makes the certificate of another node.",
            options: [.value("--name", label: "name", help: "What its file is called."), host]),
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
            Let a client in, and give it a topic:
              martlet secure client --name alice --directory \(folder.path)
              martlet acls --add --allow-principal User:alice --producer --topic birds \
            --bootstrap-server localhost:9093 --command-config \(folder.path)/admin.properties
            """)
    }

    private static func report(_ folder: SecureFolder, _ console: Console) {
        guard !folder.made.isEmpty else {
            return console.print("All of it is in \(folder.path) already: nothing was changed.")
        }
        console.print("Made in \(folder.path):")
        for (name, purpose) in folder.made {
            console.print("  \(name.padding(toLength: 20, withPad: " ", startingAt: 0)) \(purpose)")
        }
    }
}
