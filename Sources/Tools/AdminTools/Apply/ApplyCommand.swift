import ClusterFile
import Foundation
import KafkaConfig
import KafkaText
import ToolSupport

extension ToolGroup {
    /// The tool that makes a cluster match a file.
    package static let provisioning = ToolGroup("Provision a cluster", [ApplyCommand.self])
}

/// `martlet apply`: creates and updates topics, configs, users, ACLs and quotas from a YAML file.
enum ApplyCommand: Tool {
    static let name = "apply"
    static let summary = "Create and update topics, configs, users, ACLs and quotas from a file."
    static let options: [OptionSpec] =
        ClientOptions.specs + [
            .value("--file", "-f", label: "file", help: "The YAML file; - for standard input."),
            .flag("--export", help: "Print the cluster's current state as such a file."),
            .flag("--dry-run", help: "Print and validate the changes without applying them."),
            .value(
                "--prune", label: "kind[,kind]",
                help: "Delete the items that the file omits, of these kinds: topics, configs, "
                    + "users, acls, quotas."),
            .value(
                "--allow-data-loss", label: "topic[,topic]",
                help: "The topics that --prune may delete, or whose retention it may reset, "
                    + "although they hold records."),
            .flag(
                "--update-secrets",
                help: "Also set the passwords and sensitive configs that cannot be compared."),
            .value(
                "--wait", label: "seconds",
                help: "How long to wait for the cluster, and for the brokers that the file needs.",
                default: "0"),
        ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let action = try options.exactlyOne(of: ["--file", "--export"], "The command")
        try options.forbid(
            "--export", with: ["--dry-run", "--prune", "--allow-data-loss", "--update-secrets"])
        let wait = try options.integer("--wait", 0...86_400) ?? 0
        let cluster = try ClusterConnection(options)
        defer { cluster.session.close() }
        if action == "--export" {
            console.write(try cluster.export(waiting: wait, console))
            return 0
        }
        let path = try options.required("--file")
        let text = try TextFile.read(path == "-" ? "/dev/stdin" : path)
        do {
            let wanted = try ClusterSpec(yaml: text, resolve: resolve)
            var settings = ClusterPlan.Options()
            settings.pruning = try pruning(options.value("--prune"), wanted, path)
            settings.updatesSecrets = options.has("--update-secrets")
            settings.user = cluster.user
            let expendable = options.value("--allow-data-loss")?.listParts().map(\.javaTrimmed)
            var run = ApplyRun(
                path: path, wanted: wanted, options: settings, expendable: Set(expendable ?? []),
                cluster: cluster, console: console)
            return try run.run(waiting: wait, isDry: options.has("--dry-run")) ? 0 : 1
        } catch let error as ClusterFileError {
            throw Failure("\(path), line \(error.line): \(error.message)")
        }
    }

    /// Parses `--prune`. A kind needs its section, so that a partial file deletes nothing.
    private static func pruning(
        _ text: String?, _ wanted: ClusterSpec, _ path: String
    ) throws(Failure) -> Set<ClusterPlan.Pruning> {
        var kinds: Set<ClusterPlan.Pruning> = []
        for name in text?.split(separator: ",").map({ String($0).javaTrimmed }) ?? [] {
            guard let kind = ClusterPlan.Pruning(rawValue: name) else {
                throw .usage(
                    "--prune takes topics, configs, users, acls and quotas, not '\(name)'.")
            }
            if let section = ClusterSpec.Section(rawValue: name), wanted.sections[section] == nil {
                throw Failure(
                    "--prune \(name) needs the section '\(name)', which \(path) does not have.",
                    remedy: "To delete all of them, write '\(name): []'.")
            }
            kinds.insert(kind)
        }
        return kinds
    }

    /// Resolves one reference with Kafka's config providers.
    private static func resolve(_ reference: String) throws(ConfigError) -> String {
        let classes = ["env": "EnvVar", "file": "File", "directory": "Directory"]
        var configs = ["config.providers": "env,file,directory", "value": reference]
        for (name, prefix) in classes {
            configs["config.providers.\(name).class"] =
                "org.apache.kafka.common.config.provider.\(prefix)ConfigProvider"
        }
        let resolved = try BrokerConfig.resolve(
            configs, files: ProvidedFiles(), environment: ProcessInfo.processInfo.environment)
        if let value = resolved["value"], value != reference { return value }
        guard classes.keys.contains(where: { reference.hasPrefix("${\($0):") }) else {
            throw .conflict(
                "A reference must be ${env:NAME}, ${file:PATH:KEY} or ${directory:PATH:FILE}. "
                    + "Write $${ for a literal ${.")
        }
        throw .conflict(
            "\(reference) has no value. Define it; the forms are ${env:NAME}, ${file:PATH:KEY} and "
                + "${directory:PATH:FILE}.")
    }
}
