import Testing

@testable import ClusterDiagnosis

/// Tests the findings about long steps and the state that clients create.
@Suite struct CapacityChecksTests {
    private static let stall = """
        martlet_stall_cpu_seconds{thread="loop-1",request="ListGroups",principal="User:a",\
        client_id="ui"} 0.75
        """
    private static let internalStall = """
        martlet_stall_cpu_seconds{thread="controller",request="timers",principal="",client_id=""} 2
        """
    private static let items = """
        martlet_items{kind="producer-ids"} 900
        martlet_items{kind="groups"} 899
        martlet_items_warning_level{kind="producer-ids"} 900
        martlet_items_warning_level{kind="groups"} 900
        martlet_items_limit{kind="producer-ids"} 1000
        martlet_items_by_creator{kind="producer-ids",principal="User:a",client_id="web"} 3
        martlet_items_by_creator{kind="producer-ids",principal="User:b",client_id="cron-*"} 800
        martlet_items_by_creator{kind="groups",principal="User:c",client_id="test"} 899
        """

    static let plants = [("thread-stalled", stall), ("many-items", items)].map { id, text in
        DoctorChecksTests.Plant(id) { $0.brokers[0].metrics = NodeMetrics(text, queried: 0...0) }
    }

    @Test func findingsNameTheClient() {
        var snapshot = DoctorChecksTests.healthy
        let text = [Self.stall, Self.internalStall, Self.items].joined(separator: "\n")
        snapshot.brokers[1].metrics = NodeMetrics(text, queried: 0...0)
        #expect(
            DoctorReport(snapshot).findings.map(\.1.cause) == [
                "thread loop-1 spent 750 ms of CPU time on ListGroups from client id 'ui' of "
                    + "User:a in the last minute",
                "thread controller spent 2000 ms of CPU time on timers in the last minute",
                "it holds 900 producer ids, and martlet.producer.ids.max is 1000; the most (800) "
                    + "were created by client id 'cron-*' of User:b",
            ])
    }
}
