import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// Tests how an admin client routes requests, and its errors when no node can serve one.
@Suite struct AdminRoutingTests {
    private typealias Driver = ScriptedDriver<AdminCore>
    private let cluster = ScriptedCluster()

    init() {
        cluster.on(ListGroupsRequest.self) { [unowned cluster = self.cluster] _, _ in
            ListGroupsResponse(errorCode: cluster.refusal(.listGroups))
        }
    }

    private func driver(_ configure: (inout AdminSettings) -> Void = { _ in }) -> Driver {
        var settings = AdminSettings(
            network: NetworkSettings(bootstrap: ScriptedCluster.bootstrap))
        settings.network.pushesMetrics = false
        settings.apiTimeout = .seconds(10)
        configure(&settings)
        return Driver(cluster, AdminCore(settings, seed: 1))
    }

    private func list(
        _ target: AdminTarget, _ driver: Driver,
        versions: ClosedRange<Int16> = 0...Int16.max,
        build: @escaping @Sendable (Int16) -> ListGroupsRequest = { _ in ListGroupsRequest() }
    ) throws -> ClientError? {
        let waiter = UInt64(driver.outputs.count)
        driver.core.call(
            target, versions: versions, waiter: waiter, now: driver.now, build: build,
            read: { answer throws(ClientError) in
                try ClientError.check(answer.response.errorCode)
            })
        try driver.run { driver.outputs.count > waiter }
        guard case .ended(waiter, let result)? = driver.outputs.last else {
            Issue.record("the call did not complete")
            return nil
        }
        if case .failure(let error) = result { return error } else { return nil }
    }

    // MARK: Controllers (KIP-919)

    /// Returns a driver for a cluster of controllers in which `active` is the active one.
    private func controllers(
        _ active: Int32 = 1, error: KafkaError = .none
    ) throws -> Driver {
        cluster.brokers = [active]
        cluster.off(.metadata)
        cluster.on(DescribeClusterRequest.self) { [unowned cluster = self.cluster] request, _ in
            #expect(request.endpointType == 2)
            let code = cluster.refusal(.describeCluster)
            return DescribeClusterResponse(
                errorCode: code == 0 ? error.code : code,
                errorMessage: "no", endpointType: 2, clusterID: "c",
                controllerID: cluster.brokers[0],
                brokers: [0, 1, 2].map { .init(brokerID: $0, host: "b\($0)", port: 9092) }
                    + [.init(brokerID: 3, host: "b3", port: 70_000)])
        }
        var settings = AdminSettings(network: NetworkSettings(bootstrap: []))
        try settings.apply(["bootstrap.controllers": "b0:9092,b1:9092"])
        return driver {
            $0.network.bootstrap = settings.network.bootstrap
            $0.network.asksControllers = settings.network.asksControllers
        }
    }

    @Test func sendsToActiveController() throws {
        let driver = try controllers()
        #expect(try list(.any, driver) == nil)
        #expect(try list(.controller, driver) == nil)
        #expect(cluster.nodes(.listGroups) == [1, 1])
        #expect(cluster.calls.first { $0.key != .apiVersions }?.key == .describeCluster)
        #expect(cluster.count(.metadata) == 0 && driver.core.network.metadata.clusterID == "c")
    }

    @Test func followsActiveController() throws {
        let driver = try controllers()
        #expect(try list(.controller, driver) == nil)
        cluster.brokers = [2]
        cluster.securityFailures[.listGroups] = [.notController]
        #expect(try list(.controller, driver) == nil)
        #expect(cluster.nodes(.listGroups) == [1, 1, 2])
    }

    @Test func addressesControllerByID() throws {
        let driver = try controllers()
        #expect(try list(.broker(BrokerID(2)), driver) == nil)
        #expect(cluster.nodes(.listGroups) == [2])
        for absent: Int32 in [3, 9] {
            let error = try list(.broker(BrokerID(absent)), driver)
            #expect(error?.kafkaError == .brokerNotAvailable)
            #expect("\(error as Any)".contains("controllers are 0,1,2"))
        }
    }

    /// While no active controller is known, any controller may have newer information.
    @Test func usesAnyControllerWhenNoneIsActive() throws {
        let driver = try controllers(-1)
        #expect(try list(.controller, driver) == nil)
        #expect(cluster.count(.describeCluster) >= 1)
    }

    @Test func retriesTransientControllerErrors() throws {
        let driver = try controllers()
        cluster.securityFailures[.describeCluster] = [.requestTimedOut, .requestTimedOut]
        #expect(try list(.any, driver) == nil)
        #expect(cluster.count(.describeCluster) == 3)
        #expect(driver.now.nanoseconds > 200_000_000, "each retry follows a backoff")
    }

    /// The bootstrap address is a broker listener instead of a controller listener.
    @Test func reportsEndpointThatIsNotAController() throws {
        let mistaken = try list(.any, controllers(error: .unsupportedEndpointType))
        #expect(mistaken == .broker(.unsupportedEndpointType, message: "no"))
        cluster.limits[.describeCluster] = 0
        let old = try list(.any, controllers())
        guard case .unsupportedRequest(.describeCluster, _)? = old else {
            Issue.record("\(String(describing: old))")
            return
        }
    }

    @Test func rejectsBothBootstrapSettings() throws {
        var settings = AdminSettings(network: NetworkSettings(bootstrap: []))
        #expect(throws: ClientError.self) {
            try settings.apply([
                "bootstrap.controllers": "c:9093", "bootstrap.servers": "b:9092",
            ])
        }
        let error = #expect(throws: ClientError.self) {
            try settings.apply(["bootstrap.controllers": "c"])
        }
        #expect("\(error as Any)".contains("bootstrap.controllers"))
        try settings.apply([
            "bootstrap.controllers": "c:9093", "default.api.timeout.ms": "7",
        ])
        #expect(settings.network.asksControllers && settings.apiTimeout == .milliseconds(7))
        #expect(settings.network.bootstrap == [BrokerAddress(host: "c", port: 9093)])
    }

    // MARK: Unavailable brokers and unsupported requests

    @Test func failFastCallReportsUnreachableBrokers() throws {
        let tool = driver { $0.endsUnreachable = true }
        tool.unreachable = [0, 1]
        guard case .disconnected(let reason)? = try list(.any, tool) else {
            Issue.record("unexpected outcome")
            return
        }
        #expect(reason.hasSuffix("refused") && tool.now.nanoseconds < 1_000_000_000)
        let patient = driver()
        patient.unreachable = [0, 1]
        guard case .timedOut(let what)? = try list(.any, patient) else {
            Issue.record("unexpected outcome")
            return
        }
        #expect(what.contains("ListGroups") && what.contains("refused"))
        #expect(patient.now.nanoseconds >= 10_000_000_000)
    }

    /// On a busy machine, the client may wake up after the request timeout has also expired.
    @Test(arguments: [Duration.zero, .seconds(5)])
    func callWithoutResponseTimesOut(wakingLateBy delay: Duration) throws {
        cluster.on(ListGroupsRequest.self) { _, _ in nil }
        let driver = driver { $0.network.requestTimeout = $0.apiTimeout }
        let end = driver.now + driver.core.settings.apiTimeout
        driver.core.call(
            .any, versions: 0...Int16.max, waiter: 0, now: driver.now,
            build: { _ in ListGroupsRequest() }, read: { _ in })
        try driver.run { cluster.count(.listGroups) == 1 }
        driver.core.advance(now: end + delay)
        guard case .ended(0, .failure(.timedOut(let what)))? = driver.core.takeOutputs().last else {
            Issue.record("unexpected outcome")
            return
        }
        #expect(what.hasPrefix("ListGroups"))
    }

    @Test func reportsUnreachableTargetBroker() throws {
        let driver = driver { $0.endsUnreachable = true }
        driver.unreachable = [1]
        #expect(try list(.broker(BrokerID(0)), driver) == nil)
        #expect(try list(.broker(BrokerID(1)), driver) == .disconnected("refused"))
        #expect(try list(.any, driver) == nil)
    }

    @Test func reportsUnsupportedRequests() throws {
        let driver = driver()
        cluster.limits[.listGroups] = 3
        for versions in [Int16(0)...0, 4...5] {
            let error = try list(.controller, driver, versions: versions)
            #expect((error == nil) == versions.contains(0))
            guard error != nil else { continue }
            #expect(error == .unsupportedRequest(.listGroups, broker: "broker 0"))
        }
        cluster.off(.listGroups)
        driver.drop(0)
        let error = try list(.controller, driver)
        #expect(error == .unsupportedRequest(.listGroups, broker: "broker 0"))
    }

    /// Version 5 introduced filtering by group type (KIP-848).
    @Test func reportsRequestThatVersionCannotEncode() throws {
        let driver = driver()
        cluster.limits[.listGroups] = 4
        let error = try list(.any, driver) { _ in ListGroupsRequest(typesFilter: ["consumer"]) }
        guard case .invalidRecord(let reason)? = error else {
            Issue.record("\(String(describing: error))")
            return
        }
        #expect(reason.hasPrefix("ListGroups v4"))
    }

    /// A broker may restart with the same id at a different address.
    @Test func reconnectsWhenCoordinatorAddressChanges() throws {
        var host = "b0"
        cluster.on(FindCoordinatorRequest.self) { request, _ in
            FindCoordinatorResponse(
                coordinators: request.coordinatorKeys.map {
                    .init(key: $0, nodeID: 0, host: host, port: 9092)
                })
        }
        let driver = driver()
        #expect(try list(.group("g"), driver) == nil)
        host = "b1"
        #expect(try list(.group("h"), driver) == nil)
        #expect(cluster.nodes(.listGroups) == [0, 1])
    }

    @Test func reportsMetrics() throws {
        let driver = driver()
        #expect(try list(.any, driver) == nil)
        let taken = driver.core.takeStatistics(now: driver.now, timestamp: 1_000)
        #expect(taken.requests == driver.cluster.calls.count && taken.connections > 0)
        let all = driver.core.metrics(now: driver.now)
        let requests = all.first {
            $0.group == "admin-client-metrics" && $0.name == "request-total"
        }
        #expect(requests?.value == Double(taken.requests))
        #expect(!driver.core.telemetry.isFinishing)
        driver.core.telemetry.waitForInstanceID(1, until: driver.now)
        let off = ClientError.invalidState("enable.metrics.push is false")
        #expect(driver.core.telemetry.takeFinishedWaits().map(\.result) == [.failure(off)])
    }
}
