import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// Tests the connection setup timeout and the idle timeout.
@Suite struct IdleConnectionTests {
    private let cluster = ScriptedCluster()
    private let ids = [0, 1].map { TopicPartition(topic: "t", partition: $0) }

    init() {
        cluster.serveConsumers()
        cluster.add("t", leaders: [0, 1])
    }

    /// Returns a consumer that has just sent a request to both brokers.
    private func driver(
        _ configure: (inout ConsumerSettings) -> Void = { _ in }
    ) throws -> ConsumerDriver {
        let driver = ConsumerDriver(cluster) {
            $0.network.metadataMaxAge = .seconds(86_400)
            configure(&$0)
        }
        try ask(driver, 1)
        return driver
    }

    private func ask(_ driver: ConsumerDriver, _ waiter: UInt64) throws {
        driver.core.lookUp([ids[0]: -1, ids[1]: -1], waiter: waiter, now: driver.now)
        try driver.run { driver.found(waiter) != nil }
        #expect(try driver.found(waiter)?.get().count == 2)
    }

    private func connections(_ driver: ConsumerDriver) -> Int {
        driver.core.network.nodes.values.count { $0.connection != nil }
    }

    @Test func closesIdleConnections() throws {
        let driver = try driver()
        try driver.run(for: .seconds(538)) { connections(driver) < 2 }
        #expect(connections(driver) == 2)
        try driver.run(for: .seconds(3)) { connections(driver) == 0 }
        #expect(connections(driver) == 0)
        // Closing an idle connection is not a failure, so there is no reconnect backoff.
        let began = driver.now
        try ask(driver, 2)
        #expect(driver.now - began < .milliseconds(50) && driver.core.takeError() == nil)
    }

    @Test func adminHasShorterIdleTimeout() throws {
        var settings = AdminSettings(network: .init(bootstrap: ScriptedCluster.bootstrap))
        settings.network.pushesMetrics = false
        settings.network.metadataMaxAge = .seconds(86_400)
        let driver = ScriptedDriver(cluster, AdminCore(settings, seed: 1))
        let broker = NodeKey.broker(BrokerID(0))
        try driver.run { driver.core.network.isReady(broker, now: driver.now) }
        let isConnected = { driver.core.network.nodes.values.contains { $0.connection != nil } }
        try driver.run(for: .seconds(298)) { !isConnected() }
        #expect(isConnected())
        try driver.run(for: .seconds(3)) { !isConnected() }
        #expect(!isConnected())
    }

    @Test(arguments: [Duration.zero, .seconds(-1), .seconds(2)])
    func idleTimeoutIsConfigurable(limit: Duration) throws {
        let driver = try driver { $0.network.connectionMaxIdle = limit }
        try driver.run(for: .seconds(86_000)) { connections(driver) == 0 }
        #expect(connections(driver) == (limit < .zero ? 2 : 0))
        try ask(driver, 2)
    }

    /// A connection with a request in flight is not idle.
    @Test func keepsConnectionWithRequestInFlight() throws {
        let driver = try driver {
            $0.network.connectionMaxIdle = .seconds(1)
            $0.network.requestTimeout = .seconds(9)
        }
        cluster.on(ListOffsetsRequest.self) { _, _ in nil }
        driver.core.lookUp([ids[0]: -1], waiter: 2, now: driver.now)
        try driver.run(for: .seconds(8)) { false }
        #expect(connections(driver) == 1)
    }

    /// The timeout doubles with each attempt, up to a maximum (KIP-601).
    @Test func connectTimeoutGrowsWithFailures() throws {
        var settings = ConsumerSettings(
            network: .init(bootstrap: [BrokerAddress(host: "b0", port: 1)]))
        settings.network.connectTimeout = .seconds(10)
        var core = ConsumerCore(settings, seed: 3)
        var now = ClientInstant(nanoseconds: 1)
        var began = now
        var times: [Double] = []
        while times.count < 6 {
            core.advance(now: now)
            for effect in core.takeEffects() {
                if case .connect = effect { began = now }
                if case .close = effect {
                    times.append(Double((now - began).wholeNanoseconds) / 1e9)
                }
            }
            now = try #require(core.nextWake)
        }
        #expect((8...12).contains(times[0]) && (16...24).contains(times[1]))
        #expect(times[2...].allSatisfy { (24...30).contains($0) })
        #expect(Set(times).count > 2, "spread, so that many clients do not come at once")
    }
}
