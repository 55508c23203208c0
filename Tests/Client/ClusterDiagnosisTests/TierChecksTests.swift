import KafkaWire
import NodeStatus
import Testing

@testable import ClusterDiagnosis

/// Tests the checks of tiered storage, and the status that they read.
@Suite struct TierChecksTests {
    static let plants = [
        DoctorChecksTests.Plant("upload-lag") { delay(&$0, 0, byMs: 300_000) },
        DoctorChecksTests.Plant("remote-store") { snapshot in
            var status = PartitionTierStatus(TopicPartition(topic: "orders", partition: 0))
            status.problem = "mount the store"
            snapshot.tiers[status.partition] = status
        },
        DoctorChecksTests.Plant("recovery-point") { $0.recoveryPoint = point(ageMs: 420_001) },
    ]

    private static func point(ageMs: Int64, intervalMs: Int64 = 60_000) -> RecoveryPointStatus {
        var status = RecoveryPointStatus()
        status.hasPoint = true
        status.ageMs = ageMs
        status.intervalMs = intervalMs
        return status
    }

    private static func delay(_ snapshot: inout ClusterSnapshot, _ number: Int32, byMs lag: Int64) {
        var status = PartitionTierStatus(TopicPartition(topic: "orders", partition: number))
        status.lagBytes = 1_000_000
        status.lagMs = lag
        snapshot.tiers[status.partition] = status
    }

    @Test func shorterLagIsNotReported() {
        var snapshot = DoctorChecksTests.healthy
        Self.delay(&snapshot, 0, byMs: 299_999)
        #expect(snapshot.laggingUploads().isEmpty)
    }

    @Test func eachLeaderHasOneFindingThatNamesItsWorstPartition() throws {
        var snapshot = DoctorChecksTests.healthy
        Self.delay(&snapshot, 0, byMs: 400_000)
        Self.delay(&snapshot, 3, byMs: 900_000)
        Self.delay(&snapshot, 1, byMs: 400_000)
        snapshot.brokers[1].settings["remote.log.manager.copy.max.bytes.per.second"] = "1000"
        let findings = snapshot.laggingUploads()
        try #require(findings.map(\.subject) == ["broker 1", "broker 2"])
        #expect(
            findings[0].cause.contains("2 partitions") && findings[0].cause.contains("orders-3"))
        #expect(findings.map { $0.remedy?.contains("from 1000") == true } == [false, true])
    }

    @Test func aRecentOrUnscheduledRecoveryPointIsNotReported() {
        var snapshot = DoctorChecksTests.healthy
        for point in [Self.point(ageMs: 420_000), Self.point(ageMs: 1 << 40, intervalMs: 0)] {
            snapshot.recoveryPoint = point
            #expect(snapshot.overdueRecoveryPoint().isEmpty)
        }
    }

    @Test func anOverdueRecoveryPointIsReportedWithItsCause() {
        var snapshot = DoctorChecksTests.healthy
        var cause: String { snapshot.overdueRecoveryPoint().first?.cause ?? "" }
        snapshot.recoveryPoint = Self.point(ageMs: 900_000)
        snapshot.recoveryPoint?.pendingPartitions = 2
        #expect(cause.hasPrefix("the newest recovery point") && cause.hasSuffix("2 partitions"))
        snapshot.recoveryPoint?.hasPoint = false
        snapshot.recoveryPoint?.problem = "orders-0 is offline"
        #expect(cause.contains("no recovery point") && cause.hasSuffix(": orders-0 is offline"))
    }

    @Test func statusSurvivesItsEncoding() {
        var status = PartitionTierStatus(TopicPartition(topic: "orders", partition: 7))
        #expect(PartitionTierStatus(json: status.json) == status)
        status.remoteBytes = 1 << 50
        status.copyBytes = 2
        status.lagBytes = 3
        status.lagMs = 4
        #expect(PartitionTierStatus(json: status.json) == status)
        status.copyBytes = 1 << 50 + 1
        for text in [status.json, "", "[]", #"{"topic":"t","partition":-1,"copyBytes":0}"#] {
            #expect(PartitionTierStatus(json: text) == nil)
        }
    }
}
