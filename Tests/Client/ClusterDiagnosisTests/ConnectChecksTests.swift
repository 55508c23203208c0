import Testing

@testable import ClusterDiagnosis

/// Tests the checks of Connect, and the parsing of the workers' advertised addresses.
@Suite struct ConnectChecksTests {
    static let plants = [
        DoctorChecksTests.Plant("worker-unreachable") {
            $0.connect.unreachable = [("http://a:1", "refused")]
        },
        DoctorChecksTests.Plant("worker-unhealthy") {
            $0.connect.unhealthy = [("http://a:1", "denied")]
        },
        DoctorChecksTests.Plant("connector-failed") { $0.connect.runs = [run(nil, "FAILED")] },
        DoctorChecksTests.Plant("task-failed") { $0.connect.runs = [run(0, "FAILED")] },
        DoctorChecksTests.Plant("task-stalled") { snapshot in
            var stalled = run(0, "RUNNING")
            stalled.error = "The task is stalled: it has input"
            snapshot.connect.runs = [stalled]
        },
        DoctorChecksTests.Plant("connector-retrying") { $0.connect.runs = [run(nil, "RUNNING")] },
        DoctorChecksTests.Plant("task-retrying") { $0.connect.runs = [run(0, "RUNNING")] },
        DoctorChecksTests.Plant("task-restarts") { $0.connect.metrics = exits("task", 3) },
        DoctorChecksTests.Plant("jvm-restarts") { $0.connect.metrics = exits("java", 3) },
    ]

    private static func run(_ task: Int?, _ state: String) -> ConnectRun {
        .init(
            url: "http://a:1", connector: "my/sink", task: task, state: state, worker: "b:1",
            error: "denied")
    }

    static func exits(_ kind: String, _ count: Int) -> [String: [MetricSample]] {
        let text = "martlet_connect_\(kind)_recent_exits \(count).0\n"
        return ["b:1": MetricSample.all(in: text, named: ConnectQueries.metrics)]
    }

    @Test func anUnassignedTaskNamesItsLastWorker() {
        var snapshot = DoctorChecksTests.healthy
        snapshot.connect.runs = [Self.run(2, "UNASSIGNED"), Self.run(3, "STOPPED")]
        #expect(
            snapshot.unreachableWorkers().map(\.cause) == [
                "task 2 is assigned to no worker, and last ran on b:1"
            ])
    }

    @Test func aFailedTaskIsNamedWithItsErrorAndItsRestart() {
        var snapshot = DoctorChecksTests.healthy
        snapshot.connect.runs = [Self.run(2, "FAILED"), Self.run(3, "PAUSED")]
        #expect(
            snapshot.failedTasks() == [
                Finding(
                    subject: "connector my/sink", cause: "task 2 has failed on worker b:1: denied",
                    command: "curl -X POST 'http://a:1/connectors/my%2Fsink/restart"
                        + "?includeTasks=true&onlyFailed=true'")
            ])
    }

    @Test(arguments: [
        ("http://a:8083/", true), ("https://a:1", true), ("http://a:1/admin", false),
        ("http://a:1?x", false), ("ftp://a:1", false), ("", false),
    ])
    func followsOnlyPlainURLs(url: String, isFollowed: Bool) {
        let metadata = [0, 2, 0, UInt8(url.utf8.count)] + Array(url.utf8) + [0, 0, 0, 7]
        #expect(ConnectQueries.advertisedURL(in: metadata) == (isFollowed ? url : nil))
        #expect(ConnectQueries.advertisedURL(in: Array(metadata.prefix(3))) == nil)
    }
}
