import ConnectWorkerCore
import Testing

@Suite struct InternalTopicTests {
    @Test(arguments: [".", "-", "_"])
    func onlyKafkasAndMirrorMakersTopicsAreInternal(_ separator: String) {
        let policy = ReplicationPolicy(separator: separator, source: "east")
        let own = [policy.offsetSyncsTopic("west"), policy.checkpointsTopic("west")]
        for name in own + ["__a", ".a", "mm2-configs.west.internal", "a.checkpoints.internal"] {
            #expect(policy.isInternal(name), "\(name)")
        }
        for name in ["payments-internal", "payments.internal", "payments_internal", "mm2", "_a"] {
            #expect(!policy.isInternal(name), "\(name)")
        }
    }
}

@Suite struct MirrorRouteTests {
    private func cluster(_ alias: String, _ servers: String? = nil, user: String? = nil)
        -> MirrorRoute.Cluster
    {
        var client = ["bootstrap.servers": servers ?? "\(alias):9092"]
        client["sasl.jaas.config"] = user
        return .init(alias: alias, client: client)
    }

    /// Returns a flow that keeps the names of `topics`.
    private func identity(_ source: String, _ target: String, _ topics: String...) -> MirrorRoute {
        MirrorRoute(from: cluster(source), to: cluster(target)) { topics.contains($0) ? $0 : nil }
    }

    private func prefixing(_ source: String, _ target: String) -> MirrorRoute {
        let policy = ReplicationPolicy(source: source)
        return MirrorRoute(from: cluster(source), to: cluster(target)) {
            policy.returns($0, to: target) ? nil : policy.remoteTopic($0, of: source)
        }
    }

    private func circles(_ routes: MirrorRoute..., isSame: Bool = false) -> [String: [String]] {
        routes[0].circles(among: ["t", "u"], others: routes, writesToSource: isSame)
    }

    @Test func identityCirclesOnlyWhereAllFlowsSelectTheTopic() {
        #expect(circles(identity("a", "b", "t", "u"), identity("b", "a", "t")) == ["t": ["b->a"]])
        #expect(circles(identity("a", "b", "t"), identity("b", "a", "u")) == [:])
        let ring = circles(
            identity("a", "b", "t", "u"), identity("b", "c", "t", "u"), identity("c", "a", "u"))
        #expect(ring == ["u": ["b->c", "c->a"]])
    }

    @Test func aCircleOfOtherFlowsIsNotThisFlows() {
        #expect(
            circles(identity("a", "b", "t"), identity("b", "c", "t"), identity("c", "b", "t"))
                == [:])
    }

    @Test func prefixesCircleOnlyIfAFlowIgnoresThem() {
        #expect(circles(prefixing("a", "b"), prefixing("b", "a")) == [:])
        #expect(circles(prefixing("a", "b"), prefixing("b", "c"), prefixing("c", "a")) == [:])
        #expect(circles(prefixing("a", "b"), identity("b", "a", "a.t")) == ["a.t": ["b->a"]])
    }

    @Test func withinOneClusterOnlySelectedOutputCircles() {
        #expect(circles(identity("a", "b", "t"), isSame: true) == ["t": []])
        #expect(circles(prefixing("a", "b"), isSame: true) == ["a.t": [], "a.u": []])
        let narrow = MirrorRoute(from: cluster("a"), to: cluster("b")) { $0 == "t" ? "a.t" : nil }
        #expect(circles(narrow, isSame: true) == [:])
    }

    @Test func clustersAreComparedByAddressAndCredentials() {
        func back(to target: MirrorRoute.Cluster) -> [String: [String]] {
            circles(identity("a", "b", "t"), MirrorRoute(from: cluster("b"), to: target) { $0 })
        }
        #expect(back(to: cluster("x", "z:1, A:9092")) == ["t": ["b->x"]])
        #expect(back(to: cluster("a", user: "other")) == ["t": ["b->a"]])
        #expect(back(to: cluster("x", "a:9092", user: "tenant")) == [:])
        #expect(back(to: cluster("a", "z:1")) == [:])
    }

    @Test func aReturnedCopyIsRecognizedByItsName() {
        let policy = ReplicationPolicy(source: "east")
        #expect(policy.origin(ofReturned: "x.east.t") == "t")
        #expect(policy.origin(ofReturned: "east.east.t") == "t")
        #expect(policy.origin(ofReturned: "east.t") == nil)
        #expect(ReplicationPolicy(.identity, source: "east").origin(ofReturned: "x.east.t") == nil)
    }
}

@Suite struct RestartScheduleTests {
    private let task = RestartSchedule.Run("c", task: 0)

    /// Fails `task` at `now`, and returns the time until its restart.
    private func delay(_ schedule: inout RestartSchedule, _ now: inout Int64) -> Int64 {
        let start = now
        while schedule.due(failed: [task], now: now).isEmpty, now - start < 600_000 { now += 500 }
        return now - start
    }

    @Test func delaysDoubleUpToAMinute() {
        var schedule = RestartSchedule()
        var now: Int64 = 0
        let seconds = (0..<8).map { _ in delay(&schedule, &now) / 1000 }
        #expect(seconds == [1, 2, 4, 8, 16, 32, 60, 60])
    }

    @Test(arguments: [(RestartSchedule.stableMs - 1, 2000), (RestartSchedule.stableMs, 1000)])
    func aStableRunResetsTheDelay(_ runMs: Int64, _ expected: Int) {
        var schedule = RestartSchedule()
        var now: Int64 = 0
        _ = delay(&schedule, &now)
        now += runMs
        #expect(delay(&schedule, &now) == Int64(expected))
    }

    @Test func eachRunHasItsOwnDelay() {
        var schedule = RestartSchedule()
        let connector = RestartSchedule.Run("c")
        let due = [
            ([task], 0), ([task, connector], 500), ([task, connector], 1000), ([connector], 1500),
        ]
        .map { schedule.due(failed: $0.0, now: Int64($0.1)) }
        #expect(due == [[], [], [task], [connector]])
    }
}

@Suite struct MirrorListenerTests {
    private let file = [
        "clusters": "a, b", "a.bootstrap.servers": "a:1", "b.bootstrap.servers": "b:1",
        "a->b.enabled": "true", "b.ssl.keystore.location": "client.pem",
        "listeners.https.ssl.key.password": "secret",
    ]

    @Test func listensOnlyOnRequestAndByDefaultOnLoopback() throws {
        let unasked = file.merging(["listeners": "http://:8083"]) { $1 }
        #expect(try MirrorFlows(unasked).listenerProperties == nil)
        let flows = try MirrorFlows(
            file.merging(["dedicated.mode.enable.internal.rest": "true"]) { $1 })
        let properties = try #require(flows.listenerProperties)
        #expect(
            try WorkerSettings(properties, .distributed).listeners().map(\.host) == ["localhost"])
        #expect(properties["ssl.keystore.location"] == nil)
        #expect(!flows.allConnectors.contains { $0.values.contains("secret") })
    }

    @Test func aProcessKnowsTheFlowsThatItDoesNotRun() throws {
        let flows = try MirrorFlows(file, targets: ["a"])
        #expect(flows.flows.map(\.isEnabled) == [false] && flows.allConnectors.count == 6)
    }
}
