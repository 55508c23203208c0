import Testing

@testable import BrokerMetrics

/// Tests the Prometheus text format.
@Suite struct MetricsTextTests {
    private func text(
        _ families: [MetricFamily], _ format: MetricsFormat = .text,
        _ scheme: NamingScheme = .strimzi
    ) -> String {
        String(decoding: Array(MetricsText(families, format, scheme).joined()), as: UTF8.self)
    }

    private let messages = MetricFamily(
        MetricName("server", "BrokerTopicMetrics", "MessagesInPerSec"), .counter, "Records.",
        {
            var labels = LabelTable()
            labels.add([])
            labels.add([("topic", "a\"b\\c\nd")])
            return labels
        }(), [12, 7])

    @Test func writesPrometheusText() {
        #expect(
            text([messages]) == """
                # HELP kafka_server_brokertopicmetrics_messagesin_total Records.
                # TYPE kafka_server_brokertopicmetrics_messagesin_total counter
                kafka_server_brokertopicmetrics_messagesin_total 12
                kafka_server_brokertopicmetrics_messagesin_total{topic="a\\"b\\\\c\\nd"} 7

                """)
    }

    /// OpenMetrics omits the `_total` suffix from a counter's family name.
    @Test func writesOpenMetrics() {
        #expect(
            text([messages], .openMetrics) == """
                # HELP kafka_server_brokertopicmetrics_messagesin Records.
                # TYPE kafka_server_brokertopicmetrics_messagesin counter
                kafka_server_brokertopicmetrics_messagesin_total 12
                kafka_server_brokertopicmetrics_messagesin_total{topic="a\\"b\\\\c\\nd"} 7
                # EOF

                """)
        #expect(
            text([messages], .openMetrics, .confluent).hasPrefix(
                """
                # HELP kafka_server_brokertopicmetrics_messagesinpersec Records.
                # TYPE kafka_server_brokertopicmetrics_messagesinpersec unknown
                kafka_server_brokertopicmetrics_messagesinpersec 12
                """))
    }

    @Test func writesSummaries() {
        var labels = LabelTable()
        labels.add([("request", "Produce")])
        let family = MetricFamily(
            MetricName("network", "RequestMetrics", "TotalTimeMs"), "Time.", labels,
            [.init(recent: [0.25, 1, 2, 3, 4, 5.5], count: 9, sum: 12.5)])
        let name = "kafka_network_requestmetrics_totaltimems"
        #expect(
            text([family]) == """
                # HELP \(name) Time.
                # TYPE \(name) summary
                \(name){request="Produce",quantile="0.50"} 0.25
                \(name){request="Produce",quantile="0.75"} 1
                \(name){request="Produce",quantile="0.95"} 2
                \(name){request="Produce",quantile="0.98"} 3
                \(name){request="Produce",quantile="0.99"} 4
                \(name){request="Produce",quantile="0.999"} 5.5
                \(name)_count{request="Produce"} 9
                \(name)_sum{request="Produce"} 12.5

                """)
    }

    /// A metric without samples is omitted entirely, because Prometheus does not accept a header
    /// alone.
    @Test func omitsEmptyFamilies() {
        let none = MetricFamily(MetricName("a"), .gauge, "None.", LabelTable(), [Int]())
        #expect(text([none]) == "")
        #expect(text([none], .openMetrics) == "# EOF\n")
    }

    @Test(arguments: [
        (0.0, "0"), (-0.5, "-0.5"), (1e21, "1e+21"), (.nan, "NaN"), (.infinity, "+Inf"),
        (-.infinity, "-Inf"), (-12, "-12"),
    ])
    func formatsNumbers(value: Double, expected: String) {
        #expect(
            text([MetricFamily(MetricName("a"), .gauge, "A.", value)]).hasSuffix("a \(expected)\n"))
    }

    @Test(arguments: [Int.min, -1, 0, 9, 10, Int.max])
    func formatsIntegers(value: Int) {
        #expect(
            text([MetricFamily(MetricName("a"), .gauge, "A.", value)]).hasSuffix("a \(value)\n"))
    }

    /// A chunk ends with the sample that fills it, regardless of the number of samples.
    @Test func limitsChunkSize() {
        var labels = LabelTable()
        for partition in 0..<10_000 { labels.add([("partition", "\(partition)")]) }
        let family = MetricFamily(
            MetricName("log", "Log", "Size"), .gauge, "Bytes.", labels, Array(0..<10_000))
        let pieces = Array(MetricsText([family, family], .text, .strimzi))
        #expect(pieces.count > 5)
        #expect(pieces.allSatisfy { $0.count < MetricsText.pieceBytes + 200 })
        let lines = String(decoding: pieces.joined(), as: UTF8.self).split(separator: "\n")
        #expect(lines.count == 2 * 10_002)
        #expect(lines.last == "kafka_log_log_size{partition=\"9999\"} 9999")
    }

    @Test func writesChunkFillingHeaderOnce() {
        let help = String(repeating: "x", count: MetricsText.pieceBytes)
        let family = MetricFamily(MetricName("a"), .gauge, help, 1)
        let pieces = Array(MetricsText([family], .text, .strimzi).prefix(5))
        let text = String(decoding: pieces.joined(), as: UTF8.self)
        #expect(
            text.split(separator: "\n").map { $0.prefix(8) } == ["# HELP a", "# TYPE a", "a 1"])
    }

    @Test(arguments: [
        ("", false), ("text/plain", false), ("application/openmetrics-text", true),
        ("application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5", true),
        ("application/openmetrics-text; q=0.3, text/plain; q=0.5", false), ("*/*", false),
        ("application/openmetrics-text;version=1.0.0;q=0.8,*/*;q=0.1", true),
    ])
    func formatFollowsAccept(accept: String, isOpenMetrics: Bool) {
        #expect((MetricsFormat(accept: accept) == .openMetrics) == isOpenMetrics)
    }
}

/// Metric names match those that the Prometheus JMX exporter derives from Kafka's MBeans with the
/// published rules.
@Suite struct MetricNameTests {
    @Test(arguments: [
        (
            MetricName("server", "BrokerTopicMetrics", "BytesInPerSec"),
            "kafka_server_brokertopicmetrics_bytesin_total",
            "kafka_server_brokertopicmetrics_bytesinpersec"
        ),
        (
            MetricName("network", "SocketServer", "NetworkProcessorAvgIdlePercent"),
            "kafka_network_socketserver_networkprocessoravgidle_percent",
            "kafka_network_socketserver_networkprocessoravgidlepercent"
        ),
        (
            MetricName("server", "KafkaServer", "linux-disk-read-bytes"),
            "kafka_server_kafkaserver_linux_disk_read_bytes",
            "kafka_server_kafkaserver_linux_disk_read_bytes"
        ),
        (
            MetricName("controller", "KafkaController", "ActiveControllerCount"),
            "kafka_controller_kafkacontroller_activecontrollercount",
            "kafka_controller_kafkacontroller_activecontrollercount"
        ),
    ])
    func derivesMetricNames(name: MetricName, strimzi: String, confluent: String) {
        #expect(name.text(.strimzi) == strimzi)
        #expect(name.text(.confluent) == confluent)
    }
}
