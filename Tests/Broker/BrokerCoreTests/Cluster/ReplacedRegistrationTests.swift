import ClusterController
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests a broker whose id has been registered by another process.
@Suite struct ReplacedRegistrationTests {
    private let cluster: TestCluster
    private let active: Int32

    init() throws {
        cluster = try TestCluster(nodes: 4, voters: 3) { _, options in
            options.staticConfigs["initial.broker.registration.timeout.ms"] = "20000"
        }
        try cluster.runUntilServing()
        active = try #require(cluster.active)
    }

    /// Registers another process as broker 4 after that broker's session has expired. Returns the
    /// new broker epoch.
    private func replace() throws -> Int64 {
        cluster.isolated = [4]
        try cluster.run { cluster[active].view.image.brokers[4]?.isFenced == true }
        let existing = try #require(cluster[active].view.image.brokers[4])
        var request = BrokerRegistrationRequest()
        request.brokerID = 4
        request.clusterID = cluster[active].clusterID
        request.incarnationID = KafkaUUID(high: 1, low: 2)
        request.logDirs = existing.logDirs
        request.listeners = [.init(name: "PLAINTEXT", host: "node-4", port: 9092)]
        request.features = SupportedFeatures.ranges(allowUnstable: true).map {
            .init(
                name: $0.key, minSupportedVersion: $0.value.min,
                maxSupportedVersion: $0.value.max)
        }
        let response = try cluster.ask(active, request, controller: true)
        try #require(response.errorCode == 0)
        return response.brokerEpoch
    }

    /// This happens when the registration request of a process that has since died is delayed.
    @Test func brokerReclaimsIDFromDeadProcess() throws {
        let epoch = try replace()
        cluster.isolated = []
        try cluster.run { cluster[active].view.image.brokers[4]?.isActive == true }
        #expect(try #require(cluster[active].view.image.brokers[4]).epoch > epoch)
        #expect(cluster[4].failure == nil)
        #expect(cluster[4].reports.all.contains { $0.contains("registered as broker 4") })
    }

    @Test func brokerStopsIfLiveProcessHasItsID() throws {
        let epoch = try replace()
        let other = cluster[active].connect(listener: "CONTROLLER", serves: .controller)
        let version = BrokerHeartbeatRequest.apiKey.validVersions.upperBound
        for _ in 0..<40 where cluster[4].failure == nil {
            try other.send(
                BrokerHeartbeatRequest(brokerID: 4, brokerEpoch: epoch), version: version)
            let next = cluster.clock.now.monotonicMs + 1000
            try cluster.run { cluster.clock.now.monotonicMs >= next }
            let response = try other.receive(BrokerHeartbeatResponse.self, version: version)
            try #require(response?.message.errorCode == 0)
            cluster.isolated = []
        }
        let failure = try #require(cluster[4].failure)
        #expect(failure.contains(KafkaError.duplicateBrokerRegistration.name))
    }
}
