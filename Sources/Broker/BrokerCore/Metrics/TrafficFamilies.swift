import BrokerMetrics
import KafkaProtocol
import PartitionCells

/// Record traffic and request metrics: `BrokerTopicMetrics` and `RequestMetrics`.
extension NodeMetrics {
    /// Returns the traffic metrics: first the unlabelled total of all topics, then each topic.
    func trafficFamilies(_ rows: PartitionRows) -> [MetricFamily] {
        var labels = LabelTable()
        labels.add([])
        for topic in rows.topics { labels.add([("topic", topic.name)]) }
        func family(
            _ name: String, _ help: String, _ value: KeyPath<Traffic, Int>
        ) -> MetricFamily {
            MetricFamily(
                MetricName("server", "BrokerTopicMetrics", name), .counter, help, labels,
                [traffic[keyPath: value]] + rows.topics.map { $0.traffic[keyPath: value] })
        }
        func whole(_ name: String, _ help: String, _ value: Int) -> MetricFamily {
            .counter("server", "BrokerTopicMetrics", name, help, value)
        }
        return [
            family(
                "MessagesInPerSec", "Records received from producers and appended.", \.messagesIn),
            family(
                "BytesInPerSec", "Bytes of record batches received from producers and appended.",
                \.bytesIn),
            family("BytesOutPerSec", "Bytes of records sent to consumers.", \.bytesOut),
            whole(
                "ReplicationBytesInPerSec",
                "Bytes that this broker's followers fetched from their leaders.",
                traffic.replicationBytesIn),
            whole(
                "ReplicationBytesOutPerSec",
                "Bytes that this broker sent to followers on other brokers.",
                traffic.replicationBytesOut),
            family(
                "TotalProduceRequestsPerSec", "Produce requests, counted once for each partition.",
                \.produceRequests),
            family(
                "FailedProduceRequestsPerSec",
                "Failed produce requests, counted once for each partition.",
                \.failedProduceRequests),
            family(
                "TotalFetchRequestsPerSec", "Fetch requests, counted once for each partition read.",
                \.fetchRequests),
            family(
                "FailedFetchRequestsPerSec",
                "Failed fetch requests, counted once for each partition.",
                \.failedFetchRequests),
            whole(
                "InvalidMessageCrcRecordsPerSec",
                "Produced batches that were rejected for a wrong checksum or other corruption.",
                total[RequestKind(apiKey: APIKey.produce.rawValue)]?.errors[
                    KafkaError.corruptMessage.rawValue] ?? 0),
            mutationTokens(),
        ]
    }

    private func mutationTokens() -> MetricFamily {
        let quotas = view.clientQuotas?.mutationTokens(view.image.quotas, now: now) ?? []
        var labels = LabelTable()
        for quota in quotas { labels.add([("user", quota.user), ("client_id", quota.clientID)]) }
        return MetricFamily(
            MetricName("kafka_server_controllermutation_tokens"), .gauge,
            "Partitions that a client may still create or delete before it is throttled.", labels,
            quotas.map(\.tokens))
    }

    // MARK: Requests

    private struct Requests {
        var name: String
        var statistics: RequestStatistics
    }

    /// The request statistics, sorted by name. As in Kafka, Fetch is listed in total and by kind of
    /// fetcher.
    private var requests: [Requests] {
        var all: [Requests] = []
        let consumers = total[RequestKind(apiKey: APIKey.fetch.rawValue)]
        let followers = total[.followerFetch]
        for kind in RequestKind.all {
            guard let statistics = total[kind], kind.apiKey != APIKey.fetch.rawValue else {
                continue
            }
            let name = APIKey(rawValue: kind.apiKey)?.name ?? "\(kind.apiKey)"
            all.append(Requests(name: name, statistics: statistics))
        }
        if var fetches = consumers ?? followers {
            if consumers != nil, let followers { fetches.merge(followers) }
            all.append(Requests(name: "Fetch", statistics: fetches))
        }
        if let consumers { all.append(Requests(name: "FetchConsumer", statistics: consumers)) }
        if let followers { all.append(Requests(name: "FetchFollower", statistics: followers)) }
        return all.sorted { $0.name < $1.name }
    }

    func requestFamilies() -> [MetricFamily] {
        let requests = requests
        var names = LabelTable()
        var versions = LabelTable()
        var counts: [Int] = []
        var errors = LabelTable()
        var errorCounts: [Int] = []
        for request in requests {
            names.add([("request", request.name)])
            for (version, count) in request.statistics.countsByVersion.enumerated() where count > 0
            {
                versions.add([("request", request.name), ("version", "\(version)")])
                counts.append(count)
            }
            for (code, count) in request.statistics.errors.sorted(by: { $0.key < $1.key }) {
                let error = KafkaError(rawValue: code)?.name ?? "\(code)"
                errors.add([("request", request.name), ("error", error)])
                errorCounts.append(count)
            }
        }
        return [
            MetricFamily(
                MetricName("network", "RequestMetrics", "RequestsPerSec"), .counter,
                "Requests processed, by API and version.", versions, counts),
            MetricFamily(
                MetricName("network", "RequestMetrics", "ErrorsPerSec"), .counter,
                "Errors returned in responses, by API and error code.", errors, errorCounts),
        ] + RequestPhase.allCases.map { times(of: requests, in: $0, names) }
    }

    private func times(
        of requests: [Requests], in phase: RequestPhase, _ names: LabelTable
    ) -> MetricFamily {
        MetricFamily(
            MetricName("network", "RequestMetrics", phase.measurement), phase.help, names,
            requests.map { request in
                MetricFamily.Summary(
                    recent: request.statistics.milliseconds(
                        in: phase, at: MetricFamily.Summary.quantiles),
                    count: request.statistics.count,
                    sum: request.statistics.totalMilliseconds(in: phase))
            })
    }
}

extension RequestPhase {
    fileprivate var help: String {
        let what =
            switch self {
            case .requestQueue: "that a request waited before its event loop started to process it"
            case .local: "that the event loop spent processing a request"
            case .remote:
                "that a request waited for the disk, followers, new records or other nodes"
            case .throttle: "for which a request was throttled by a quota"
            case .responseQueue: "that a response waited for the responses to earlier requests"
            case .responseSend: "spent writing a response to the socket"
            case .total: "from the arrival of a request until its response was sent"
            }
        return "Milliseconds \(what); quantiles of the last one to two minutes."
    }
}
