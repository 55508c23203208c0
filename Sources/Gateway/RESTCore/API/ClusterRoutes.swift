import KafkaSecurity
import KafkaText

/// The v3 routes for the cluster, brokers, configs and ACLs.
extension Route {
    private static let root = "/v3/clusters/{cluster_id}"
    private static let data = Example.resources

    static let clusters: [Route] = [
        Route(
            "GET", "/v3/clusters", .cluster(.list), "List clusters",
            Reply(200, data.clusters(controller: 1))),
        Route(
            "GET", root, .cluster(.describe), "Describe the cluster",
            Reply(200, data.one(controller: 1))),
        Route(
            "GET", "\(root)/brokers", .cluster(.brokers), "List brokers",
            Reply(200, data.list("KafkaBroker", ["brokers"], [Example.broker]))),
        Route(
            "GET", "\(root)/brokers/{broker_id}", .cluster(.broker), "Describe a broker",
            Reply(200, Example.broker)),
        Route(
            "GET", "\(root)/brokers/{broker_id}/partition-replicas", .cluster(.replicasOfBroker),
            "List the replicas on a broker",
            Reply(
                200,
                data.list(
                    "KafkaReplica", ["brokers", "1", "partition-replicas"], [Example.replica]))),
    ]

    // MARK: Configs

    static let configs: [Route] =
        [
            Route(
                "GET", "\(root)/brokers/-/configs", .config(.listAll, .broker),
                "List configs of all brokers", reply(.broker, of: "1")),
            Route(
                "GET", "\(root)/topics/-/configs", .config(.listAll, .topic),
                "List configs of all topics", reply(.topic, of: "birds")),
        ] + configs("\(root)/broker-configs", .cluster, "all brokers", of: nil)
        + configs("\(root)/brokers/{broker_id}/configs", .broker, "a broker", of: "1")
        + configs("\(root)/topics/{topic_name}/configs", .topic, "a topic", of: "birds")

    private static func reply(_ scope: ConfigScope, of owner: String?) -> Reply {
        Reply(
            200, data.configs([data.config(Example.config, scope, of: owner)], scope, of: owner))
    }

    private static func configs(
        _ path: String, _ scope: ConfigScope, _ ownerName: String, of owner: String?
    ) -> [Route] {
        let value = Shape.Member(
            "value", .nullable(.text), isRequired: true, "The new value, or null for the default")
        return [
            Route(
                "GET", path, .config(.list, scope), "List configs of \(ownerName)",
                reply(scope, of: owner)),
            Route(
                "POST", "\(path):alter", .config(.alter, scope), "Alter configs of \(ownerName)",
                body: Body(
                    changes,
                    .object([
                        "data": .array([
                            .object(["name": "retention.ms", "value": "86400000"]),
                            .object(["name": "cleanup.policy", "operation": "DELETE"]),
                        ])
                    ])), .none),
            Route(
                "GET", "\(path)/{name}", .config(.describe, scope),
                "Describe a config of \(ownerName)",
                Reply(200, data.config(Example.config, scope, of: owner))),
            Route(
                "PUT", "\(path)/{name}", .config(.set, scope), "Set a config of \(ownerName)",
                body: Body(.object([value]), .object(["value": "86400000"])), .none),
            Route(
                "DELETE", "\(path)/{name}", .config(.reset, scope),
                "Reset a config of \(ownerName) to its default", .none),
        ]
    }

    private static let changes = Shape.object([
        .init(
            "data",
            .list(
                .object([
                    .init("name", .text, isRequired: true), .init("value", .nullable(.text)),
                    .init(
                        "operation", .nullable(.choice(["SET", "DELETE", "APPEND", "SUBTRACT"])),
                        "The operation. Default: SET"),
                ])), isRequired: true, "The configs to alter. Other configs are unchanged"),
        .init("validate_only", .flag, "Validate the request without applying it"),
    ])

    // MARK: ACLs

    private static let rule = Shape.object([
        .init("resource_type", .choice(ACLFields.resources), isRequired: true),
        .init("resource_name", .text, isRequired: true),
        .init("pattern_type", .choice(ACLFields.patterns), isRequired: true),
        .init("principal", .text, isRequired: true, "User:NAME"),
        .init("host", .text, isRequired: true, "An IP address, or * for all hosts"),
        .init("operation", .choice(ACLFields.operations), isRequired: true),
        .init("permission", .choice(ACLFields.permissions), isRequired: true),
    ])
    private static let filter = [
        Parameter(
            "resource_type", .choice(ACLFields.resources + ["ANY"]), "The resource type"),
        Parameter("resource_name", .text, "The resource name"),
        Parameter(
            "pattern_type", .choice(ACLFields.patterns + ["ANY", "MATCH"]),
            "The pattern type. MATCH selects all ACLs that apply to the resource name"),
        Parameter("principal", .text, "User:NAME"),
        Parameter("host", .text, "An IP address, or * for all hosts"),
        Parameter(
            "operation", .choice(ACLFields.operations + ["ANY"]),
            "The operation that is allowed or denied"),
        Parameter("permission", .choice(ACLFields.permissions + ["ANY"]), "ALLOW or DENY"),
    ]
    private static let aclExample: JSONValue = .object([
        "resource_type": "TOPIC", "resource_name": "birds", "pattern_type": "LITERAL",
        "principal": "User:alice", "host": "*", "operation": "READ", "permission": "ALLOW",
    ])

    static let acls: [Route] = [
        Route(
            "GET", "\(root)/acls", .acl(.find), "Search ACLs", query: filter,
            Reply(200, data.list("KafkaAcl", ["acls"], [data.acl(Example.rule)]))),
        Route(
            "POST", "\(root)/acls", .acl(.create), "Create an ACL",
            body: Body(rule, aclExample), Reply(201, nil)),
        Route(
            "POST", "\(root)/acls:batch", .acl(.createBatch), "Create several ACLs",
            body: Body(
                .object([.init("data", .list(rule), isRequired: true)]),
                .object(["data": .array([aclExample])])), Reply(201, nil)),
        Route(
            "DELETE", "\(root)/acls", .acl(.delete),
            "Delete the matching ACLs. resource_type, pattern_type, operation and permission are "
                + "required", query: filter,
            Reply(200, .object(["data": .array([data.acl(Example.rule)])]))),
    ]
}
