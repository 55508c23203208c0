import BlockingAdmin
import KafkaProtocol
import KafkaWire
import MartletClient
import Synchronization
import Testing
import ToolTestSupport

@testable import ClusterDiagnosis

/// Tests the requests and the output of `doctor` for many brokers.
@Suite struct LargeClusterDiagnosisTests {
    @Test func summarizesAnOfflineRack() {
        var snapshot = ClusterSnapshot()
        for id in 0..<Int32(1000) {
            var broker = ClusterSnapshot.Broker(id: id, address: "host-\(id):9092")
            if id.isMultiple(of: 10) {
                broker.reachability = .isOffline
            } else {
                snapshot.gaps.append(.init(source: .metrics, subject: "broker \(id)", reason: "r"))
            }
            snapshot.brokers.append(broker)
        }
        for number in 0..<Int32(10_000) {
            let replicas: [Int32] = [number % 1000, (number + 1) % 1000, (number + 2) % 1000]
            let alive = replicas.filter { !$0.isMultiple(of: 10) }
            snapshot.now.partitions[TopicPartition(topic: "t", partition: number)] = .init(
                leader: alive.first, replicas: replicas, inSync: alive, start: 0, end: 10)
        }
        #expect(!SnapshotQueries.needsSecondSample(snapshot))
        #expect(snapshot.broker(999)?.id == 999 && snapshot.broker(1000) == nil)
        let report = DoctorReport(snapshot)
        #expect(report.findings.map(\.check) == Array(repeating: "broker-away", count: 100))
        #expect(report.text.split(separator: "\n").count < 30)
        #expect(report.text.contains(" of 895 more: use --json to list all\n"))
        #expect(report.json["notChecked"]?.array?.count == 900)
    }

    @Test(arguments: [DoctorReport.shown, DoctorReport.shown + 1])
    func limitsTheLinesAboutSkippedChecks(_ count: Int) {
        var snapshot = ClusterSnapshot()
        snapshot.gaps = (0..<count).map { .init(source: .groups, subject: "g\($0)", reason: "r") }
        #expect(DoctorReport(snapshot).text.contains("1 more") == (count > DoctorReport.shown))
    }

    /// A response that lists all brokers, requested from each broker, is quadratic in their number.
    @Test(arguments: [true, false])
    func requestsNoListOfBrokersFromEachBroker(verifiesIDs: Bool) throws {
        let ids = Array(Int32(1)...8)
        let keys = Mutex<[APIKey]>([])
        var versions = FakeBroker.versions()
        for index in versions.apiKeys.indices
        where !verifiesIDs && versions.apiKeys[index].apiKey == APIKey.apiVersions.rawValue {
            versions.apiKeys[index].maxVersion = 4
        }
        let fake = try FakeBroker.cluster([], versions: versions, brokers: ids) { request in
            keys.withLock { $0.append(request.key) }
            switch request.key {
            case .describeConfigs: return try request.respond(DescribeConfigsResponse())
            case .listPartitionReassignments:
                return try request.respond(ListPartitionReassignmentsResponse())
            default: return nil
            }
        }
        defer { fake.stop() }
        let cluster = try AdminSession(
            servers: fake.address, ["enable.metrics.push": "false"], id: "test")
        defer { cluster.close() }
        let nodes = try cluster.call { try await $0.describeCluster().nodes }
        keys.withLock { $0 = [] }
        let session = TolerantSession(cluster)
        var snapshot = ClusterSnapshot()
        snapshot.brokers = BrokerQueries(session: session, clusterID: "c").brokers(nodes)
        ControllerQueries(session: session).probe(&snapshot)
        #expect(snapshot.brokers.filter { $0.reachesController == true }.map(\.id) == ids)
        let sent = keys.withLock { $0 }
        #expect(sent.count { $0 == .describeCluster } == (verifiesIDs ? 0 : ids.count))
        #expect(!sent.contains(.describeQuorum))
    }
}
