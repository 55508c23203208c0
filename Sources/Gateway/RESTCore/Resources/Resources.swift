public import KafkaText

/// Builds v3 resources. Each has a kind, a self link and a resource name within the cluster.
public struct Resources: Sendable {
    /// The gateway's base URL, such as `http://localhost:8082`.
    let base: String
    let cluster: String

    public init(base: String, cluster: String) {
        self.base = base
        self.cluster = cluster
    }

    /// Returns the URL of a resource in the cluster.
    func link(_ parts: [String]) -> String {
        let path = ["v3", "clusters", cluster] + parts
        return "\(base)/\(path.map(\.percentEncoded).joined(separator: "/"))"
    }

    func related(_ parts: String...) -> JSONValue { .object(["related": .string(link(parts))]) }

    /// - Parameters:
    ///   - path: the resource's path within the cluster.
    ///   - name: the segments of `resource_name`, such as `topic=birds`.
    func item(
        _ kind: String, _ path: [String], _ name: [String], _ fields: JSONObject
    ) -> JSONValue {
        let name = (["kafka=\(cluster)"] + name).joined(separator: "/")
        let metadata: JSONObject = [
            "self": .string(link(path)), "resource_name": .string("crn:///\(name)"),
        ]
        var item: JSONObject = [
            "kind": .string(kind), "metadata": .object(metadata), "cluster_id": .string(cluster),
        ]
        for field in fields.members { item[field.name] = field.value }
        return .object(item)
    }

    /// Returns a list of resources.
    ///
    /// - Parameter kind: the kind of its elements.
    public func list(_ kind: String, _ path: [String], _ items: [JSONValue]) -> JSONValue {
        .object([
            "kind": .string("\(kind)List"),
            "metadata": .object(["self": .string(link(path)), "next": .null]),
            "data": .array(items),
        ])
    }

    /// Returns the cluster list, which contains only the gateway's cluster.
    public func clusters(controller: Int32?) -> JSONValue {
        .object([
            "kind": "KafkaClusterList",
            "metadata": .object(["self": .string("\(base)/v3/clusters"), "next": .null]),
            "data": .array([one(controller: controller)]),
        ])
    }

    /// Returns the resource for the cluster.
    public func one(controller: Int32?) -> JSONValue {
        item(
            "KafkaCluster", [], [],
            [
                "controller": controller.map { related("brokers", "\($0)") } ?? .null,
                "acls": related("acls"), "brokers": related("brokers"),
                "broker_configs": related("broker-configs"),
                "consumer_groups": related("consumer-groups"), "topics": related("topics"),
                "partition_reassignments": related(
                    "topics", "-", "partitions", "-", "reassignment"),
            ])
    }

    /// Returns the resource for a broker.
    public func broker(_ id: Int32, host: String, port: UInt16, rack: String?) -> JSONValue {
        let path = ["brokers", "\(id)"]
        return item(
            "KafkaBroker", path, ["broker=\(id)"],
            [
                "broker_id": .integer(id), "host": .string(host), "port": .integer(port),
                "rack": .stringOrNull(rack), "configs": related("brokers", "\(id)", "configs"),
                "partition_replicas": related("brokers", "\(id)", "partition-replicas"),
            ])
    }
}

extension String {
    /// The string as a URL path segment. Everything except the colon and RFC 3986's unreserved
    /// characters is percent-encoded.
    public var percentEncoded: String { PercentEncoding.encode(self, keeping: ":") }
}
