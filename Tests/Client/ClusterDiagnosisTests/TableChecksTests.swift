import BlockingAdmin
import KafkaWire
import NodeStatus
import Testing

@testable import ClusterDiagnosis

/// Tests the checks of tables, and the summary of a table that they read.
@Suite struct TableChecksTests {
    static let plants = [
        DoctorChecksTests.Plant("table-stopped") { $0.tables = [table(.stopped)] },
        DoctorChecksTests.Plant("table-failing") { $0.tables = [table(.failing, ageMs: 120_000)] },
        DoctorChecksTests.Plant("table-silent") { $0.tables = [table(.stopped, ageMs: 120_001)] },
        DoctorChecksTests.Plant("table-silent") { $0.tables = [table(.running, ageMs: -120_001)] },
        DoctorChecksTests.Plant("table-silent") { $0.tables = [table(.stopped, of: "kafka.old")] },
        DoctorChecksTests.Plant("table-bad-records") { $0.tables = [table(.running, bad: 1)] },
        DoctorChecksTests.Plant("table-lag") { $0.tables = [table(.running, lagMs: 900_000)] },
        DoctorChecksTests.Plant("table-connector") {
            $0.tables = [table(.running, connector: "shop")]
            $0.connect.runs = [.init(url: "", connector: "other", state: "RUNNING")]
        },
        DoctorChecksTests.Plant("table-doubt") { $0.tables = [table(.running, doubt: "expired")] },
        DoctorChecksTests.Plant("table-retention") {
            // In a group of consumers, this would also be a growing lag.
            let orders = TopicPartition(topic: "orders", partition: 0)
            $0.now.groups = [.init(id: TableStatus.group, committed: [orders: 4000])]
            $0.before?.groups = [.init(id: TableStatus.group, committed: [orders: 4000])]
            $0.now.partitions[orders]?.end = 5001
            $0.ages[orders] = .init(lastMinute: 4001, safe: 4001)
            $0.tables = [table(.running)]
        },
    ]

    static func table(
        _ state: TableStatus.State, ageMs: Int64 = 0, of name: String = "kafka.orders",
        bad: Int64 = 0, lagMs: Int64? = nil, connector: String? = nil, doubt: String? = nil
    ) -> TableOverview {
        let now = DoctorChecksTests.healthy.now.time
        var status = TableStatus(table: name, node: 1)
        status.state = state
        status.reportedMs = now - ageMs
        status.badRecords = bad
        status.connector = connector
        status.doubt = doubt
        status.behindSinceMs = lagMs.map { status.reportedMs - $0 }
        return .init(topic: "orders", table: "kafka.orders", mode: "cdc", status: status, now: now)
    }

    @Test func lagIsUnknownWhileAnOffsetIs() {
        var table = Self.table(.running)
        table.partitions = [.init(offset: 3, endOffset: 10), .init(offset: 9, endOffset: 8)]
        #expect(table.lagRecords == 7)
        table.partitions[1].offset = .min
        #expect(table.lagRecords == 15)
        table.partitions[1].endOffset = nil
        #expect(table.lagRecords == nil)
    }
}
