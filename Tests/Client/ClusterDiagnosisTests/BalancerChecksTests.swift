import BlockingAdmin
import KafkaText
import KafkaWire
import NodeStatus
import Testing

@testable import ClusterDiagnosis

extension ClusterSnapshot {
    /// Adds a balancer, which reports a status unless `activity` is `nil`.
    fileprivate mutating func balance(
        _ mode: String, _ activity: BalancerStatus.Activity?, marked: String = "",
        _ change: (inout BalancerStatus) -> Void = { _ in }
    ) {
        balancer = BalancerOverview(configs: [
            "martlet.balance": mode, "martlet.balance.paused": "\(activity == .paused)",
            "martlet.balance.remove.brokers": marked,
        ])
        guard let activity else { return }
        var status = BalancerStatus(broker: 1, mode: mode, activity, "The reason.")
        change(&status)
        balancer?.status = status
    }

    /// Adds broker 4, which has no replicas.
    fileprivate mutating func addBroker(_ reachability: Broker.Reachability) {
        var broker = brokers[0]
        broker.id = 4
        broker.reachability = reachability
        brokers.append(broker)
    }
}

/// Tests the balancer's checks, and the advice of other checks while it is on.
@Suite struct BalancerChecksTests {
    typealias Plant = DoctorChecksTests.Plant

    private static let orders = TopicPartition(topic: "orders", partition: 0)
    private var snapshot = DoctorChecksTests.healthy
    private var checks: [String] { DoctorReport(snapshot).findings.map(\.check) }
    private var first: Finding? { DoctorReport(snapshot).findings.first?.finding }

    static let plants = [
        Plant("balancer-blocked") { $0.balance("on", .blocked) },
        Plant("balancer-problem") {
            $0.balance("on", .idle) { $0.problems = [.init("No room.", example: orders)] }
        },
        Plant("balancer-paused") { $0.balance("on", .paused) },
        Plant("balancer-advice") { $0.balance("advise", .advising) { $0.plannedCount = 1 } },
        Plant("marked-broker") { $0.balance("off", nil, marked: "3") },
        Plant("marked-broker") { $0.balance("advise", .idle, marked: "3, 9") },
    ]

    @Test(arguments: ["off", "advise", "on"])
    mutating func anIdleBalancerIsNotMentioned(mode: String) {
        snapshot.balance(mode, mode == "off" ? nil : .idle)
        #expect(DoctorReport(snapshot).text == "Nothing found in 3 brokers, 1 topic, 1 group.\n")
    }

    @Test mutating func aThrottledMoveIsANoteAndNoFinding() {
        snapshot.addBroker(.reachable)
        snapshot.now.partitions[Self.orders]?.replicas.append(4)
        snapshot.before?.partitions[Self.orders]?.replicas.append(4)
        #expect(checks == ["out-of-sync"])
        snapshot.balance("on", .moving) {
            $0.moves = [
                .init(Self.orders, from: [1, 2, 3], to: [1, 2, 4], reason: .balance, bytes: 9000)
            ]
            $0.runningCount = 1
            $0.bytesLeft = 9000
            $0.bytesPerSecond = 1024
            $0.secondsLeft = 9
        }
        let report = DoctorReport(snapshot)
        let note =
            "The balancer is moving. The reason. 0 moves completed, 1 running, 0 planned; 9.0 kB "
            + "to copy at up to 1.0 kB/s for each broker, about 9 s left."
        #expect(report.text == "note: \(note)\nNothing found in 4 brokers, 1 topic, 1 group.\n")
        #expect(report.exitCode == 0 && report.json["notes"] == .strings([note]))
        // The move does not excuse the partition's other replicas.
        snapshot.now.partitions[Self.orders]?.inSync = [1, 2]
        snapshot.before?.partitions[Self.orders]?.inSync = [1, 2]
        #expect(checks == ["out-of-sync"] && first?.subject == "broker 3")
    }

    @Test mutating func anUnregisteredBrokerWithReplicasIsNamed() {
        snapshot.now.partitions[Self.orders]?.replicas.append(4)
        snapshot.before?.partitions[Self.orders]?.replicas.append(4)
        #expect(checks == ["out-of-sync"] && first?.remedy?.contains("unregistered") == true)
    }

    @Test mutating func byteSkewIsLeftToTheBalancer() {
        snapshot.addBroker(.reachable)
        for index in 0..<3 {
            snapshot.brokers[index].directories["/data"]?.replicas[Self.orders] = 1 << 38
        }
        #expect(checks == ["byte-skew"] && first?.command?.contains("execute") == true)
        snapshot.balance("on", .waiting)
        #expect(checks == [])
        snapshot.balance("on", .idle)
        #expect(checks == ["byte-skew"] && first?.command == snapshot.balancerCommand)
        snapshot.balance("on", .idle, marked: "4") { $0.drainedBrokers = [4] }
        #expect(checks == [] && DoctorReport(snapshot).text.contains("and drained: broker 4."))
    }

    @Test mutating func leaderSkewIsLeftToTheBalancer() {
        for number in 6..<Int32(30) {
            snapshot.now.partitions[TopicPartition(topic: "orders", partition: number)] = .init(
                leader: 1, replicas: [1, 2, 3], inSync: [1, 2, 3], start: 0, end: 5000)
        }
        #expect(checks == ["leader-skew"])
        for activity in [BalancerStatus.Activity.moving, .idle] {
            snapshot.balance("on", activity)
            #expect(checks == [])
        }
        snapshot.balance("on", .paused)
        #expect(checks == ["leader-skew", "balancer-paused"])
        #expect(first?.command == snapshot.balancerCommand)
    }

    @Test mutating func aFencedBrokerIsUnregisteredOnlyWithoutReplicas() {
        snapshot.addBroker(.isOffline)
        snapshot.balance("on", .idle)
        let unregister = "martlet cluster unregister --id 4 \(snapshot.connection)"
        #expect(checks == ["broker-away"] && first?.command == unregister)
        // It may have replicas of a topic that the user cannot see.
        snapshot.gaps = [.init(source: .settings, subject: "1 topic", reason: "denied")]
        #expect(first?.command != unregister)
        snapshot.balance("on", .idle, marked: "4") { $0.drainedBrokers = [4] }
        #expect(first?.command == unregister)
        snapshot.now.partitions[Self.orders]?.replicas.append(4)
        #expect(first?.command == snapshot.balancerCommand)
        #expect(first?.remedy?.contains("is not rebuilding its replicas") == true)
        snapshot.balance("on", .moving, marked: "4")
        #expect(first?.remedy?.contains("so wait until") == true)
        snapshot.balance("on", .waiting)
        #expect(first?.remedy?.contains("let the balancer rebuild") == true)
    }
}
