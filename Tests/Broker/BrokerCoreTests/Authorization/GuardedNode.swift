import ClusterController
import KafkaProtocol
import KafkaSecurity
import Testing

@testable import BrokerCore

/// A node with an authorizer, a topic `orders` and coordinators. `User:admin` is a super user.
final class GuardedNode {
    let node: TestNode
    let admin: TestClient

    init(allowsWithoutRules: Bool = false, tokens: DelegationTokenSettings? = nil) throws {
        var settings = Authorizer.Settings()
        settings.superUsers = [Principal(user: "admin")]
        settings.allowsWithoutRules = allowsWithoutRules
        node = try TestNode(authorization: settings, tokens: tokens)
        admin = node.connect(as: Principal(user: "admin"))
        try admin.createTopic("orders")
        for type: Int8 in [0, 1] {
            _ = try admin.call(FindCoordinatorRequest(keyType: type, coordinatorKeys: ["any"]))
        }
        let shareKey = "any:AAAAAAAAAAAAAAAAAAAAAA:0"
        _ = try admin.call(FindCoordinatorRequest(keyType: 2, coordinatorKeys: [shareKey]))
    }

    /// Connects as `user`, or anonymously if it is `nil`.
    func connect(_ user: String?, serves: APIListeners = .broker) -> TestClient {
        node.connect(serves: serves, as: user.map { Principal(user: $0) } ?? .anonymous)
    }

    /// Replaces all ACLs with `rules`.
    func set(_ rules: [ACL]) throws {
        let removed = try admin.call(
            DeleteAclsRequest(filters: [
                .init(
                    resourceTypeFilter: 1, resourceNameFilter: nil, patternTypeFilter: 1,
                    principalFilter: nil, hostFilter: nil, operation: 1, permissionType: 1)
            ]))
        #expect(removed.filterResults.map(\.errorCode) == [0])
        guard !rules.isEmpty else { return }
        let created = try admin.call(
            CreateAclsRequest(
                creations: rules.map {
                    .init(
                        resourceType: $0.resource.rawValue, resourceName: $0.name,
                        resourcePatternType: $0.pattern.rawValue, principal: $0.principal,
                        host: $0.host, operation: $0.operation.rawValue,
                        permissionType: $0.permission.rawValue)
                }))
        #expect(created.results.allSatisfy { $0.errorCode == 0 }, "\(created.results)")
    }
}
