import KafkaWire
import Testing

@testable import BrokerMetrics

/// Tests the OpenTelemetry protobuf encoding of metrics that clients push and of metrics exported
/// to a collector.
@Suite struct ClientMetricsTests {
    private func families(_ bytes: [UInt8], client: String = "c") throws -> String {
        var store = ClientMetricsStore()
        store.take(
            try ClientMetrics(bytes, labels: [("client_id", "own")]), of: client, now: 0, keptMs: 10
        )
        return String(
            decoding: Array(MetricsText(store.families(now: 5), .text, .strimzi).joined()),
            as: UTF8.self)
    }

    /// Decodes an export as a client push, which checks that the encoder and the decoder agree.
    @Test func parsesEncodedMetrics() throws {
        var labels = LabelTable()
        labels.add([("topic", "a \"b\", c=\\d\ne")])
        labels.add([])
        let sent = [
            MetricFamily(MetricName("some.sent"), .counter, "Sent.", labels, [12, -7]),
            MetricFamily(MetricName("some.ratio"), .gauge, "Ratio.", 0.25),
        ]
        let bodies = Array(
            OTLPMetrics(
                sent, .strimzi,
                of: .init(attributes: [("host.name", "h")], startMs: 1, nowMs: 2)))
        #expect(bodies.count == 1)
        let own = #"client_instance_id="c",client_id="own",host_name="h""#
        #expect(
            try families(try #require(bodies.first)) == """
                # HELP some_ratio some.ratio
                # TYPE some_ratio gauge
                some_ratio{\(own)} 0.25
                # HELP some_sent_total some.sent
                # TYPE some_sent_total counter
                some_sent_total{\(own),topic="a \\"b\\", c=\\\\d\\ne"} 12
                some_sent_total{\(own)} -7

                """)
    }

    @Test func splitsManySamplesIntoSeveralBodies() throws {
        var labels = LabelTable()
        for number in 0..<12_000 { labels.add([("n", "\(number)")]) }
        let family = MetricFamily(MetricName("a"), .gauge, "A.", labels, Array(0..<12_000))
        let origin = OTLPMetrics.Origin(attributes: [], startMs: 0, nowMs: 0)
        let counts = try OTLPMetrics([family], .strimzi, of: origin).map {
            try ClientMetrics($0, labels: []).points.count
        }
        #expect(counts == [5000, 5000, 2000])
    }

    @Test func rejectsTruncatedMessage() throws {
        let family = MetricFamily(MetricName("a"), .gauge, "A.", 1)
        let origin = OTLPMetrics.Origin(attributes: [("a", "b")], startMs: 0, nowMs: 0)
        let whole = try #require(OTLPMetrics([family], .strimzi, of: origin).first { _ in true })
        for count in 1..<whole.count {
            #expect(throws: ClientMetricsError.malformed) {
                try ClientMetrics(Array(whole.prefix(count)), labels: [])
            }
        }
    }

    @Test(arguments: [(ClientMetrics.pointLimit, true), (ClientMetrics.pointLimit + 1, false)])
    func pointsAreLimited(count: Int, isTaken: Bool) throws {
        var gauge = ProtobufWriter()
        for _ in 0..<count { gauge.message(1, ProtobufWriter()) }
        var bytes = ProtobufWriter()
        for field in [5, 2, 2, 1] {
            bytes = ProtobufWriter()
            bytes.message(field, gauge)
            gauge = bytes
        }
        if isTaken {
            #expect(try ClientMetrics(bytes.bytes, labels: []).points.count == count)
        } else {
            #expect(throws: ClientMetricsError.tooMany) {
                try ClientMetrics(bytes.bytes, labels: [])
            }
        }
    }

    // MARK: Retention

    private func metrics(_ count: Int) -> ClientMetrics {
        var metrics = ClientMetrics()
        metrics.points = (0..<count).map {
            .init(name: "p", isCounter: false, labels: [("n", "\($0)")], value: 1)
        }
        return metrics
    }

    private func clients(_ store: ClientMetricsStore, now: Int64) -> Int {
        store.families(now: now).first?.labels.count ?? 0
    }

    @Test func expiresClients() {
        var store = ClientMetricsStore()
        store.take(metrics(1), of: "a", now: 0, keptMs: 100)
        store.take(metrics(1), of: "b", now: 50, keptMs: 100)
        store.take(metrics(1), of: "b", now: 60, keptMs: 100)
        #expect(clients(store, now: 99) == 2)
        #expect(clients(store, now: 100) == 1)
        #expect(clients(store, now: 160) == 0)
    }

    @Test func evictsOldestClients() {
        var store = ClientMetricsStore()
        let each = ClientMetrics.pointLimit
        let maximum = ClientMetricsStore.pointLimit / each
        let push = metrics(each)
        for number in 0...maximum { store.take(push, of: "\(number)", now: 0, keptMs: 100) }
        #expect(store.pointCount == ClientMetricsStore.pointLimit)
    }
}
