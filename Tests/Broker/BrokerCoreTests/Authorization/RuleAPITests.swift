import KafkaProtocol
import KafkaSecurity
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests CreateAcls, DescribeAcls and DeleteAcls on a node with an authorizer.
@Suite struct RuleAPITests {
    let guarded: GuardedNode
    var admin: TestClient { guarded.admin }

    init() throws { guarded = try GuardedNode() }

    private typealias Creation = CreateAclsRequest.AclCreation
    private static let sound = Creation(
        resourceType: 2, resourceName: "t", resourcePatternType: 3, principal: "User:alice",
        host: "*", operation: 3, permissionType: 3)

    private func create(_ change: (inout Creation) -> Void) throws -> (Int16, String?) {
        var creation = Self.sound
        change(&creation)
        let result = try admin.call(CreateAclsRequest(creations: [creation])).results[0]
        return (result.errorCode, result.errorMessage)
    }

    private func describe(_ request: DescribeAclsRequest) throws -> DescribeAclsResponse {
        try admin.call(request)
    }
    private let all = DescribeAclsRequest(
        resourceTypeFilter: 1, resourceNameFilter: nil, patternTypeFilter: 1, principalFilter: nil,
        hostFilter: nil, operation: 1, permissionType: 1)

    @Test func storesDuplicateACLOnce() throws {
        #expect(try create { _ in }.0 == 0)
        #expect(try create { _ in }.0 == 0)
        let found = try describe(all)
        #expect(found.resources.count == 1 && found.resources[0].acls.count == 1)
        #expect(guarded.node.view.image.security.acls.count == 1)
    }

    @Test func rejectsInvalidACLWithReason() throws {
        let flaws: [(part: String, change: (inout Creation) -> Void)] = [
            ("resource type 1", { $0.resourceType = 1 }),
            ("resource type 99", { $0.resourceType = 99 }),
            ("pattern type 2", { $0.resourcePatternType = 2 }),
            ("operation 1", { $0.operation = 1 }),
            ("permission type 1", { $0.permissionType = 1 }),
            ("resource name of an ACL must not be empty", { $0.resourceName = "" }),
            ("Invalid principal 'alice'", { $0.principal = "alice" }),
            ("host of an ACL must not be empty", { $0.host = "" }),
            ("kafka-cluster", { $0.resourceType = 4 }),
        ]
        for (part, change) in flaws {
            let (code, message) = try create(change)
            #expect(code == KafkaError.invalidRequest.rawValue)
            #expect(message?.contains(part) == true, "\(message ?? "")")
        }
        #expect(try describe(all).resources.isEmpty)
    }

    /// Brokers at an older metadata version would treat a range as a literal host that matches no
    /// client.
    @Test func hostRangesRequireMetadataVersion() throws {
        let (code, message) = try create { $0.host = "10.0.0.0/8" }
        #expect(code == KafkaError.unsupportedVersion.rawValue)
        #expect(message?.contains("metadata.version 4.4-IV1") == true)
    }

    @Test func deletesACLsMatchingFilter() throws {
        for name in ["a", "b"] { #expect(try create { $0.resourceName = name }.0 == 0) }
        #expect(try create { $0.principal = "User:bob" }.0 == 0)
        let removed = try admin.call(
            DeleteAclsRequest(filters: [
                .init(
                    resourceTypeFilter: 2, resourceNameFilter: nil, patternTypeFilter: 1,
                    principalFilter: "User:alice", hostFilter: nil, operation: 1, permissionType: 1
                ),
                .init(
                    resourceTypeFilter: 2, resourceNameFilter: "a", patternTypeFilter: 2,
                    principalFilter: nil, hostFilter: nil, operation: 1, permissionType: 1),
                .init(resourceTypeFilter: 77, operation: 1, permissionType: 1),
            ]))
        #expect(removed.filterResults.map(\.errorCode) == [0, 0, 42])
        #expect(removed.filterResults.map(\.matchingAcls.count) == [2, 1, 0])
        let left = try describe(all)
        #expect(left.resources.flatMap(\.acls).map(\.principal) == ["User:bob"])
    }

    @Test func aclsSurviveRestart() throws {
        #expect(try create { _ in }.0 == 0)
        let image = guarded.node.view.image.security.acls
        let again = try guarded.node.restarted()
        #expect(again.view.image.security.acls == image)
    }
}
