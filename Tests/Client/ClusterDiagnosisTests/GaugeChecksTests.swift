import KafkaWire
import NodeStatus
import Testing

@testable import ClusterDiagnosis

/// Tests the findings for conditions that nodes report in their metrics.
@Suite struct GaugeChecksTests {
    static let plants = GaugeCheck.all.map { check in
        DoctorChecksTests.Plant(check.id) {
            $0.brokers[0].metrics = NodeMetrics("\(check.metric) 2000\n", queried: 0...0)
        }
    }

    @Test func reportsOnlyTheSeriesAboveTheirThresholds() {
        var snapshot = DoctorChecksTests.healthy
        let text = """
            martlet_log_directory_full{logDirectory="/a"} 0
            martlet_log_directory_full{logDirectory="/b"} 1
            martlet_withdrawn_replicas{reason="disk-full"} 3
            martlet_damaged_replicas NaN
            martlet_controller_thread_blocked_seconds 10
            """
        snapshot.brokers[1].metrics = NodeMetrics(text, queried: 0...0)
        #expect(snapshot.brokers[1].metrics?.cleanerAge == nil)
        #expect(
            DoctorReport(snapshot).findings.map { "\($1.subject): \($1.cause)" } == [
                "broker 2: the disk of /b has reached martlet.disk.min.free.bytes",
                "broker 2: the broker has withdrawn 3 replicas: disk-full",
            ])
    }

    @Test func damagedJournalIsFoundWithoutMetricsAndNamesSoleReplicas() throws {
        var snapshot = DoctorChecksTests.healthy
        snapshot.brokers[0].metrics = nil
        snapshot.brokers[0].scrub = ScrubStatus()
        snapshot.brokers[0].scrub?.damagedJournals = ["/data"]
        let found = try finding("journal-damaged", snapshot)
        #expect(found.cause.contains("journal of /data") && found.effect == nil)
        #expect(DoctorReport(snapshot).status == "critical")
        snapshot.now.partitions[Self.orders]?.replicas = [1]
        #expect(try finding("journal-damaged", snapshot).effect?.hasSuffix(": orders-0") == true)
    }

    @Test func soleReplicaIsNotAdvisedToKeepOthersRunning() throws {
        var snapshot = DoctorChecksTests.healthy
        snapshot.brokers[0].metrics = NodeMetrics("martlet_damaged_replicas 1\n", queried: 0...0)
        snapshot.brokers[0].scrub = ScrubStatus()
        snapshot.brokers[0].scrub?.damage = [
            .init(Self.orders, segment: 0, state: "verifying", reason: "r")
        ]
        snapshot.now.partitions[TopicPartition(topic: "orders", partition: 1)]?.replicas = [1]
        #expect(try finding("damaged-replica", snapshot).remedy == nil)
        snapshot.now.partitions[Self.orders]?.replicas = [1]
        #expect(try finding("damaged-replica", snapshot).remedy?.contains("a backup") == true)
    }

    private static let orders = TopicPartition(topic: "orders", partition: 0)

    private func finding(_ check: String, _ snapshot: ClusterSnapshot) throws -> Finding {
        try #require(DoctorReport(snapshot).findings.first { $0.check == check }).finding
    }

    @Test(arguments: [true, false]) func suggestsAnElectionOnlyIfAllReplicasRun(allRun: Bool) throws
    {
        var snapshot = DoctorChecksTests.healthy
        snapshot.now.partitions[TopicPartition(topic: "orders", partition: 0)]?.leader = nil
        if !allRun { snapshot.brokers[2].reachability = .isOffline }
        let finding = try #require(snapshot.leaderlessPartitions().first)
        #expect(finding.remedy?.contains("UNCLEAN") == allRun)
    }
}
