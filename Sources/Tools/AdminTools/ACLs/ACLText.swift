import KafkaSecurity
import KafkaText
import MartletClient
import ToolSupport

/// Formats ACLs as Kafka's tool does.
extension AccessRule {
    private var patternName: String {
        switch pattern {
        case nil: "ANY"
        case .match: "MATCH"
        case .literal: ACLPattern.literal.name
        case .prefixed: ACLPattern.prefixed.name
        }
    }
    private var resourceName: String {
        resource.flatMap { ACLResource(rawValue: $0.rawValue)?.name } ?? "ANY"
    }
    private var operationName: String {
        operation.flatMap { ACLOperation(rawValue: $0.rawValue)?.name } ?? "ANY"
    }
    private var permissionName: String {
        permission.flatMap { ACLPermission(rawValue: $0.rawValue)?.name } ?? "ANY"
    }

    /// The ACL's resource type, name and pattern type, formatted as `ResourcePattern(…)`.
    var resourceText: String { "ResourcePattern(\(resourceFields))" }
    /// The ACL's resource type, name and pattern type, formatted as `ResourcePatternFilter(…)`.
    var filterText: String { "ResourcePatternFilter(\(resourceFields))" }
    private var resourceFields: String {
        "resourceType=\(resourceName), name=\(name ?? "<any>"), patternType=\(patternName)"
    }

    /// The access control entry: principal, host, operation and permission.
    var entryText: String {
        "(principal=\(principal ?? "<any>"), host=\(host ?? "<any>"), operation=\(operationName), "
            + "permissionType=\(permissionName))"
    }

    var json: JSONValue {
        [
            "resourceType": .string(resourceName), "resourceName": .string(name ?? ""),
            "patternType": .string(patternName), "principal": .string(principal ?? ""),
            "host": .string(host ?? ""), "operation": .string(operationName),
            "permissionType": .string(permissionName),
        ]
    }
}
