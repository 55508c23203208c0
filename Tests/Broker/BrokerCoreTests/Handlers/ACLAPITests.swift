import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests the ACL APIs on a node without an authorizer.
@Suite struct ACLAPITests {
    private let disabled = KafkaError.securityDisabled.rawValue

    @Test func advertisesKafkasVersions() throws {
        let node = try TestNode()
        for listener in [APIListeners.broker, .controller] {
            let shown = ApiVersionsHandler(loop: node.loops[0]).apiVersionsResponse(
                version: 4, on: listener
            ).apiKeys
            for key in [APIKey.describeAcls, .createAcls, .deleteAcls] {
                let range = shown.first { $0.apiKey == key.rawValue }
                #expect(range?.minVersion == 1 && range?.maxVersion == 3)
            }
        }
    }

    @Test(arguments: 1...3 as ClosedRange<Int16>)
    func returnsSecurityDisabledWithoutAuthorizer(version: Int16) throws {
        let node = try TestNode()
        let client = node.connect()
        let found = try client.call(DescribeAclsRequest(), version: version)
        #expect(found.errorCode == disabled && found.errorMessage?.isEmpty == false)
        let created = try client.call(
            CreateAclsRequest(creations: [.init(), .init()]), version: version)
        #expect(created.results.map(\.errorCode) == [disabled, disabled])
        let deleted = try client.call(DeleteAclsRequest(filters: [.init()]), version: version)
        #expect(deleted.filterResults.map(\.errorCode) == [disabled])
        #expect(deleted.filterResults.allSatisfy { $0.matchingAcls.isEmpty })
    }

    /// As in Kafka, ACL changes go to the active controller, and a broker serves DescribeAcls
    /// itself.
    @Test func changesAreForwarded() {
        #expect(API.createAcls.isForwarded && API.deleteAcls.isForwarded)
        #expect(!API.describeAcls.isForwarded)
    }
}
