import KafkaProtocol
import KafkaText
import MartletClient
import ToolSupport

/// `martlet configs`, `kafka-configs.sh`.
enum ConfigsTool: Tool {
    static let name = "configs"
    static let kafkaNames = ["kafka-configs"]
    static let summary =
        "Describe and change dynamic configs, client quotas and SCRAM credentials."
    static let options: [OptionSpec] =
        ClientOptions.specs + [
            .bootstrapController,
            .flag("--alter", help: "Change configs."),
            .flag("--describe", help: "Describe configs."),
            .flag(
                "--all", help: "Include static and default configs, in addition to dynamic ones."),
            .value(
                "--entity-type", label: "type",
                help: "The entity type: topics, brokers, broker-loggers, groups, "
                    + "client-metrics, users, clients or ips.", isRepeatable: true),
            .value(
                "--entity-name", label: "name",
                help: "The name of the entity, such as a topic name, broker ID or group ID.",
                isRepeatable: true),
            .flag(
                "--entity-default",
                help: "Select the default entity of the type: brokers, users, clients or ips."),
            .value("--add-config", label: "k1=v1,k2=[v1,v2]", help: "The configs to set."),
            .value(
                "--add-config-file", label: "file",
                help: "A properties file with the configs to set."),
            .value(
                "--delete-config", label: "k1,k2", help: "The configs to remove.",
                isRepeatable: true),
            .value("--topic", label: "topic", help: "The topic name."),
            .value("--broker", label: "id", help: "The broker ID."),
            .flag("--broker-defaults", help: "Select the default configs of all brokers."),
            .value(
                "--broker-logger", label: "id",
                help: "The ID of the broker whose log levels to describe or change."),
            .value("--group", label: "group", help: "The group ID."),
            .value(
                "--client-metrics", label: "name",
                help: "The name of the client metrics subscription."),
            .value("--client", label: "id", help: "The client ID, for quotas."),
            .flag("--client-defaults", help: "Select the default quotas of all client IDs."),
            .value(
                "--user", label: "name", help: "The user name, for quotas and SCRAM credentials."),
            .flag("--user-defaults", help: "Select the default quotas of all users."),
            .value("--ip", label: "address", help: "The IP address, for connection quotas."),
            .flag(
                "--ip-defaults", help: "Select the default connection quotas of all IP addresses."),
            .json,
        ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let action = try options.exactlyOne(of: ["--alter", "--describe"], "Command")
        try options.forbid("--describe", with: ["--add-config", "--delete-config"])
        let entities = try ConfigEntity.parse(options)
        let isAlter = action == "--alter"
        let changes = isAlter ? try ConfigChanges.parse(options) : []
        if isAlter { try checkAlter(options, entities) }
        let quotas = entities.contains { $0.kind == nil } ? QuotaConfigs(entities, console) : nil
        try quotas?.check(changes)
        let cluster = try AdminSession(options, id: "configs-tool")
        defer { cluster.close() }
        guard isAlter else {
            if let quotas {
                try quotas.describe(cluster, isJSON: options.has("--json"))
            } else {
                try describe(entities[0], options, cluster, console)
            }
            return 0
        }
        let entity = entities[0]
        let name = entity.name ?? ""
        if let quotas {
            try quotas.alter(changes, cluster)
        } else if let kind = entity.kind {
            try cluster.alterConfigs(of: ConfigResource(kind, name), changes)
        }
        console.print(
            name.isEmpty
                ? "Completed updating default config for \(entity.type) in the cluster."
                : "Completed updating config for \(entity.singular) \(name).")
        return 0
    }

    private static func checkAlter(
        _ options: ParsedOptions, _ entities: [ConfigEntity]
    ) throws(Failure) {
        try options.forbid("--add-config", with: ["--add-config-file"])
        guard entities.allSatisfy({ $0.name != nil }) else {
            throw .usage(
                entities.count > 1
                    ? "An entity name must be specified for every entity type."
                    : "An entity name must be specified with --alter of \(entities[0].type).")
        }
        let changes = ["--add-config", "--add-config-file", "--delete-config"]
        guard changes.contains(where: options.has) else {
            throw .usage(
                "At least one of \(changes.joined(separator: ", ")) must be specified with --alter."
            )
        }
    }

    private static func describe(
        _ entity: ConfigEntity, _ options: ParsedOptions, _ cluster: AdminSession,
        _ console: Console
    ) throws {
        guard let kind = entity.kind else { return }
        let all = options.has("--all")
        if let name = entity.name, !all, try !exists(name, kind, cluster) {
            console.print(
                "The \(entity.singular) '\(name)' doesn't exist and doesn't have dynamic config.")
            return
        }
        let names = try entity.name.map { [$0] } ?? allNames(kind, cluster)
        let resources = names.map { ConfigResource(kind, $0) }
        let found = try cluster.configs(of: resources) { resource, entry in
            all || entry.source == entity.dynamicSource(of: resource.name)
        }
        var documents: [JSONValue] = []
        for resource in resources {
            let entries = (found[resource] ?? []).sorted { $0.name < $1.name }
            documents.append(
                [
                    "type": .string(entity.type), "name": .string(resource.name),
                    "configs": .array(entries.map(\.json)),
                ])
            guard !options.has("--json") else { continue }
            console.print(
                resource.name.isEmpty
                    ? "Default configs for \(entity.type) in the cluster are:"
                    : "\(all ? "All" : "Dynamic") configs for \(entity.singular) "
                        + "\(resource.name) are:")
            for entry in entries { console.print(entry.line) }
        }
        if options.has("--json") { console.print(JSONValue.array(documents).description) }
    }

    private static func allNames(
        _ kind: ConfigResource.Kind, _ cluster: AdminSession
    ) throws -> [String] {
        switch kind {
        case .topic:
            try cluster.call { try await $0.listTopics(includingInternal: true) }.map(\.name)
        case .broker, .brokerLogger:
            try cluster.call { try await $0.describeCluster().nodes }.map(\.id.description) + [""]
        case .clientMetrics, .group: try cluster.names(of: kind)
        }
    }

    private static func exists(
        _ name: String, _ kind: ConfigResource.Kind, _ cluster: AdminSession
    ) throws -> Bool {
        if name.isEmpty { return true }
        if kind == .topic {
            let found = try cluster.call { try await $0.describeTopics([name]) }
            // A topic that the user may not describe is absent from a listing too.
            let absences: [KafkaError?] = [
                .unknownTopicOrPartition, .invalidTopicException, .topicAuthorizationFailed,
            ]
            guard case .failure(let error)? = found[name] else { return true }
            guard absences.contains(error.kafkaError) else { throw error }
            return false
        }
        // A group without its own configs still inherits the broker's.
        return try kind == .group || allNames(kind, cluster).contains(name)
    }
}
