import BrokerMetrics
import KafkaWire

/// Event loops and their connections: `SocketServer`, `socket-server-metrics`.
extension NodeMetrics {
    func loopFamilies() -> [MetricFamily] {
        let idle = loops.isEmpty ? 1 : loops.reduce(0) { $0 + $1.idleRatio } / Double(loops.count)
        var processors = LabelTable()
        for loop in loops {
            processors.add([
                (label("networkProcessor", "networkprocessor"), "\(loop.index)")
            ])
        }
        func delayed(_ count: (LoopReport) -> Int) -> Int { loops.reduce(0) { $0 + count($1) } }
        var purgatories = LabelTable()
        let operation = label("delayedOperation", "delayedoperation")
        for name in ["Produce", "Fetch", "Other"] { purgatories.add([(operation, name)]) }
        var fetchers = LabelTable()
        fetchers.add([(label("clientId", "clientid"), "Replica")])
        return [
            MetricFamily(
                MetricName("network", "SocketServer", "NetworkProcessorAvgIdlePercent"), .gauge,
                "Average fraction of the last few seconds in which the event loops were idle, 0 "
                    + "to 1.", idle),
            MetricFamily(
                MetricName("network", "Processor", "IdlePercent"), .gauge,
                "Fraction of the last few seconds in which this event loop was idle, 0 to 1.",
                processors, loops.map(\.idleRatio)),
            // Report the event loops' idle ratio as Kafka's request handler idle ratio: requests
            // are handled on the event loops, and there is no separate thread pool.
            MetricFamily(
                MetricName(
                    strimzi: "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
                    confluent: "kafka_server_kafkarequesthandlerpool_"
                        + "requesthandleravgidlepercent_oneminuterate"),
                .gauge,
                "Average fraction of the last few seconds in which request handlers were "
                    + "idle, 0 to 1.",
                idle),
            MetricFamily(
                MetricName("server", "DelayedOperationPurgatory", "PurgatorySize"), .gauge,
                "Delayed requests that are waiting for the disk, followers, new records or other "
                    + "nodes.", purgatories,
                [
                    delayed(\.delayedProduces), delayed(\.delayedFetches), delayed(\.delayedOthers),
                ]),
            .gauge(
                "server", "FetchSessionCache", "NumIncrementalFetchSessions",
                "Number of cached incremental fetch sessions.",
                loops.reduce(0) { $0 + $1.fetchSessions }),
            .counter(
                "server", "FetchSessionCache", "IncrementalFetchSessionEvictionsPerSec",
                "Fetch sessions evicted from the cache to make room for new ones.",
                loops.reduce(0) { $0 + $1.evictedFetchSessions }),
            MetricFamily(
                MetricName("server", "ReplicaFetcherManager", "MaxLag"), .gauge,
                "Highest lag, in records, of any follower replica on this broker.", fetchers,
                [Int(loops.map(\.replicaLag).max() ?? 0)]),
            fetchFailureFamily(),
        ] + connectionFamilies()
    }

    private func fetchFailureFamily() -> MetricFamily {
        let failures = loops.reduce(into: [Int32: String]()) {
            $0.merge($1.fetchFailures, uniquingKeysWith: min)
        }
        var labels = LabelTable()
        for (leader, reason) in failures.sorted(by: { $0.key < $1.key }) {
            labels.add([("leader", "\(leader)"), ("reason", reason)])
        }
        return MetricFamily(
            MetricName("martlet_replica_fetch_failing"), .gauge,
            "1 for each leader from which this broker cannot replicate.", labels,
            failures.map { _ in 1 })
    }

    private func connectionFamilies() -> [MetricFamily] {
        var listeners = LabelTable()
        var counts: [Int] = []
        var opened: [Int] = []
        var closed: [Int] = []
        var clients = LabelTable()
        var clientCounts: [Int] = []
        let processor = label("networkProcessor", "network_processor")
        let software = label("clientSoftwareName", "client_software_name")
        let version = label("clientSoftwareVersion", "client_software_version")
        for loop in loops {
            let number = "\(loop.index)"
            for (listener, total) in loop.metrics.connections.sorted(by: { $0.key < $1.key }) {
                listeners.add([("listener", listener), (processor, number)])
                counts.append(total.opened - total.closed)
                opened.append(total.opened)
                closed.append(total.closed)
            }
            for (kind, count) in loop.connections.sorted(by: { $0.key < $1.key }) {
                clients.add([
                    (software, kind.software), (version, kind.version),
                    ("listener", kind.listener), (processor, number),
                ])
                clientCounts.append(count)
            }
        }
        func name(_ strimzi: String, _ confluent: String) -> MetricName {
            MetricName(
                strimzi: "kafka_server_socket_server_metrics_\(strimzi)",
                confluent: "kafka_server_socketservermetrics_\(confluent)")
        }
        return [
            MetricFamily(
                name("connection_count", "connection_count"), .gauge,
                "Number of open connections.", listeners, counts),
            MetricFamily(
                name("connection_creation_total", "connection_creation_total"), .counter,
                "Total number of connections accepted.", listeners, opened),
            MetricFamily(
                name("connection_close_total", "connection_close_total"), .counter,
                "Total number of connections closed.", listeners, closed),
            MetricFamily(
                name("connections_software", "connections"), .gauge,
                "Open connections, by the client software name and version that they report.",
                clients, clientCounts),
        ]
    }
}
