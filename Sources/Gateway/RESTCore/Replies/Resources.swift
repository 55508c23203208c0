public import ConnectCore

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

    func related(_ parts: String...) -> ConnectValue { .map(["related": .string(link(parts))]) }

    /// - Parameters:
    ///   - path: the resource's path within the cluster.
    ///   - name: the segments of `resource_name`, such as `topic=birds`.
    func item(
        _ kind: String, _ path: [String], _ name: [String], _ fields: ConnectMap
    ) -> ConnectValue {
        let name = (["kafka=\(cluster)"] + name).joined(separator: "/")
        return item(kind, link: link(path), name, fields)
    }

    func item(_ kind: String, link: String, _ name: String, _ fields: ConnectMap) -> ConnectValue {
        let metadata: ConnectMap = [
            "self": .string(link), "resource_name": .string("crn:///\(name)"),
        ]
        let head: [ConnectMap.Entry] = [
            .init("kind", .string(kind)), .init("metadata", .map(metadata)),
            .init("cluster_id", .string(cluster)),
        ]
        return .map(ConnectMap(uniqueEntries: head + fields.entries))
    }

    /// Returns a list of resources.
    ///
    /// - Parameter kind: the kind of its elements.
    public func list(_ kind: String, _ path: [String], _ items: [ConnectValue]) -> ConnectValue {
        .map([
            "kind": .string("\(kind)List"),
            "metadata": .map(["self": .string(link(path)), "next": .null]), "data": .array(items),
        ])
    }

    /// Returns the cluster list, which contains only the gateway's cluster.
    public func clusters(controller: Int32?) -> ConnectValue {
        .map([
            "kind": "KafkaClusterList",
            "metadata": .map(["self": .string("\(base)/v3/clusters"), "next": .null]),
            "data": .array([one(controller: controller)]),
        ])
    }

    /// Returns the resource for the cluster.
    public func one(controller: Int32?) -> ConnectValue {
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
    public func broker(_ id: Int32, host: String, port: UInt16, rack: String?) -> ConnectValue {
        let path = ["brokers", "\(id)"]
        return item(
            "KafkaBroker", path, ["broker=\(id)"],
            [
                "broker_id": .number(id), "host": .string(host), "port": .number(port),
                "rack": .text(rack), "configs": related("brokers", "\(id)", "configs"),
                "partition_replicas": related("brokers", "\(id)", "partition-replicas"),
            ])
    }
}

extension ConnectValue {
    static func number(_ value: some BinaryInteger) -> ConnectValue { .int64(Int64(value)) }
    /// Returns a string, or null for nil.
    static func text(_ value: String?) -> ConnectValue { value.map { .string($0) } ?? .null }
}

extension String {
    /// The string as a URL path segment. Everything except the colon and RFC 3986's unreserved
    /// characters is percent-encoded.
    public var percentEncoded: String {
        let isPlain = { (byte: UInt8) -> Bool in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"):
                true
            default: "-._~:".utf8.contains(byte)
            }
        }
        guard !utf8.allSatisfy(isPlain) else { return self }
        var text = ""
        for byte in utf8 {
            if isPlain(byte) {
                text.unicodeScalars.append(Unicode.Scalar(byte))
            } else {
                let digits = String(byte, radix: 16, uppercase: true)
                text += byte < 16 ? "%0\(digits)" : "%\(digits)"
            }
        }
        return text
    }
}
