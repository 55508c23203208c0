import ClusterFile
import Foundation
import KafkaConfig
import KafkaText
import ToolSupport

extension ToolGroup {
    /// The tool that makes a cluster match a file.
    package static let provisioning = ToolGroup("Provision a cluster", [ApplyCommand.self])
}

/// `martlet apply`: creates and updates topics, configs, users, ACLs and quotas from YAML files.
enum ApplyCommand: Tool {
    static let name = "apply"
    static let summary = "Create and update topics, configs, users, ACLs and quotas from a file."
    /// The exit code of `--check` if the cluster differs from the files.
    private static let driftCode: Int32 = 2

    static let options: [OptionSpec] =
        ClientOptions.specs + [
            .value(
                "--file", "-f", label: "file",
                help: "A YAML file; - for standard input. Repeat it for several files.",
                isRepeatable: true),
            .flag("--export", help: "Print the cluster's current state as such a file."),
            .flag("--dry-run", help: "Print and validate the changes without applying them."),
            .flag(
                "--check",
                help: "Like --dry-run, but exit with \(driftCode) if the cluster differs from the "
                    + "files."),
            .value(
                "--prune", label: "kind[,kind]",
                help: "Delete the items that the files omit, of these kinds: topics, configs, "
                    + "users, acls, quotas."),
            .value(
                "--prune-prefix", label: "prefix",
                help: "Prune only the items whose names start with this prefix. Repeatable.",
                isRepeatable: true),
            .value(
                "--allow-data-loss", label: "topic[,topic]",
                help: "The topics that may lose records, by their deletion or by a change of "
                    + "configs."),
            .flag(
                "--assume-access",
                help: "Change ACLs and prune users even if the cluster does not reveal whether "
                    + "this user and the nodes keep their access."),
            .flag(
                "--update-secrets",
                help: "Also set the passwords and sensitive configs that cannot be compared."),
            .value(
                "--wait", label: "seconds",
                help: "How long to wait for the cluster, and for the brokers that the files need.",
                default: "0"),
        ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let action = try options.exactlyOne(of: ["--file", "--export"], "The command")
        try options.forbid(
            "--export",
            with: [
                "--dry-run", "--check", "--prune", "--prune-prefix", "--allow-data-loss",
                "--assume-access", "--update-secrets",
            ])
        try options.forbid("--check", with: ["--update-secrets"])
        let wait = try options.integer("--wait", 0...86_400) ?? 0
        let cluster = try ClusterConnection(options)
        defer { cluster.session.close() }
        if action == "--export" {
            console.write(try cluster.export(waiting: wait, console))
            return 0
        }
        let paths = options.values("--file")
        let files = try paths.map { ($0, try TextFile.read($0 == "-" ? "/dev/stdin" : $0)) }
        do {
            let wanted = try ClusterSpec(files: files, resolve: resolve)
            var settings = ClusterPlan.Options()
            settings.pruning = try pruning(options.value("--prune"), wanted, paths)
            settings.prefixes = try prefixes(options)
            settings.updatesSecrets = options.has("--update-secrets")
            settings.user = cluster.user
            let expendable = options.value("--allow-data-loss")?.listParts().map(\.javaTrimmed)
            let checks = options.has("--check")
            var run = ApplyRun(
                wanted: wanted, options: settings, expendable: Set(expendable ?? []),
                assumesAccess: options.has("--assume-access"),
                isDry: checks || options.has("--dry-run"), cluster: cluster, console: console)
            return switch try run.run(waiting: wait) {
            case .matches: 0
            case .differs: checks ? driftCode : 0
            case .refused: checks ? driftCode : failureCode
            case .failed: failureCode
            }
        } catch let error as ClusterFileError {
            throw Failure("\(error.place): \(error.message)")
        }
    }

    private static func prefixes(_ options: ParsedOptions) throws(Failure) -> [String] {
        let prefixes = options.values("--prune-prefix")
        guard prefixes.isEmpty || options.has("--prune") else {
            throw .usage("--prune-prefix needs --prune.")
        }
        // An empty prefix, as from a variable that is not set, would prune everything.
        if let bad = prefixes.first(where: { $0.isEmpty || $0.contains("*") || $0.contains(",") }) {
            throw .usage(
                "--prune-prefix takes the start of a name, such as 'billing.', not '\(bad)'. "
                    + "Repeat the option for several prefixes.")
        }
        return prefixes
    }

    /// Parses `--prune`. A kind needs its section, so that a partial file deletes nothing.
    private static func pruning(
        _ text: String?, _ wanted: ClusterSpec, _ paths: [String]
    ) throws(Failure) -> Set<ClusterPlan.Pruning> {
        var kinds: Set<ClusterPlan.Pruning> = []
        for name in text?.split(separator: ",").map({ String($0).javaTrimmed }) ?? [] {
            guard let kind = ClusterPlan.Pruning(rawValue: name) else {
                throw .usage(
                    "--prune takes topics, configs, users, acls and quotas, not '\(name)'.")
            }
            if let section = ClusterSpec.Section(rawValue: name), wanted.sections[section] == nil {
                throw Failure(
                    "--prune \(name) needs the section '\(name)', which is missing from "
                        + "\(paths.joined(separator: ", ")).",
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
