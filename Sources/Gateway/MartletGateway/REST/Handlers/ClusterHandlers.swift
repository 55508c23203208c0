import ClientCore
import KafkaSecurity
import KafkaText
import KafkaWire
import MartletClient
import RESTCore

/// Endpoints for the cluster, its brokers and ACLs.
extension RESTService {
    func cluster(_ operation: ClusterOperation, _ call: Call) async throws -> RESTResponse {
        let resources = try await resources(call)
        let admin = try call.admin()
        let cluster = try await admin.describeCluster()
        switch operation {
        case .list:
            return RESTResponse(resources.clusters(controller: cluster.controller?.rawValue))
        case .describe: return RESTResponse(resources.one(controller: cluster.controller?.rawValue))
        case .brokers:
            return RESTResponse(
                resources.list(
                    "KafkaBroker", ["brokers"], cluster.nodes.map { $0.reply(resources) }))
        case .broker: return RESTResponse(try cluster.node(call).reply(resources))
        case .replicasOfBroker:
            let broker = try cluster.node(call).id
            var replicas: [JSONValue] = []
            for topic in try await topics(admin) {
                for partition in topic.partitions where partition.replicas.contains(broker) {
                    replicas.append(partition.reply(resources, topic.name, broker))
                }
            }
            return RESTResponse(
                resources.list(
                    "KafkaReplica", ["brokers", "\(broker)", "partition-replicas"], replicas))
        }
    }

    // MARK: ACLs

    func acl(_ operation: ACLAction, _ call: Call) async throws -> RESTResponse {
        let resources = try await resources(call)
        let admin = try call.admin()
        switch operation {
        case .find:
            let rules = try await admin.describeACLs(AccessRule(filter: call.request.aclFilter))
            return RESTResponse(
                resources.list("KafkaAcl", ["acls"], rules.map { resources.acl($0.fields) }))
        case .create: try await create([call.request.body], admin)
        case .createBatch: try await create(call.request.body.objects("data"), admin)
        case .delete:
            let filter = call.request.aclFilter
            let missing = [
                ("resource_type", filter.resource == nil),
                ("pattern_type", filter.pattern == nil && !filter.matches),
                ("operation", call.request.option("operation") == nil),
                ("permission", call.request.option("permission") == nil),
            ].filter(\.1).map(\.0)
            guard missing.isEmpty else {
                throw RESTError(
                    400,
                    "\(missing.joined(separator: ", ")) cannot be unspecified when deleting "
                        + "ACLs. Use ANY to match all values")
            }
            var deleted: [JSONValue] = []
            for result in try await admin.deleteACLs([AccessRule(filter: filter)]) {
                deleted += try result.get().map { resources.acl($0.fields) }
            }
            return RESTResponse(.object(["data": .array(deleted)]))
        }
        return RESTResponse(status: 201)
    }

    private func create(_ rules: [Fields], _ admin: Admin) async throws {
        for result in try await admin.createACLs(rules.map { AccessRule(filter: $0.rule) }) {
            try result.get()
        }
    }
}

extension ClusterDescription {
    /// Returns the broker named in the path.
    ///
    /// - Throws: 404.
    func node(_ call: RESTService.Call) throws(RESTError) -> Node {
        let id = call.request.id("broker_id")
        guard let node = nodes.first(where: { $0.id.rawValue == id }) else {
            let known = nodes.map { "\($0.id)" }.joined(separator: ", ")
            throw RESTError(404, "Broker \(id) cannot be found. Known brokers: \(known)")
        }
        return node
    }
}

extension ClusterDescription.Node {
    fileprivate func reply(_ resources: Resources) -> JSONValue {
        resources.broker(id.rawValue, host: address.host, port: address.port, rack: rack)
    }
}

extension AccessRule {
    fileprivate init(filter: ACLFields) {
        self.init(
            filter.resource.flatMap { .init(rawValue: $0.rawValue) }, filter.name,
            pattern: filter.matches
                ? .match : filter.pattern.flatMap { .init(rawValue: $0.rawValue) },
            principal: filter.principal, host: filter.host,
            operation: filter.operation.flatMap { .init(rawValue: $0.rawValue) },
            permission: filter.permission.flatMap { .init(rawValue: $0.rawValue) })
    }

    fileprivate var fields: ACLFields {
        ACLFields(
            resource.flatMap { .init(rawValue: $0.rawValue) }, name,
            pattern: pattern.flatMap { .init(rawValue: $0.rawValue) }, principal: principal,
            host: host, operation: operation.flatMap { .init(rawValue: $0.rawValue) },
            permission: permission.flatMap { .init(rawValue: $0.rawValue) })
    }
}
