import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus
import Synchronization
import Testing
import ToolSupport
import ToolTestSupport

@testable import AdminTools

/// Brokers 1 and 2 with the balancer's configs and status.
private final class BalancedCluster: Sendable {
    struct State {
        /// `nil` for Apache Kafka.
        var mode: String? = "on"
        var paused: String?
        var marked: String?
        var status: BalancerStatus?
        /// The status after the next change of the configs.
        var next: BalancerStatus?
        var statusError = KafkaError.none
    }

    let state: Mutex<State>

    init(_ state: State) { self.state = Mutex(state) }

    /// Runs `body` with short timeouts. Returns its output, followed by its failure.
    func run(_ body: (BalancerCommands) throws -> Void) throws -> String {
        let broker = try start()
        defer { broker.stop() }
        let session = try AdminSession(servers: broker.address, [:], id: "test")
        defer { session.close() }
        let console = Console(captures: true)
        var commands = BalancerCommands(cluster: session, console: console, connection: "…")
        commands.statusTimeoutMilliseconds = 0
        commands.pauseTimeoutMilliseconds = 0
        do { try body(commands) } catch { console.error("Failed: \(error.cause)") }
        return console.output + console.capturedErrors
    }

    func status(_ options: String...) throws -> (code: Int32, out: String, errors: String) {
        let broker = try start()
        defer { broker.stop() }
        let console = Console(captures: true)
        let command = ["martlet", "rebalance", "status", "--bootstrap-server", broker.address]
        let code = tools.run(command + options, console)
        return (code, console.output.replacing(broker.address, with: "B"), console.capturedErrors)
    }

    private func start() throws -> FakeBroker {
        try FakeBroker.cluster([], brokers: [2, 1]) { [self] request in
            switch request.key {
            case .describeConfigs:
                let resources = try request.decoded(DescribeConfigsRequest.self).resources
                return try request.respond(DescribeConfigsResponse(results: resources.map(result)))
            case .incrementalAlterConfigs:
                let resource = try request.decoded(IncrementalAlterConfigsRequest.self).resources[0]
                #expect(resource.resourceName == "")
                #expect(resource.configs.map(\.name) == ["martlet.balance.paused"])
                state.withLock {
                    $0.paused = resource.configs[0].value
                    $0.status = $0.next ?? $0.status
                }
                return try request.respond(
                    IncrementalAlterConfigsResponse(responses: [
                        .init(resourceType: 4, resourceName: "")
                    ]))
            default: return nil
            }
        }
    }

    private func result(
        _ resource: DescribeConfigsRequest.DescribeConfigsResource
    ) -> DescribeConfigsResponse.DescribeConfigsResult {
        let state = state.withLock { $0 }
        var result = DescribeConfigsResponse.DescribeConfigsResult(
            resourceType: 4, resourceName: resource.resourceName)
        if resource.configurationKeys != StatusQuery<BalancerStatus>.balancer.keys {
            result.configs = [
                .init(name: "martlet.balance", value: state.mode),
                .init(name: "martlet.balance.paused", value: state.paused),
                .init(name: "martlet.balance.remove.brokers", value: state.marked),
            ]
        } else if let status = state.status, "\(status.broker)" == resource.resourceName {
            result.configs = status.entries.map { .init(name: $0.name, value: $0.value) }
        } else {
            result.errorCode = state.statusError.rawValue
        }
        return result
    }
}

@Suite struct BalancerCommandsTests {
    private let paused = BalancerStatus(broker: 1, mode: "on", .paused, "Paused.")
    private let moving: BalancerStatus = {
        var status = BalancerStatus(broker: 1, mode: "on", .moving, "Moving partitions.")
        status.moves = [
            .init(
                TopicPartition(topic: "t", partition: 0), from: [1, 3], to: [1, 2],
                reason: .replace,
                bytes: 4000, copiedBytes: 1000),
            .init(
                TopicPartition(topic: "t", partition: 1), from: [3], to: [2], reason: .replace,
                bytes: 2000),
        ]
        status.runningCount = 1
        status.plannedCount = 3
        status.completedCount = 5
        status.bytesLeft = 9000
        status.bytesPerSecond = 2000
        status.secondsLeft = 300
        status.drainedBrokers = [4]
        return status
    }()

    @Test func printsTheMovesAndTheTimeLeft() throws {
        let cluster = BalancedCluster(.init(marked: "3,4", status: moving))
        let (code, out, errors) = try cluster.status()
        #expect(code == 0 && errors == "")
        let expected = """
            Mode: on, run by broker 1
            Activity: moving. Moving partitions.
            Progress: 5 moves completed, 1 running, 3 planned; 9.0 kB to copy at up to 2.0 kB/s \
            for each broker, about 5 min left.
            PARTITION FROM TO PURPOSE COPIED
            t-0 1,3 1,2 replace an offline broker 1.0 kB of 4.0 kB
            t-1 3 2 replace an offline broker planned, 2.0 kB
            2 moves not listed.
            Marked for removal and drained: broker 4.
            Marked for removal, but not drained or not registered: broker 3.
            Before you stop a node that is also a controller, remove it from the quorum.
            """
        let lines: [String] = out.split(separator: "\n").map { line in
            line.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        }
        #expect(lines.joined(separator: "\n") == expected)
        #expect(try cluster.status("--json").out == moving.json.description + "\n")
    }

    @Test func exitsWithOneIfBlockedOrWithProblems() throws {
        // Broker 1 is shutting down, so broker 2 reports.
        var status = BalancerStatus(broker: 2, mode: "on", .blocked, "An outage.")
        let blocked = try BalancedCluster(.init(status: status)).status()
        #expect(blocked.code == 1 && blocked.out.contains("blocked. An outage."))
        status.activity = .idle
        status.problems = [.init("No room.", example: TopicPartition(topic: "t", partition: 7))]
        let idle = try BalancedCluster(.init(status: status)).status()
        #expect(idle.code == 1 && idle.out.hasSuffix("Problem: No room. Example: t-7.\n"))
    }

    @Test func explainsThatItIsOff() throws {
        let cluster = BalancedCluster(.init(mode: "off", paused: "true", marked: "3"))
        let (code, out, _) = try cluster.status()
        #expect(code == 0 && out.hasPrefix("The balancer is off."))
        #expect(out.contains("--add-config martlet.balance=advise --bootstrap-server B\n"))
        #expect(out.contains("lists broker 3.") && out.contains("martlet.balance.paused is set"))
        let json = try cluster.status("--json").out
        #expect(json.contains(#""mode":"off","activity":"off""#))
        #expect(json.contains(#""runningCount":0"#) && json.contains(#""drainedBrokers":[]"#))
    }

    @Test func aMissingOrDeniedStatusIsNotOff() throws {
        let silent = try BalancedCluster(.init()).run { _ = try $0.status(asJSON: true) }
        #expect(silent.hasPrefix("Failed: martlet.balance is on, but no broker reports"))
        let denied = try BalancedCluster(
            .init(mode: "off", statusError: .clusterAuthorizationFailed)
        ).status()
        #expect(denied.code == 1 && denied.out == "")
        #expect(denied.errors.contains("CLUSTER_AUTHORIZATION_FAILED"))
    }

    @Test func pausesAndResumes() throws {
        let cluster = BalancedCluster(.init(status: moving, next: paused))
        #expect(try cluster.run { try $0.pause() }.hasPrefix("The balancer is paused, and none"))
        #expect(cluster.state.withLock { $0.paused } == "true")
        #expect(try cluster.run { try $0.resume() }.contains("has not confirmed"))
        cluster.state.withLock { $0.next = moving }
        #expect(try cluster.run { try $0.resume() } == "The balancer has resumed.\n")
        #expect(cluster.state.withLock { $0.paused } == nil)
    }

    @Test func aPauseReportsWhatItDidNotAchieve() throws {
        var status = paused
        status.runningCount = 2
        let busy = try BalancedCluster(.init(status: status)).run { try $0.pause() }
        #expect(busy.hasPrefix("Failed:") && busy.contains("still has 2 moves in progress"))
        let silent = try BalancedCluster(.init()).run { try $0.pause() }
        #expect(silent.hasPrefix("Failed:") && silent.contains("has not confirmed"))
        let off = try BalancedCluster(.init(mode: "off")).run { try $0.pause() }
        #expect(off.hasPrefix("martlet.balance is off, so"))
    }

    @Test func aClusterWithoutABalancerIsNotChanged() throws {
        let cluster = BalancedCluster(.init(mode: nil))
        #expect(try cluster.run { try $0.pause() }.contains("This cluster has no balancer"))
        #expect(cluster.state.withLock { $0.paused } == nil)
        #expect(try cluster.status().code == 1)
    }

    @Test(arguments: ["on", "advise", nil]) func warnsOnlyWhileItIsOn(mode: String?) throws {
        let cluster = BalancedCluster(.init(mode: mode, marked: "4"))
        let text = try cluster.run { $0.warnOfUndoing(drained: [3]) }
        #expect(text.isEmpty == (mode != "on"))
        #expect(text.contains("'martlet.balance.remove.brokers=[3,4]'") == (mode == "on"))
    }
}
