import BlockingAdmin
import KafkaWire
import Testing

@testable import ClusterDiagnosis

/// Tests the output of `doctor` and its parsing of a node's metrics.
@Suite struct DoctorReportTests {
    private static let finding = Finding(
        subject: "topic t", cause: "so it is", effect: "bad", remedy: "do this",
        command: "martlet x")

    private func report(_ count: Int) -> DoctorReport {
        var snapshot = ClusterSnapshot()
        snapshot.gaps = [.init(source: .directories, subject: "broker 2", reason: "it hung up")]
        return DoctorReport(
            snapshot,
            checks: [Check("byte-skew") { _ in Array(repeating: Self.finding, count: count) }])
    }

    @Test func textNamesCauseEffectAndRemedy() {
        #expect(
            report(1).text == """
                topic t: so it is [byte-skew]
                  effect: bad
                  remedy: do this
                    martlet x

                not checked: directory-failed, disk-nearly-full, byte-skew of broker 2: \
                it hung up
                1 finding in 0 brokers, 0 topics, 0 groups.

                """)
    }

    @Test func summarizesRepeatedFindings() {
        #expect(!report(DoctorReport.shown).text.contains("more similar findings"))
        #expect(report(DoctorReport.shown + 1).text.contains("byte-skew: 1 more similar findings"))
        #expect(
            report(DoctorReport.shown + 1).json["findings"]?.array?.count
                == DoctorReport.shown + 1)
    }

    @Test func jsonContainsAllFields() {
        #expect(
            report(1).json.description
                == #"{"healthy":false,"status":"warning","#
                + #""findings":[{"check":"byte-skew","subject":"topic t","#
                + #""cause":"so it is","effect":"bad","remedy":"do this","command":"martlet x","#
                + #""severity":"warning","manual":"docs/reference/cli.md#rebalance"}],"#
                + #""notChecked":[{"checks":["directory-failed","disk-nearly-full","#
                + #""byte-skew"],"subject":"broker 2","reason":"it hung up"}]}"#)
    }

    @Test(arguments: [(true, Int32(0)), (false, 3)])
    func aGapMakesTheHealthUnknown(isExpected: Bool, code: Int32) {
        var snapshot = DoctorChecksTests.healthy
        #expect(DoctorReport(snapshot).status == "healthy")
        snapshot.gaps = [.init(source: .quorum, subject: "", reason: "no", isExpected: isExpected)]
        let report = DoctorReport(snapshot)
        #expect(report.json["status"] == "unknown")
        #expect(report.exitCode == code)
        #expect(report.json["healthy"] == .boolean(isExpected))
        #expect(report.headline == "Health unknown: 2 checks could not run.")
        #expect(
            report.text == """
                not checked: even-voters, voter-away: no
                Health unknown: 2 checks could not run; the others found nothing in 3 brokers, \
                1 topic, 1 group.

                """)
    }

    @Test func theHeadlineNamesTheMostSevereCondition() {
        var snapshot = DoctorChecksTests.healthy
        snapshot.topics["orders"]?.minInSyncReplicas = 4
        #expect(
            DoctorReport(snapshot).headline
                == "Warning: a topic whose min.insync.replicas exceeds its replication factor.")
        snapshot.tables = [TableChecksTests.table(.stopped)]
        let report = DoctorReport(snapshot)
        #expect(report.status == "critical")
        #expect(report.exitCode == 1)
        #expect(
            report.headline
                == "Critical: a table that is not written until an operator acts; 1 other problem.")
    }

    @Test func parsesNodeMetrics() {
        let text = """
            # HELP process_open_fds Open file descriptors.
            process_open_fds 12
            process_max_fds 1024
            martlet_time_seconds 100.5
            kafka_broker_info{id="3",address="host:9092"} 1
            martlet_log_directory_device{logDirectory="/a \\"b\\\\c\\""} 7
            kafka_log_logcleanermanager_uncleanable_partitions_count{logDirectory="/a"} 1
            kafka_log_logcleanermanager_uncleanable_partitions_count{logDirectory="/b"} 2
            kafka_log_logcleanermanager_time_since_last_run_ms -1
            other{a="b"} 3
            """
        #expect(
            NodeMetrics(text, queried: 100_000...100_200)
                == NodeMetrics(
                    brokerID: 3, address: "host:9092", clock: 300...500, openFiles: 12,
                    maxFiles: 1024, devices: [#"/a "b\c""#: 7], uncleanableLogs: 3,
                    cleanerAge: nil))
        let broken = "process_open_fds\nprocess_max_fds{a=\"b 1\nprocess_max_fds{} x"
        #expect(NodeMetrics(broken, queried: 0...0) == NodeMetrics())
    }

    @Test func detectsExposedListeners() {
        func open(_ listeners: String) -> [String] {
            ListenerText.all([
                "listeners": listeners,
                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT, INSIDE:PLAINTEXT,OUT:SSL",
            ]).filter { !$0.isLocal && $0.securityProtocol == "PLAINTEXT" }.map(\.text)
        }
        #expect(
            open("PLAINTEXT://127.0.0.1:1,INSIDE://localhost:2,OUT://:3,inside://[::1]:4") == [])
        #expect(
            open("PLAINTEXT://:1, inside://10.0.0.1:2") == [
                "PLAINTEXT://:1", "inside://10.0.0.1:2",
            ])
    }

    @Test func formatsNumbersAndLists() {
        #expect(Formatting.list([1, 2, 3]) == "1, 2 and 3" && Formatting.list([Int]()) == "")
        #expect(Formatting.list(Array(1...9)) == "1, 2, 3, 4, 5, 6, 7 and 2 more")
        #expect(Formatting.bytes(999) == "999 bytes" && Formatting.bytes(1_250_000) == "1.3 MB")
        #expect(Formatting.duration(119_999) == "119 s" && Formatting.duration(7_200_000) == "2 h")
        #expect(
            Formatting.quoted("a b'c") == #"'a b'\''c'"# && Formatting.quoted("a-b:9") == "a-b:9")
    }
}
