import KafkaProtocol
import KafkaSecurity
import KafkaWire
import NodeStatus
import Testing

@testable import BrokerCore

@Suite struct StatusKeyTests {
    /// The released keys, and the sets of operations of which each needs one.
    private static let released: [String: [[ACLOperation]]] = [
        "martlet.share.status": [[.describeConfigs]],
        "martlet.remote.status": [[.describeConfigs]],
        "martlet.remote.recovery.point": [[.describeConfigs]],
        "martlet.scrub.status": [[.describeConfigs]],
        "martlet.link.status": [[.describeConfigs], [.clusterAction]],
        "martlet.balance.status": [[.describeConfigs]],
        "martlet.balance.load": [[.clusterAction]],
        "martlet.link.dry-run": [[.alterConfigs, .alter]],
        "martlet.remote.backup": [[.alter]],
        "martlet.remote.recovery.step": [[.clusterAction]],
        "martlet.scrub.compare": [[.clusterAction]],
    ]

    /// A node on which the user `ann` has only these ACLs.
    private func client(cluster: [ACLOperation], group: [ACLOperation] = []) throws -> (
        TestNode, TestClient
    ) {
        var settings = Authorizer.Settings()
        settings.superUsers = [.anonymous]
        let node = try TestNode(authorization: settings, stores: TestStores())
        let grants =
            cluster.map { (ACLResource.cluster, ACLResource.clusterName, $0) }
            + group.map { (ACLResource.group, "workers", $0) }
        let acls = CreateAclsRequest(
            creations: grants.map { resource, name, operation in
                .init(
                    resourceType: resource.rawValue, resourceName: name,
                    resourcePatternType: ACLPattern.literal.rawValue, principal: "User:ann",
                    host: "*",
                    operation: operation.rawValue, permissionType: 3)
            })
        try #require(try node.connect().call(acls).results.allSatisfy { $0.errorCode == 0 })
        return (node, node.connect(as: Principal(user: "ann")))
    }

    private func resource(_ key: StatusKey) -> DescribeConfigsRequest.DescribeConfigsResource {
        .init(
            resourceType: key == .share ? 32 : 4, resourceName: key == .share ? "workers" : "1",
            configurationKeys: key.keys())
    }

    @Test func everyKeyIsListed() {
        #expect(StatusKey.allCases.map(\.rawValue).sorted() == Self.released.keys.sorted())
    }

    @Test(arguments: [
        [ACLOperation.describe], [.describeConfigs], [.alter], [.alterConfigs], [.clusterAction],
        [.alterConfigs, .alter], [.describe, .create, .idempotentWrite],
    ])
    func aKeyIsDeniedWithoutItsACLOnTheCluster(granted: [ACLOperation]) throws {
        let (node, client) = try client(cluster: granted)
        let implied = granted + (granted.contains(.alterConfigs) ? [.describeConfigs] : [])
        for key in StatusKey.allCases where key != .share {
            let isAllowed = try #require(Self.released[key.rawValue]).contains {
                $0.allSatisfy(implied.contains)
            }
            let result = try client.call(DescribeConfigsRequest(resources: [resource(key)]))
                .results[0]
            let isDenied = result.errorCode == KafkaError.clusterAuthorizationFailed.rawValue
            #expect(isDenied == !isAllowed, "\(key)")
            if isDenied { #expect(result.configs.isEmpty, "\(key)") }
        }
        withExtendedLifetime(node) {}
    }

    @Test(arguments: [ACLOperation.describe, .read, .describeConfigs])
    func theShareStatusNeedsItsACLOnTheGroup(granted: ACLOperation) throws {
        let (node, client) = try client(cluster: [.all], group: [granted])
        let result = try client.call(DescribeConfigsRequest(resources: [resource(.share)])).results[
            0]
        let expected: KafkaError = granted == .describeConfigs ? .none : .groupAuthorizationFailed
        #expect(result.errorCode == expected.rawValue)
        withExtendedLifetime(node) {}
    }

    @Test func aKeyWithArgumentsIsAnUnknownConfigBesideAnotherResource() throws {
        let (node, client) = try client(cluster: [.describeConfigs])
        let request = DescribeConfigsRequest(resources: [resource(.backup), resource(.scrub)])
        let results = try client.call(request).results
        #expect(results.map(\.errorCode) == [0, 0])
        #expect(results.map { $0.configs.map(\.name) } == [[], ["martlet.scrub.status"]])
        withExtendedLifetime(node) {}
    }

    @Test func theScrubStatusKeepsItsReleasedForm() {
        var status = ScrubStatus()
        let partition = TopicPartition(topic: "a", partition: 2)
        status.damage = [.init(partition, segment: 7, state: "blocked", reason: "r")]
        status.isComparing = false
        #expect(
            status.entries.map(\.name) == ["martlet.scrub.status", "martlet.scrub.status.a-2.7"])
        let own =
            #"{"request":null,"isRequestPending":false,"requestFindings":0,"requestFailures":0,"#
            + #""findings":0,"remainingBytes":null,"verifiedMs":0,"isOverdue":false,"#
            + #""isComparing":false,"recopied":0,"hidden":0}"#
        let damage =
            #"{"topic":"a","partition":2,"segment":7,"offsets":"","state":"blocked","#
            + #""reason":"r","obstacle":null,"bytesDone":0,"bytesTotal":0,"losses":[]}"#
        #expect(status.entries.map(\.value) == [own, damage])
        #expect(StatusQuery.scrub.decode([own, damage]) == status)
        #expect(StatusQuery.scrub.decode([]) == nil)
    }
}
