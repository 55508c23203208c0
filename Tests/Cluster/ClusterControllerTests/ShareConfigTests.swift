import KafkaProtocol
import KafkaWire
import Testing

@testable import ClusterController

/// The configs of share groups.
@Suite struct ShareConfigTests {
    /// Sets a key of the group "g", or deletes it, and returns the error message.
    private func alter(_ cluster: inout TestCluster, _ key: String, _ value: String?) throws
        -> String?
    {
        let config = IncrementalAlterConfigsRequest.AlterableConfig(
            name: key, configOperation: value == nil ? 1 : 0, value: value)
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(resourceType: 32, resourceName: "g", configs: [config])
        ])
        return try cluster.apply(cluster.controller.incrementalAlterConfigs(request))
            .responses[0].errorMessage
    }

    @Test func extensionsRequireMartletOnEveryNode() throws {
        var cluster = try TestCluster(brokers: 0)
        var martlet = TestCluster.registration(1)
        martlet.features.append(
            .init(name: SupportedFeatures.shareExtensions, maxSupportedVersion: 1))
        try cluster.register(martlet)
        #expect(try alter(&cluster, "martlet.share.order", "key") == nil)
        cluster.controller.settings.quorumNodeIDs = [1, 8]
        #expect(
            try alter(&cluster, "martlet.share.delay.ms", "5")?.contains("controller 8") == true)
        try cluster.register(2)
        #expect(try alter(&cluster, "martlet.share.delay.ms", "5")?.contains("broker 2") == true)
        #expect(try alter(&cluster, "share.auto.offset.reset", "earliest") == nil)
        #expect(try alter(&cluster, "martlet.share.order", nil) == nil)
    }

    @Test(arguments: [
        ("share.record.lock.duration.ms", 15_000, 60_000), ("share.delivery.count.limit", 2, 10),
        ("share.partition.max.record.locks", 100, 4000),
        ("share.session.timeout.ms", 45_000, 60_000),
        ("share.heartbeat.interval.ms", 5000, 15_000), ("share.assignment.interval.ms", 0, 15_000),
    ])
    func valuesMustBeWithinTheBrokersBounds(key: String, low: Int, high: Int) throws {
        var cluster = try TestCluster()
        for value in [low - 1, low, high, high + 1] {
            #expect(try (alter(&cluster, key, "\(value)") == nil) == (low...high).contains(value))
        }
    }
}
