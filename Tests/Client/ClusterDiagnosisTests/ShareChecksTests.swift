import KafkaWire
import NodeStatus
import Testing

@testable import ClusterDiagnosis

/// Tests the checks of share groups, at both sides of their thresholds.
@Suite struct ShareChecksTests {
    typealias Plant = DoctorChecksTests.Plant

    private static let orders = TopicPartition(topic: "orders", partition: 0)
    private static let deadLetterKey = "errors.deadletterqueue.topic.name"
    /// Four fifths of the topic's retention of seven days.
    private static let nearRetention = 483_840_000

    static let plants = [
        Plant("blocked-key") { block(&$0) { $0.oldestState = .backoff } },
        Plant("blocked-key") { block(&$0) { $0.oldestAgeMs = 60_000 } },
        Plant("blocked-key") { block(&$0) { $0.oldestDeliveryCount = 2 } },
        Plant("blocked-key") {
            block(&$0) {
                $0.oldestState = .delayed
                $0.limit = .lookAhead
            }
        },
        Plant("dead-letter-topic") { configure(&$0, [deadLetterKey: "dlq.missing"]) },
        Plant("dead-letter-topic") { configure(&$0, [deadLetterKey: "orders"]) },
        Plant("dead-letter-topic") {
            configure(&$0, [deadLetterKey: "orders"])
            $0.topics["orders"]?.takesDeadLetters = true
            $0.brokers[0].settings["errors.deadletterqueue.topic.name.prefix"] = "dlq."
        },
        Plant("dead-letter-topic") {
            block(&$0) { $0.deadLetterError = "the topic has no leader" }
            $0.now.shareGroups[0].settings[deadLetterKey] = "orders"
            $0.topics["orders"]?.takesDeadLetters = true
        },
        Plant("delay-near-retention") {
            configure(&$0, ["martlet.share.delay.max.ms": "\(nearRetention)"])
        },
        Plant("delay-near-retention") {
            // The four retries wait for 1, 2, 4 and 8 seconds.
            configure(
                &$0,
                [
                    "martlet.share.delay.ms": "\(nearRetention - 15_000)",
                    "martlet.share.retry.backoff.ms": "1000",
                ])
        },
    ]

    private static let harmless = [
        Plant("a record in its first minute") { block(&$0) { $0.oldestAgeMs = 59_999 } },
        Plant("a record that is not due") { block(&$0) { $0.oldestState = .delayed } },
        Plant("a backlog that moves") {
            block(&$0) { $0.oldestAgeMs = 3_600_000 }
            $0.now.shareGroups[0].statuses[orders]?.startOffset += 1
        },
        Plant("a usable dead-letter topic") {
            configure(&$0, [deadLetterKey: "orders"])
            $0.topics["orders"]?.takesDeadLetters = true
        },
        Plant("a dead-letter topic that is created on demand") {
            configure(&$0, [deadLetterKey: "dlq.missing"])
            $0.brokers[0].settings["errors.deadletterqueue.auto.create.topics.enable"] = "true"
        },
        Plant("a shorter delay") {
            configure(&$0, ["martlet.share.delay.ms": "\(nearRetention - 1)"])
        },
    ]

    private static func configure(_ snapshot: inout ClusterSnapshot, _ settings: [String: String]) {
        snapshot.now.shareGroups = [.init(id: "workers", topics: ["orders"], settings: settings)]
    }

    /// Adds a group in which a held record has blocked its key in both samples.
    private static func block(
        _ snapshot: inout ClusterSnapshot, _ change: (inout SharePartitionStatus) -> Void
    ) {
        var status = SharePartitionStatus(topic: "orders", partition: 0)
        status.startOffset = 17
        status.blockedByKey = 3
        status.oldestState = .acquired
        change(&status)
        let groups = [ClusterSnapshot.ShareGroup(id: "workers", statuses: [orders: status])]
        snapshot.now.shareGroups = groups
        snapshot.before?.shareGroups = groups
    }

    @Test(arguments: harmless) func findsNothingIn(_ plant: Plant) {
        var snapshot = DoctorChecksTests.healthy
        plant.change(&snapshot)
        #expect(DoctorReport(snapshot).findings.map(\.check) == [])
    }

    @Test func rangeLimitHasARemedyThatExists() throws {
        var snapshot = DoctorChecksTests.healthy
        Self.block(&snapshot) {
            $0.oldestState = .delayed
            $0.limit = .storedRanges
            $0.blockedByKey = 0
        }
        let remedy = try #require(DoctorReport(snapshot).findings.first?.finding.remedy)
        #expect(remedy.hasPrefix("add partitions") && remedy.contains("--skip-record orders:0:17"))
    }

    @Test func namesTheBlockingRecord() throws {
        var snapshot = DoctorChecksTests.healthy
        Self.block(&snapshot) {
            $0.oldestState = .backoff
            $0.oldestDeliveryCount = 2
        }
        #expect(SnapshotQueries.needsSecondSample(snapshot))
        let finding = try #require(DoctorReport(snapshot).findings.first).finding
        #expect(
            finding.cause
                == "in orders-0, the oldest unfinished record, offset 17, waits for its retry "
                + "(2 deliveries, written 0 s ago); key order holds up 3 records")
        #expect(finding.command?.contains("--topic orders --partition 0 --offset 17") == true)
    }
}
