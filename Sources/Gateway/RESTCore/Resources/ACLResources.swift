public import KafkaSecurity
public import KafkaText

/// An ACL, or an ACL filter in which nil matches anything.
public struct ACLFields: Sendable, Equatable {
    public var resource: ACLResource?
    public var name: String?
    /// Nil matches any pattern type, unless `matches` is set.
    public var pattern: ACLPattern?
    /// Whether the filter's pattern type is MATCH, which selects every ACL that applies to the
    /// name: literal, wildcard or prefixed.
    public var matches = false
    public var principal: String?
    public var host: String?
    public var operation: ACLOperation?
    public var permission: ACLPermission?

    public init(
        _ resource: ACLResource? = nil, _ name: String? = nil, pattern: ACLPattern? = nil,
        principal: String? = nil, host: String? = nil, operation: ACLOperation? = nil,
        permission: ACLPermission? = nil
    ) {
        self.resource = resource
        self.name = name
        self.pattern = pattern
        self.principal = principal
        self.host = host
        self.operation = operation
        self.permission = permission
    }

    static let resources = ACLResource.allCases.map(\.name)
    static let patterns = ACLPattern.allCases.map(\.name)
    static let operations = ACLOperation.allCases.map(\.name)
    static let permissions = ACLPermission.allCases.map(\.name)

    /// - Parameter text: returns the request's value for a field name.
    init(_ text: (String) -> String?) {
        func find<Term: CaseIterable>(_ name: String, _ term: KeyPath<Term, String>) -> Term? {
            let word = text(name)?.uppercased()
            return Term.allCases.first { $0[keyPath: term] == word }
        }
        self.init(
            find("resource_type", \.name), text("resource_name"),
            pattern: find("pattern_type", \.name), principal: text("principal"),
            host: text("host"), operation: find("operation", \.name),
            permission: find("permission", \.name))
        matches = text("pattern_type")?.uppercased() == "MATCH"
    }
}

extension Resources {
    /// Returns the resource for an ACL.
    public func acl(_ rule: ACLFields) -> JSONValue {
        let fields: [(String, String)] = [
            ("resource_type", rule.resource?.name ?? "UNKNOWN"),
            ("resource_name", rule.name ?? ""), ("pattern_type", rule.pattern?.name ?? "UNKNOWN"),
            ("principal", rule.principal ?? ""), ("host", rule.host ?? "*"),
            ("operation", rule.operation?.name ?? "UNKNOWN"),
            ("permission", rule.permission?.name ?? "UNKNOWN"),
        ]
        let query = fields.map { "\($0.0)=\($0.1.percentEncoded)" }.joined(separator: "&")
        let link = "\(link(["acls"]))?\(query)"
        var acl: JSONObject = [
            "kind": "KafkaAcl", "metadata": .object(["self": .string(link)]),
            "cluster_id": .string(cluster),
        ]
        for (name, value) in fields { acl[name] = .string(value) }
        return .object(acl)
    }
}

extension RESTRequest {
    /// The ACL filter in the query parameters.
    public var aclFilter: ACLFields { ACLFields { option($0) } }
}

extension Fields {
    /// The ACL that this object describes.
    public var rule: ACLFields { ACLFields { text($0) } }
}
