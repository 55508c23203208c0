import HealthConditions
import KafkaText
import KafkaWire
import Testing

@testable import ClusterDiagnosis

/// Tests that each check, and no other, detects its problem in an otherwise healthy cluster.
@Suite struct DoctorChecksTests {
    typealias Picture = ClusterSnapshot

    private static let orders = TopicPartition(topic: "orders", partition: 0)
    private static let day: Int64 = 86_400_000
    private static let now = 1000 * day

    /// Three brokers, a topic of six partitions that a group reads.
    static let healthy: Picture = {
        var snapshot = Picture()
        snapshot.brokers = (Int32(1)...3).map { id in
            var broker = Picture.Broker(id: id, address: "127.0.0.1:\(9092 + id)")
            broker.settings = [
                "listeners": "PLAINTEXT://127.0.0.1:9092,CONTROLLER://localhost:9093",
                "unclean.leader.election.enable": "false", "log.cleaner.backoff.ms": "15000",
            ]
            broker.directories["/data"] = .init(totalBytes: 1 << 40, freeBytes: 1 << 39)
            broker.metrics = NodeMetrics(
                clock: -5...5, openFiles: 100, maxFiles: 1000, devices: ["/data": 1],
                uncleanableLogs: 0, cleanerAge: 10_000)
            return broker
        }
        snapshot.topics["orders"] = .init(minInSyncReplicas: 2, retentionMs: 7 * day)
        snapshot.now.time = now
        for number in 0..<Int32(6) {
            let first = number % 3 + 1
            let replicas = [first, first % 3 + 1, (first + 1) % 3 + 1]
            snapshot.now.partitions[TopicPartition(topic: "orders", partition: number)] = .init(
                leader: first, replicas: replicas, inSync: replicas, start: 0, end: 5000)
        }
        snapshot.now.groups = [
            .init(
                id: "readers", assigned: [orders], hasMembers: true, committed: [orders: 5000])
        ]
        snapshot.now.voters = (1...3).map { .init(id: $0, silentMs: 100) }
        snapshot.before = snapshot.now
        snapshot.before?.time -= 6000
        return snapshot
    }()

    struct Plant: Sendable, CustomTestStringConvertible {
        let check: String
        let change: @Sendable (inout Picture) -> Void
        init(_ check: String, _ change: @escaping @Sendable (inout Picture) -> Void) {
            self.check = check
            self.change = change
        }
        var testDescription: String { check }
    }

    @Test func aHealthyClusterHasNoFindings() {
        #expect(DoctorReport(Self.healthy).findings.map(\.check) == [])
        #expect(
            DoctorReport(Self.healthy).text == "Nothing found in 3 brokers, 1 topic, 1 group.\n")
    }

    @Test(arguments: plants) func injectedFaultTriggersOnlyItsCheck(_ plant: Plant) {
        var snapshot = Self.healthy
        plant.change(&snapshot)
        let findings = DoctorReport(snapshot).findings
        #expect(findings.map(\.check) == [plant.check])
        for finding in DoctorReport(snapshot).json["findings"]?.array ?? [] {
            let texts = ["subject", "cause", "effect", "remedy"].map { finding[$0]?.string ?? "" }
            #expect(texts.allSatisfy { !$0.isEmpty })
        }
    }

    /// Returns the findings after each follower has stopped replicating from its leader.
    private func findings(
        _ links: [(follower: Int32, leader: Int32)], failure: String? = nil
    ) -> [Finding] {
        var snapshot = Self.healthy
        for (follower, leader) in links {
            snapshot.brokers[Int(follower) - 1].metrics?.fetchFailures[leader] = failure
            for (id, partition) in snapshot.now.partitions where partition.leader == leader {
                snapshot.now.partitions[id]?.inSync.removeAll { $0 == follower }
                snapshot.before?.partitions[id]?.inSync.removeAll { $0 == follower }
            }
        }
        return snapshot.laggingReplicas()
    }

    @Test func blamesTheBrokerThatFailsWithMostPeers() {
        let asLeader: [(Int32, Int32)] = [(1, 3), (2, 3)]
        let asFollower: [(Int32, Int32)] = [(3, 1), (3, 2)]
        for links in [asLeader, asFollower, asLeader + asFollower] {
            #expect(Set(findings(links.map { ($0.0, $0.1) }).map(\.subject)) == ["broker 3"])
        }
    }

    @Test func fetchFailureDecidesBetweenTwoBrokers() throws {
        let distrust = "the peer's certificate is expired or not trusted"
        let finding = try #require(findings([(1, 3)], failure: distrust).first)
        #expect(finding.subject == "broker 3" && finding.cause.hasSuffix(distrust))
        let rejection = "the peer rejected the certificate sent to it"
        #expect(findings([(1, 3)], failure: rejection).map(\.subject) == ["broker 1"])
    }

    @Test func everyCheckHasAnInjectedFault() {
        #expect(Set(Self.plants.map(\.check)) == Set(Check.all.map(\.name)))
    }

    @Test func everyConditionWithFindingsHasOneCheck() {
        #expect(Check.all.map(\.name) == Condition.all.filter(\.hasFindings).map(\.id))
    }

    @Test func aMinimumAboveTheReplicasDoesNotRejectWrites() throws {
        var snapshot = Self.healthy
        snapshot.brokers.removeLast(2)
        snapshot.now.partitions = [Self.orders: .init(leader: 1, replicas: [1], inSync: [1])]
        snapshot.before = nil
        let findings = try #require(DoctorReport(snapshot).json["findings"]?.array)
        #expect(findings.map { $0["check"] } == ["min-insync-replicas"])
        #expect(findings.first?["effect"]?.string?.contains("acks=all are accepted") == true)
    }

    private static let replicaPlants = [
        Plant("quorum-lost") {
            $0.brokers[0].reachesController = false
            $0.brokers[1].reachability = .connectionFailed("refused")
            $0.brokers[2].reachability = .unknownHost
        },
        Plant("quorum-lost") {
            // DescribeQuorum was denied, so only the metrics show it.
            for index in 0..<3 { $0.brokers[index].metrics?.hasController = false }
        },
        Plant("controller-unreachable") {
            for index in 0..<3 { $0.brokers[index].reachesController = index != 2 }
        },
        Plant("advertised-address") {
            $0.brokers[0].reachesController = true
            $0.brokers[2].reachability = .connectionFailed("refused")
        },
        Plant("broker-unresponsive") {
            $0.brokers[0].reachesController = true
            $0.brokers[2].reachability = .connectionFailed("the request timed out")
            $0.brokers[2].isUnresponsive = true
        },
        Plant("certificate") { $0.brokers[2].reachability = .tlsFailed("not trusted") },
        Plant("broker-away") { $0.brokers[2].reachability = .isOffline },
        Plant("advertised-address") { $0.brokers[2].reachability = .unknownHost },
        Plant("advertised-address") { $0.brokers[2].reachability = .wrongNode("broker 1") },
        Plant("no-leader") { $0.now.partitions[orders]?.leader = nil },
        Plant("out-of-sync") {
            $0.before?.partitions[orders]?.inSync = [1, 2]
            $0.now.partitions[orders]?.inSync = [1, 2]
        },
        Plant("under-min-isr") {
            // The replicas are catching up, so they are not reported themselves.
            $0.before?.partitions[orders]?.inSync = [1]
            $0.before?.partitions[orders]?.missing = [2: 100, 3: 100]
            $0.now.partitions[orders]?.inSync = [1]
            $0.now.partitions[orders]?.missing = [2: 10, 3: 10]
        },
        Plant("min-insync-replicas") { $0.topics["orders"]?.minInSyncReplicas = 4 },
        Plant("one-replica") {
            $0.topics["single"] = .init()
            $0.now.partitions[TopicPartition(topic: "single", partition: 0)] = .init(
                leader: 1, replicas: [1], inSync: [1], start: 0, end: 0)
        },
        Plant("unclean-elections") { $0.topics["orders"]?.allowsUncleanElections = true },
        Plant("unclean-elections") {
            for index in 0..<3 {
                $0.brokers[index].settings["unclean.leader.election.enable"] = "true"
            }
        },
        Plant("even-voters") { $0.now.voters.append(.init(id: 4, silentMs: 0)) },
        Plant("voter-away") { $0.now.voters[1].silentMs = 10_001 },
        Plant("voter-away") {
            $0.now.voters[1].directoryID = "old"
            $0.now.voters[1].successorDirectoryID = "new"
        },
        Plant("voter-away") {
            $0.before?.voters[1].silentMs = nil
            $0.now.voters[1].silentMs = nil
        },
    ]

    private static let machinePlants = [
        Plant("directory-failed") { $0.brokers[0].directories["/data"]?.hasFailed = true },
        Plant("disk-nearly-full") { $0.brokers[0].directories["/data"]?.freeBytes = 1 << 36 },
        Plant("remote-read") { $0.brokers[0].newRemoteReadErrors = ["orders": 1] },
        Plant("shared-disk") { $0.brokers[0].metrics?.devices["/other"] = 1 },
        Plant("file-descriptors") { $0.brokers[0].metrics?.openFiles = 701 },
        Plant("clocks-apart") { $0.brokers[0].metrics?.clock = 1006...1016 },
        Plant("cleaner") { $0.brokers[0].settings["log.cleaner.enable"] = "false" },
        Plant("cleaner") { $0.brokers[0].metrics?.uncleanableLogs = 1 },
        Plant("cleaner") { $0.brokers[0].metrics?.cleanerAge = 3_600_001 },
        Plant("ignored-setting") { $0.brokers[0].unknownSettings = ["log.retenton.ms"] },
        Plant("open-listener") {
            $0.brokers[0].settings["listeners"] = "OUTSIDE://:9092"
            $0.brokers[0].settings["listener.security.protocol.map"] = "OUTSIDE:PLAINTEXT"
        },
        Plant("certificate") { $0.certificates = [.init(address: "a:1", end: now + 29 * day)] },
    ]

    private static let loadPlants = [
        Plant("leader-skew") {
            for number in 6..<Int32(20) {
                $0.now.partitions[TopicPartition(topic: "orders", partition: number)] = .init(
                    leader: 1, replicas: [1, 2, 3], inSync: [1, 2, 3], start: 0, end: 5000)
            }
        },
        Plant("byte-skew") { $0.brokers[0].directories["/data"]?.replicas[orders] = 1 << 35 },
        Plant("hot-partition") { $0.now.partitions[orders]?.start = -50_000 },
        Plant("never-commits") {
            $0.before?.groups[0].committed = [:]
            $0.now.groups[0].committed = [:]
            $0.now.partitions[orders]?.end = 5001
        },
        Plant("lag-grows") {
            $0.before?.groups[0].committed[orders] = 4000
            $0.now.groups[0].committed[orders] = 4000
            $0.now.partitions[orders]?.end = 5001
            $0.ages[orders] = .init(lastMinute: 4001, safe: 0)
        },
        Plant("losing-records") {
            $0.before?.groups[0].committed[orders] = 4000
            $0.now.groups[0].committed[orders] = 4000
            $0.ages[orders] = .init(lastMinute: 4001, safe: 4001)
        },
        Plant("offset-out-of-range") { $0.now.partitions[orders]?.start = 5001 },
        Plant("offset-out-of-range") { $0.now.groups[0].committed[orders] = 5001 },
        Plant("hanging-transaction") {
            $0.transactions = [
                .init(partition: orders, producerID: 7, start: 12, lastTimestamp: now - day)
            ]
        },
    ]
    static let plants =
        replicaPlants + machinePlants + loadPlants + ShareChecksTests.plants
        + TierChecksTests.plants + GaugeChecksTests.plants + LinkChecksTests.plants
        + TableChecksTests.plants + ConnectChecksTests.plants + CapacityChecksTests.plants
        + BalancerChecksTests.plants

    private static let limits = [
        Plant("out-of-sync") {
            // The replica is catching up.
            $0.before?.partitions[orders]?.inSync = [1, 2]
            $0.before?.partitions[orders]?.missing = [3: 100]
            $0.now.partitions[orders]?.inSync = [1, 2]
            $0.now.partitions[orders]?.missing = [3: 90]
        },
        Plant("under-min-isr") { $0.now.partitions[orders]?.inSync = [1] },
        Plant("remote-read") { $0.brokers[0].metrics?.remoteReadErrors = ["orders": 1] },
        Plant("table-lag") { $0.tables = [TableChecksTests.table(.running, lagMs: 899_999)] },
        Plant("table-lag") {
            $0.topics["orders"]?.commitIntervalMs = 1
            $0.tables = [TableChecksTests.table(.running, lagMs: 900_000)]
        },
        Plant("jvm-restarts") { $0.connect.metrics = ConnectChecksTests.exits("java", 2) },
        Plant("task-restarts") { $0.connect.metrics = ConnectChecksTests.exits("task", 2) },
        Plant("voter-away") { $0.now.voters[1].silentMs = 10_000 },
        Plant("voter-away") { $0.now.voters[1].silentMs = nil },
        Plant("file-descriptors") { $0.brokers[0].metrics?.openFiles = 700 },
        Plant("clocks-apart") { $0.brokers[0].metrics?.clock = 1005...1015 },
        Plant("cleaner") { $0.brokers[0].metrics?.cleanerAge = 3_600_000 },
        Plant("certificate") { $0.certificates = [.init(address: "a:1", end: now + 30 * day)] },
        Plant("losing-records") {
            // The group reads a thousand records per second and has only one record left that is
            // close to expiring.
            $0.before?.groups[0].committed[orders] = 0
            $0.now.groups[0].committed[orders] = 4000
            $0.ages[orders] = .init(lastMinute: 4001, safe: 4001)
        },
        Plant("lag-grows") {
            // The group has lagged for less than a minute.
            $0.before?.groups[0].committed[orders] = 4000
            $0.now.groups[0].committed[orders] = 4000
            $0.now.partitions[orders]?.end = 5001
            $0.ages[orders] = .init(lastMinute: 4000, safe: 0)
        },
        Plant("one-replica") { snapshot in
            snapshot.brokers.removeLast(2)
            for id in snapshot.now.partitions.keys {
                snapshot.now.partitions[id]?.replicas = [1]
                snapshot.now.partitions[id]?.inSync = [1]
                snapshot.now.partitions[id]?.leader = 1
            }
            snapshot.before = snapshot.now
            snapshot.topics["orders"]?.minInSyncReplicas = 1
        },
    ]

    @Test(arguments: [true, false])
    func reportsLeaderSkewOnlyIfAnElectionFixesIt(_ isBack: Bool) {
        var snapshot = Self.healthy
        for number in 6..<Int32(36) {
            let first = number % 3 + 1
            snapshot.now.partitions[TopicPartition(topic: "orders", partition: number)] = .init(
                leader: first == 3 ? 1 : first,
                replicas: [first] + [1, 2, 3].filter { $0 != first },
                inSync: isBack ? [1, 2, 3] : [1, 2], start: 0, end: 5000)
        }
        #expect(snapshot.leaderSkew().map(\.subject) == (isBack ? ["broker 1"] : []))
    }

    @Test func hotPartitionCommandReadsTheLatestRecords() throws {
        var snapshot = Self.healthy
        snapshot.now.partitions[Self.orders]?.start = 900_000
        snapshot.now.partitions[Self.orders]?.end = 1_000_000
        let command = try #require(snapshot.hotPartitions().first?.command)
        #expect(command.contains("--partition 0 --offset 999980 "))
    }

    @Test(arguments: limits) func valuesAtTheThresholdAreHealthy(_ plant: Plant) {
        var snapshot = Self.healthy
        plant.change(&snapshot)
        #expect(DoctorReport(snapshot).findings.map(\.check) == [])
    }
}
