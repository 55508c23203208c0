import KafkaSecurity
import MartletClient
import ToolSupport

/// The ACLs specified by the options of `acls`, in Kafka's syntax.
struct ACLOptions {
    /// One filter for each specified resource.
    let resources: [AccessRule]
    /// The ACLs to add or remove, by resource. With `--remove`, an empty list means all ACLs of
    /// that resource.
    private(set) var rules: [(resource: AccessRule, rules: [AccessRule])] = []
    /// The principals whose ACLs are listed; empty for all principals.
    let principals: [String]

    private static let resourceOptions: [(name: String, resource: AccessRule.Resource)] = [
        ("--topic", .topic), ("--group", .group), ("--transactional-id", .transactionalID),
        ("--delegation-token", .delegationToken), ("--user-principal", .user),
    ]
    private static let cluster = AccessRule(.cluster, ACLResource.clusterName)

    static let specs: [OptionSpec] = [
        .flag("--add", help: "Add ACLs."),
        .flag("--remove", help: "Remove ACLs."),
        .flag("--list", help: "List all ACLs, or those of the specified resources."),
        .value(
            "--topic", label: "topic",
            help: "The topic that the ACLs apply to; '*' matches all topics.", isRepeatable: true),
        .value(
            "--group", label: "group",
            help: "The group that the ACLs apply to; '*' matches all groups.",
            isRepeatable: true),
        .flag("--cluster", help: "Apply the ACLs to the cluster resource."),
        .value(
            "--transactional-id", label: "id",
            help: "The transactional ID that the ACLs apply to; '*' matches all IDs.",
            isRepeatable: true),
        .value(
            "--delegation-token", label: "id",
            help: "The delegation token that the ACLs apply to; '*' matches all tokens.",
            isRepeatable: true),
        .value(
            "--user-principal", label: "principal",
            help: "The user resource that the ACLs apply to, such as User:alice. It controls "
                + "who may create or describe delegation tokens for that user.",
            isRepeatable: true),
        .value(
            "--resource-pattern-type", label: "literal|prefixed|any|match",
            help: "How resource names are matched: 'literal' for the exact name, 'prefixed' for "
                + "a prefix. --list and --remove also accept 'any' (ACLs with this name and "
                + "either pattern type) and 'match' (all ACLs that apply to the resource).",
            default: "literal"),
        .value(
            "--operation", label: "operation",
            help: "The operation to allow or deny: "
                + ACLOperation.allCases.map(\.pascalName).joined(separator: ", ") + ".",
            default: "All", isRepeatable: true),
        .value(
            "--allow-principal", label: "principal",
            help: "The principal to allow, such as User:alice; 'User:*' matches all users.",
            isRepeatable: true),
        .value(
            "--deny-principal", label: "principal",
            help: "The principal to deny. Deny ACLs take precedence over allow ACLs.",
            isRepeatable: true),
        .value(
            "--allow-host", label: "host",
            help: "The host from which --allow-principal is allowed: an IP address, a CIDR "
                + "range such as 10.1.0.0/16, or '*' (the default).", isRepeatable: true),
        .value(
            "--deny-host", label: "host",
            help: "The host from which --deny-principal is denied.",
            isRepeatable: true),
        .value(
            "--principal", label: "principal",
            help: "With --list: show only the ACLs of this principal.",
            isRepeatable: true),
        .flag(
            "--producer",
            help: "Select the ACLs that a producer needs: Write, Describe and Create on the "
                + "topic, and Write and Describe on the transactional ID."),
        .flag(
            "--consumer",
            help: "Select the ACLs that a consumer needs: Read and Describe on the topic, and "
                + "Read on the group."),
        .flag(
            "--idempotent",
            help: "With --producer: also IdempotentWrite on the cluster, which Kafka required "
                + "before 2.8."),
        .flag("--force", help: "Remove ACLs without asking for confirmation."),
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
                "Specify at least one resource: --topic, --group, --cluster, "
                    + "--transactional-id, --delegation-token or --user-principal.")
        }
        try readRules(options)
        if action == "--add", rules.contains(where: \.rules.isEmpty) {
            throw .usage("Specify a principal with --allow-principal or --deny-principal.")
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
            if !options.has("--topic") { throw .usage("\(role) requires --topic.") }
        }
        if options.has("--idempotent"), !options.has("--producer") {
            throw .usage("--idempotent requires --producer.")
        }
        if options.has("--consumer") {
            if !options.has("--group") { throw .usage("--consumer requires --group.") }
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
                "Invalid --resource-pattern-type '\(text)'. Valid values are literal, prefixed"
                    + (isAdding ? " when adding ACLs." : ", any, match."))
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
            if options.has("--producer") { operations += Self.producerACLs[kind] ?? [] }
            if options.has("--consumer") { operations += Self.consumerACLs[kind] ?? [] }
            if isRole, operations.isEmpty { continue }
            for operation in operations
            where operation != .all && !kind.operations.contains(operation) {
                throw .usage(
                    "Operation \(operation.pascalName) does not apply to resource type "
                        + "\(kind.name). Valid operations are "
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

    private static let producerACLs: [ACLResource: [ACLOperation]] = [
        .topic: [.write, .describe, .create], .transactionalID: [.write, .describe],
        .cluster: [.idempotentWrite],
    ]
    private static let consumerACLs: [ACLResource: [ACLOperation]] = [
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
                throw .usage(
                    "Invalid \(name) '\(text)': the principal type is missing. Use User:\(text).")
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
            throw .usage("Invalid --operation '\(text)'. Valid operations are \(known).")
        }
        return found
    }
}

extension ACLOperation {
    /// The operation's name as `--operation` spells it, such as `DescribeConfigs`.
    fileprivate var pascalName: String {
        name.split(separator: "_").map { $0.prefix(1) + $0.dropFirst().lowercased() }.joined()
    }
}
