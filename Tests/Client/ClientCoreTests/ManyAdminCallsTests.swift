import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// Tests the order and the cost of an admin client's calls when many are pending.
@Suite struct ManyAdminCallsTests {
    private let cluster = ScriptedCluster()
    private let driver: ScriptedDriver<AdminCore>

    init() {
        cluster.on(ListGroupsRequest.self) { [unowned cluster = self.cluster] _, _ in
            ListGroupsResponse(errorCode: cluster.refusal(.listGroups))
        }
        var settings = AdminSettings(network: NetworkSettings(bootstrap: ScriptedCluster.bootstrap))
        settings.network.pushesMetrics = false
        settings.apiTimeout = .seconds(15)
        driver = ScriptedDriver(cluster, AdminCore(settings, seed: 1))
    }

    /// Starts a call for each target, and returns the calls' errors in the order of their ends.
    private func run(_ targets: [AdminTarget]) throws -> [(id: Int, error: ClientError?)] {
        for (id, target) in targets.enumerated() {
            driver.core.call(
                target, versions: 0...Int16.max, waiter: UInt64(id), now: driver.now,
                build: { _ in ListGroupsRequest() },
                read: { reply throws(ClientError) in try ClientError.check(reply.response.errorCode)
                })
        }
        try driver.run { driver.outputs.count == targets.count }
        return driver.outputs.map { output in
            switch output {
            case .ended(let id, .success): (Int(id), nil)
            case .ended(let id, .failure(let error)): (Int(id), error)
            }
        }
    }

    @Test(arguments: [200, 2_000]) func eachCallIsVisitedAFewTimes(count: Int) throws {
        let ends = try run((0..<count).map { .group("g\($0)") })
        #expect(ends.count == count && ends.allSatisfy { $0.error == nil })
        #expect(driver.core.visits < 5 * count)
    }

    @Test func anUnreachableBrokerDelaysOnlyItsOwnCalls() throws {
        driver.unreachable = [1]
        let ends = try run((0..<1_000).map { .broker(BrokerID($0 < 500 ? 1 : 0)) })
        #expect(ends.map(\.id) == Array(500..<1_000) + Array(0..<500))
        #expect(ends.allSatisfy { ($0.error == nil) == ($0.id >= 500) })
        #expect(driver.core.visits < 5_000)
    }

    @Test func oneRefreshFailsAllCallsToAnUnknownBroker() throws {
        let ends = try run(Array(repeating: .broker(BrokerID(9)), count: 100))
        #expect(ends.count { $0.error?.kafkaError == .brokerNotAvailable } == 100)
        #expect(cluster.count(.metadata) <= 2)
    }

    @Test(arguments: UInt64(0)..<10) func everyCallEndsOnceDespiteErrors(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let errors: [KafkaError] = [.none, .notCoordinator, .coordinatorLoadInProgress]
        cluster.securityFailures[.listGroups] = (0..<60).compactMap { _ in
            errors.randomElement(using: &random)
        }
        cluster.securityFailures[.findCoordinator] = [.coordinatorNotAvailable, .none]
        let targets: [AdminTarget] = [.any, .controller, .broker(BrokerID(1)), .group("g")]
        let ends = try run((0..<100).compactMap { _ in targets.randomElement(using: &random) })
        #expect(ends.map(\.id).sorted() == Array(0..<100) && ends.allSatisfy { $0.error == nil })
    }

    /// The reference keeps all entries in arrays, and scans them.
    @Test(arguments: UInt64(0)..<10) func theScheduleAgreesWithAScan(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var schedule = CallSchedule()
        var waiting: [(call: UInt64, route: CallSchedule.Route)] = []
        var timers: [(time: Int64, call: UInt64)] = []
        for call in Array(UInt64(0)..<300).shuffled(using: &random) {
            let route = CallSchedule.Route.broker(BrokerID(.random(in: 0..<5, using: &random)))
            let time = Int64.random(in: 0..<100, using: &random)
            let first = waiting.filter { $0.route == route }.map(\.call).min()
            #expect(schedule.first(of: route) == first)
            if Int.random(in: 0..<5, using: &random) < 3 {
                schedule.add(call, to: route)
                waiting.append((call, route))
                schedule.wake(call, at: ClientInstant(nanoseconds: time))
                timers.append((time, call))
            } else {
                schedule.removeFirst(of: route)
                waiting.removeAll { $0.call == first }
                let due = timers.filter { $0.time <= time }.min { $0 < $1 }?.call
                #expect(schedule.takeDue(ClientInstant(nanoseconds: time)) == due)
                timers.removeAll { $0.call == due }
            }
            var seen: Set<CallSchedule.Route> = []
            let routes = waiting.sorted { $0.call < $1.call }.map(\.route)
            #expect(schedule.routes == routes.filter { seen.insert($0).inserted })
        }
    }
}
