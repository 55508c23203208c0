import ClusterController
import CommandLineSupport
import KafkaWire

/// `martlet storage`, `kafka-storage.sh`.
package enum StorageTool: Tool {
    package static let name = "storage"
    package static let kafkaNames = ["kafka-storage"]
    package static let summary = "Format and inspect log directories."
    package static let options: [OptionSpec] = []
    package static let readsArgumentFiles = true
    private static let config = OptionSpec.value(
        "--config", "-c", label: "file", help: "The node's server.properties.")
    package static let verbs = [
        Verb(
            name: "info",
            summary: "Print the cluster ID, node ID and state of the log directories.",
            options: [config]),
        Verb(
            name: "format", summary: "Format the log directories.",
            options: [
                config,
                .value(
                    "--cluster-id", "-t", label: "id",
                    help: "The cluster ID; random-uuid generates one."),
                .flag(
                    "--standalone", "-s",
                    help: "Bootstrap a dynamic quorum with this controller as its only voter."),
                .value(
                    "--initial-controllers", "-I", label: "id@host:port:directory,...",
                    help: "The initial voters of a dynamic quorum. Use the same list on all "
                        + "nodes."),
                .flag(
                    "--no-initial-controllers", "-N",
                    help: "Format without initial voters, for a node that joins an existing "
                        + "dynamic quorum."),
                .flag(
                    "--replacement",
                    help: "This controller replaces a lost voter. It takes no part in elections "
                        + "until it has caught up with a leader."
                ).abbreviated(to: "--rep"),
                .flag(
                    "--ignore-formatted", "-g", help: "Skip directories that are already formatted."
                ),
                .value(
                    "--release-version", "-r", label: "version",
                    help: "The release that determines the cluster's initial feature levels."),
                .value(
                    "--feature", "-f", label: "feature=level",
                    help: "The initial level of one feature.",
                    isRepeatable: true),
                .value(
                    "--add-scram", "-S", label: "credential",
                    help: "An initial SCRAM credential: "
                        + "SCRAM-SHA-256=[name=alice,password=secret] or "
                        + "SCRAM-SHA-512=[name=alice,iterations=8192,salt=\"N3E=\","
                        + "saltedpassword=\"YCE=\"].",
                    isRepeatable: true),
            ]),
        Verb(name: "random-uuid", summary: "Print a random ID."), FeatureLookup.mapping,
        FeatureLookup.dependencies,
    ]

    package static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        switch invocation.verb {
        case "random-uuid":
            var generator = SystemRandomNumberGenerator()
            console.print(KafkaUUID.random(using: &generator).description)
        case "version-mapping": try FeatureLookup.printMapping(options, console)
        case "feature-dependencies": try FeatureLookup.printDependencies(options, console)
        case "info":
            return try StorageInfo.run(
                try NodeProperties(file: try options.required("--config")), console)
        default: try StorageFormat.run(options, console)
        }
        return 0
    }
}
