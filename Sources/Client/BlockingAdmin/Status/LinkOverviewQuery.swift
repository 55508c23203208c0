import KafkaConfig
import MartletClient
import NodeStatus

extension Admin {
    /// Returns the cluster's links in order of name, or only the one with `name`. Apache Kafka has
    /// none. It requires DESCRIBE_CONFIGS on the cluster, and on the topics to be included.
    package func links(named name: String? = nil) async throws(ClientError) -> [LinkOverview] {
        let defaults = ConfigResource(.broker, "")
        let entries = try await describeConfigs([defaults])[defaults]?.get() ?? []
        let stored = LinkSettings.values(in: Self.values(entries))
            .filter { name ?? $0.key == $0.key }
        guard !stored.isEmpty else { return [] }
        let topics = try await linkedTopics()
        let brokers = try await describeCluster().nodes.map(\.id).sorted()
        let results = await status(.links(named: name), of: brokers, limit: BulkLimits.brokers)
        return stored.sorted { $0.key < $1.key }.map { name, values in
            var link = LinkOverview(name: name, values: values)
            link.topics = topics.filter { "\($0.state.linkID)" == values["id"] }
            link.apply(results, of: brokers)
            return link
        }
    }

    /// Returns what one broker finds at the source of a link with these settings. It requires
    /// ALTER and ALTER_CONFIGS on the cluster.
    ///
    /// - Throws: `broker` with UNSUPPORTED_VERSION if the broker does not support links.
    package func dryRun(
        ofLink name: String, _ values: [String: String], at broker: BrokerID
    ) async throws(ClientError) -> [LinkFinding] {
        guard let status = try await status(.dryRun(link: name, values: values), at: broker) else {
            throw .broker(
                .unsupportedVersion,
                message: "Broker \(broker) does not support links. --bootstrap-server must name "
                    + "the Martlet cluster that receives the records.")
        }
        return status.findings
    }

    private func linkedTopics() async throws(ClientError) -> [LinkOverview.Topic] {
        let counts = try await describeTopics().compactMapValues { try? $0.get().partitions.count }
        let stateKey = ConfigKey.martletLinkState
        let reportKey = ConfigKey.martletLinkReport
        var topics: [LinkOverview.Topic] = []
        for batch in counts.keys.sorted().map(ConfigResource.topic).batches(of: BulkLimits.topics) {
            let found = try await describeConfigs(batch, names: [stateKey.name, reportKey.name])
            for resource in batch {
                let values: [String: String]
                do throws(ClientError) {
                    values = Self.values(try found[resource]?.get() ?? [])
                } catch {
                    let omitted: [KafkaError?] = [
                        .unknownTopicOrPartition, .topicAuthorizationFailed,
                    ]
                    if omitted.contains(error.kafkaError) { continue }
                    throw error
                }
                guard let state = values[stateKey.name].flatMap(LinkedTopic.init(json:)) else {
                    continue
                }
                var topic = LinkOverview.Topic(
                    name: resource.name, state: state,
                    partitions: Array(repeating: nil, count: counts[resource.name] ?? 0))
                topic.report = values[reportKey.name].flatMap { JSONFields($0) }.map(
                    LinkReport.init)
                topics.append(topic)
            }
        }
        return topics
    }

    private static func values(_ entries: [ConfigEntry]) -> [String: String] {
        entries.reduce(into: [:]) { $0[$1.name] = $1.value }
    }
}

extension LinkOverview {
    fileprivate mutating func apply(
        _ results: Admin.BrokerStatuses<[BrokerLinkStatus]>, of brokers: [BrokerID]
    ) {
        let indices = Dictionary(topics.enumerated().map { ($1.name, $0) }) { $1 }
        var reports: [(broker: Int32, finding: LinkFinding)] = []
        var unread: Set<String> = []
        for broker in brokers {
            if let error = results.errors[broker] {
                let message = "Its progress is unknown: \(error.cause)"
                reports.append((broker.rawValue, LinkFinding(.unavailable, "", message)))
            }
            guard let status = results.statuses[broker]?.first(where: { $0.link == name }) else {
                continue
            }
            reports += status.findings.map { (broker.rawValue, $0) }
            unaccepted += status.unaccepted
            groupsCopiedMs = [groupsCopiedMs, status.groupsCopiedMs].compactMap { $0 }.min()
            for found in status.partitions {
                guard let index = indices[found.partition.topic] else {
                    unread.insert(found.partition.topic)
                    continue
                }
                let number = Int(found.partition.partition)
                // A former leader may still report the partition.
                guard number < topics[index].partitions.count,
                    topics[index].partitions[number]?.leaderEpoch ?? -1 < found.leaderEpoch
                else { continue }
                topics[index].partitions[number] = found
            }
        }
        unreadTopics = unread.count
        collect(reports)
    }
}
