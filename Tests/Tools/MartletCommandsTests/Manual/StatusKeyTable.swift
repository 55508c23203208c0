import NodeStatus

/// The table of queries in docs/reference/protocol-extensions.md.
enum StatusKeyTable {
    static var text: String {
        "| key | further keys | resource | ACL | purpose |\n|---|---|---|---|---|\n"
            + StatusKey.allCases.map(row).joined()
    }

    private static func row(_ key: StatusKey) -> String {
        let definition = key.definition
        let acl =
            definition.needs.map(name).joined(separator: " and ")
            + (definition.admitsBrokers ? " or CLUSTER_ACTION" : "")
            + (definition.resource == .group ? " on the group" : " on the cluster")
        return
            "| `\(key.rawValue)` | \(definition.arguments ?? "") | \(definition.resource) | \(acl) "
            + "| \(definition.purpose) |\n"
    }

    private static func name(_ operation: StatusKey.Operation) -> String {
        switch operation {
        case .alter: "ALTER"
        case .alterConfigs: "ALTER_CONFIGS"
        case .clusterAction: "CLUSTER_ACTION"
        case .describeConfigs: "DESCRIBE_CONFIGS"
        }
    }
}
