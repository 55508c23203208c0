import KafkaSecurity
import MartletClient
import ToolSupport

/// The ACLs specified by the options of `acls`, in Kafka's syntax.
struct RuleOptions {
    /// One filter for each specified resource.
    let resources: [AccessRule]
    /// The ACLs to add or remove, by resource. An empty list means all ACLs of that resource.
    private(set) var rules: [(resource: AccessRule, rules: [AccessRule])] = []
    /// The principals whose ACLs are listed; empty for all principals.
    let principals: [String]

    private static let resourceOptions: [(name: String, resource: AccessRule.Resource)] = [
        ("--topic", .topic), ("--group", .group), ("--transactional-id", .transactionalID),
        ("--delegation-token", .delegationToken), ("--user-principal", .user),
    ]
    private static let cluster = AccessRule(.cluster, ACLResource.clusterName)

    static let specs: [OptionSpec] = [
        .flag("--add", help: "Add rules."),
        .flag("--remove", help: "Remove rules."),
        .flag("--list", help: "List rules: all, or those of the resources that are named."),
        .value(
            "--topic", label: "topic", help: "Rules for a topic; '*' for all.", isRepeatable: true),
        .value(
            "--group", label: "group", help: "Rules for a consumer group; '*' for all.",
            isRepeatable: true),
        .flag("--cluster", help: "Rules for the cluster."),
        .value(
            "--transactional-id", label: "id", help: "Rules for a transactional id; '*' for all.",
            isRepeatable: true),
        .value(
            "--delegation-token", label: "id", help: "Rules for a delegation token; '*' for all.",
            isRepeatable: true),
        .value(
            "--user-principal", label: "principal",
            help: "Rules for a user: who may make or see tokens for User:alice.",
            isRepeatable: true),
        .value(
            "--resource-pattern-type", label: "literal|prefixed|any|match",
            help: "How the names of resources are meant: whole, or how they begin. To list or "
                + "remove also 'any', for rules with that very name, and 'match', for all that "
                + "apply to it.", default: "literal"),
        .value(
            "--operation", label: "operation",
            help: "What is allowed or denied: "
                + ACLOperation.allCases.map(\.pascalName).joined(separator: ", ") + ".",
            default: "All", isRepeatable: true),
        .value(
            "--allow-principal", label: "principal",
            help: "Who may, as User:alice; 'User:*' is everybody.", isRepeatable: true),
        .value(
            "--deny-principal", label: "principal",
            help: "Who may not, whatever else is allowed.", isRepeatable: true),
        .value(
            "--allow-host", label: "host",
            help: "From where those may who are named by --allow-principal: an address, a range "
                + "as 10.1.0.0/16, or '*', the default.", isRepeatable: true),
        .value(
            "--deny-host", label: "host",
            help: "From where those may not who are named by --deny-principal.",
            isRepeatable: true),
        .value(
            "--principal", label: "principal", help: "With --list: whose rules.",
            isRepeatable: true),
        .flag(
            "--producer",
            help: "All that a producer needs: Write, Describe and Create on the topic, Write and "
                + "Describe on the transactional id."),
        .flag(
            "--consumer",
            help: "All that a consumer needs: Read and Describe on the topic, Read on the group."),
        .flag(
            "--idempotent",
            help: "With --producer: IdempotentWrite on the cluster, which clusters before 2.8 ask "
                + "for."),
        .flag("--force", help: "Remove without asking."),
    ]

    /// - Throws: `Failure` for incompatible options and unknown names.
    init(_ options: ParsedOptions, action: String) throws(Failure) {
        try Self.check(options, action)
        let pattern = try Self.pattern(options, isAdding: action == "--add")
        var resources: [AccessRule] = []
        for (option, resource) in Self.resourceOptions {
            resources += options.values(option).map {
                AccessRule(resource, $0.javaTrimmed, pattern: pattern)
            }
        }
        if pattern == .literal, options.has("--cluster") || options.has("--idempotent") {
            resources.append(Self.cluster)
        }
        self.resources = resources
        principals = try Self.principals(options, "--principal")
        guard action != "--list" else { return }
        guard !resources.isEmpty else {
            throw .usage(
                "Name at least one resource: --topic, --group, --cluster, --transactional-id, "
                    + "--delegation-token or --user-principal.")
        }
        try readRules(options)
        if action == "--add", rules.contains(where: \.rules.isEmpty) {
            throw .usage("Say who: --allow-principal or --deny-principal.")
        }
    }

    private static func check(_ options: ParsedOptions, _ action: String) throws(Failure) {
        if action == "--list" {
            try options.forbid(
                action,
                with: [
                    "--producer", "--consumer", "--allow-host", "--allow-principal", "--deny-host",
                    "--deny-principal",
                ])
        } else {
            try options.forbid(action, with: ["--principal"])
        }
        for role in ["--producer", "--consumer"] where options.has(role) {
            try options.forbid(role, with: ["--operation", "--deny-principal", "--deny-host"])
            if !options.has("--topic") { throw .usage("\(role) needs a --topic.") }
        }
        if options.has("--idempotent"), !options.has("--producer") {
            throw .usage("--idempotent goes with --producer.")
        }
        if options.has("--consumer") {
            if !options.has("--group") { throw .usage("--consumer needs a --group.") }
            if !options.has("--producer") {
                try options.forbid("--consumer", with: ["--cluster", "--transactional-id"])
            }
        }
    }

    private static func pattern(
        _ options: ParsedOptions, isAdding: Bool
    ) throws(Failure) -> AccessRule.Pattern? {
        let text = options.value("--resource-pattern-type") ?? ""
        switch text.lowercased() {
        case "literal": return .literal
        case "prefixed": return .prefixed
        case "match" where !isAdding: return .match
        case "any" where !isAdding: return nil
        default:
            throw .usage(
                "--resource-pattern-type '\(text)' is not one of literal, prefixed"
                    + (isAdding ? " to add rules." : ", any, match."))
        }
    }

    // MARK: Rules

    /// A principal, a host and a permission.
    private struct Entry {
        let principal: String
        let host: String
        let permission: AccessRule.Permission
    }

    private mutating func readRules(_ options: ParsedOptions) throws(Failure) {
        let entries =
            try Self.entries(options, "--allow-principal", "--allow-host", .allow)
            + Self.entries(options, "--deny-principal", "--deny-host", .deny)
        let isRole = options.has("--producer") || options.has("--consumer")
        var given: [ACLOperation] = []
        if !isRole {
            let names = options.values("--operation")
            for name in names.isEmpty ? ["All"] : names { given.append(try Self.operation(name)) }
        }
        for resource in resources {
            guard let kind = resource.resource.flatMap({ ACLResource(rawValue: $0.rawValue) })
            else { continue }
            var operations = given
            if options.has("--producer") { operations += Self.ofProducers[kind] ?? [] }
            if options.has("--consumer") { operations += Self.ofConsumers[kind] ?? [] }
            if isRole, operations.isEmpty { continue }
            for operation in operations
            where operation != .all && !kind.operations.contains(operation) {
                throw .usage(
                    "There is no \(operation.pascalName) on \(kind.name): it is one of "
                        + (kind.operations + [.all]).map(\.pascalName).joined(separator: ", ")
                        + ".")
            }
            var seen: Set<ACLOperation> = []
            operations = operations.filter { seen.insert($0).inserted }
            rules.append(
                (
                    resource,
                    entries.flatMap { entry in operations.map { rule(resource, entry, $0) } }
                ))
        }
    }

    private static let ofProducers: [ACLResource: [ACLOperation]] = [
        .topic: [.write, .describe, .create], .transactionalID: [.write, .describe],
        .cluster: [.idempotentWrite],
    ]
    private static let ofConsumers: [ACLResource: [ACLOperation]] = [
        .topic: [.read, .describe], .group: [.read],
    ]

    private func rule(
        _ resource: AccessRule, _ entry: Entry, _ operation: ACLOperation
    ) -> AccessRule {
        var rule = resource
        rule.principal = entry.principal
        rule.host = entry.host
        rule.operation = .init(rawValue: operation.rawValue)
        rule.permission = entry.permission
        return rule
    }

    private static func entries(
        _ options: ParsedOptions, _ who: String, _ from: String, _ permission: AccessRule.Permission
    ) throws(Failure) -> [Entry] {
        let hosts = options.has(from) ? options.values(from).map(\.javaTrimmed) : [ACL.wildcard]
        return try principals(options, who).flatMap { principal in
            hosts.map { Entry(principal: principal, host: $0, permission: permission) }
        }
    }

    private static func principals(
        _ options: ParsedOptions, _ name: String
    ) throws(Failure) -> [String] {
        var found: [String] = []
        for text in options.values(name).map(\.javaTrimmed) {
            guard let principal = Principal(text), !principal.name.isEmpty else {
                throw .usage("\(name) '\(text)' has no type: write User:\(text).")
            }
            found.append(text)
        }
        return found
    }

    private static func operation(_ text: String) throws(Failure) -> ACLOperation {
        let name = text.javaTrimmed.lowercased().filter { $0 != "_" }
        guard let found = ACLOperation.allCases.first(where: { $0.pascalName.lowercased() == name })
        else {
            let known = ACLOperation.allCases.map(\.pascalName).joined(separator: ", ")
            throw .usage("--operation '\(text)' is not one of \(known).")
        }
        return found
    }
}

extension ACLOperation {
    /// The name as written in options, such as `DescribeConfigs`.
    fileprivate var pascalName: String {
        name.split(separator: "_").map { $0.prefix(1) + $0.dropFirst().lowercased() }.joined()
    }
}
