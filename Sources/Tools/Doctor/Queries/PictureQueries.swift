import MartletClient
import ToolSupport

/// Collects the `ClusterPicture` that the checks inspect.
struct PictureQueries {
    let session: CautiousSession
    /// The connection options to include in suggested commands.
    let connection: String
    /// HTTP addresses that override the brokers' configured listeners.
    let metrics: [Int32: BrokerAddress]
    /// Whether the connection is encrypted.
    let usesTLS: Bool
    /// The time between two samples, in milliseconds.
    let interval: Int

    /// - Parameter waiting: called before a second sample is taken.
    /// - Throws: if the cluster does not respond at all.
    func picture(_ waiting: () -> Void) throws -> ClusterPicture {
        let cluster = try session.cluster.ask {
            try await $0.describeCluster(includingFenced: true)
        }
        var picture = ClusterPicture()
        picture.connection = connection
        picture.brokers = BrokerQueries(session: session, clusterID: cluster.clusterID)
            .brokers(cluster.nodes)
        let moments = MomentQueries(session: session)
        picture.now = try moments.look(&picture.brokers)
        picture.topics = topics(Set(picture.now.partitions.keys.map(\.topic)))
        if Self.needsSecondLook(picture) {
            waiting()
            picture.before = picture.now
            Clocks.pause(milliseconds: interval)
            picture.now = try moments.look(&picture.brokers)
        }
        picture.ages = ages(picture)
        picture.transactions = transactions(picture)
        measure(&picture.brokers)
        picture.certificates = certificates(picture)
        picture.gaps = session.gaps
        return picture
    }

    /// Returns whether a second sample is needed, to assess consumer lag or out-of-sync replicas.
    static func needsSecondLook(_ picture: ClusterPicture) -> Bool {
        let now = picture.now
        let away = Set(picture.brokers.filter { $0.reach == .isAway }.map(\.id))
        return now.voters.contains { $0.silentMs == nil }
            || now.partitions.values.contains { partition in
                partition.replicas.contains {
                    !partition.inSync.contains($0) && !away.contains($0)
                }
            }
            || now.groups.contains { group in
                (group.hasMembers && group.committed.isEmpty)
                    || group.committed.contains { $0.value < now.partitions[$0.key]?.end ?? 0 }
            }
    }

    // MARK: Topics

    private static let topicKeys = [
        "min.insync.replicas", "unclean.leader.election.enable", "retention.ms", "retention.bytes",
        "cleanup.policy",
    ]

    private func topics(_ names: Set<String>) -> [String: ClusterPicture.Topic] {
        guard !names.isEmpty else { return [:] }
        let internals = Set(
            (session.ask(.settings) { try await $0.listTopics(includingInternal: true) } ?? [])
                .filter(\.isInternal).map(\.name))
        let resources = names.sorted().map { ConfigResource.topic($0) }
        let results = session.ask(.settings) {
            try await $0.describeConfigs(resources, names: Self.topicKeys)
        }
        var topics: [String: ClusterPicture.Topic] = [:]
        for (resource, entries) in session.found(.settings, results, { "topic \($0.name)" }) {
            topics[resource.name] = Self.topic(
                entries, isInternal: internals.contains(resource.name))
        }
        return topics
    }

    private static func topic(
        _ entries: [ConfigEntry], isInternal: Bool
    ) -> ClusterPicture.Topic {
        func entry(_ name: String) -> ConfigEntry? { entries.first { $0.name == name } }
        func number(_ name: String) -> Int64? { entry(name)?.value.flatMap { Int64($0) } }
        var topic = ClusterPicture.Topic(isInternal: isInternal)
        topic.minInSyncReplicas = number("min.insync.replicas") ?? 1
        let unclean = entry("unclean.leader.election.enable")
        topic.allowsUncleanElections = unclean?.value == "true" && unclean?.source == .topic
        if entry("cleanup.policy")?.value?.contains("delete") == true {
            topic.retentionMs = number("retention.ms").flatMap { $0 > 0 ? $0 : nil }
            topic.retentionBytes = number("retention.bytes").flatMap { $0 > 0 ? $0 : nil }
        }
        return topic
    }

    /// Returns the record ages of the partitions that some group has not fully read.
    private func ages(_ picture: ClusterPicture) -> [TopicPartition: ClusterPicture.Ages] {
        var ends: [TopicPartition: Int64] = [:]
        for (id, committed) in picture.now.groups.flatMap(\.committed) {
            if let end = picture.now.partitions[id]?.end, committed < end { ends[id] = end }
        }
        let now = picture.now.time
        let minute = ends.mapValues { _ in now - 60_000 }
        let limits = ends.keys.compactMap { id in
            picture.topics[id.topic]?.retentionMs.map { (id, now - $0 / 5 * 4) }
        }
        let safe = offsets(Dictionary(uniqueKeysWithValues: limits))
        return offsets(minute).mapValues { $0 }.reduce(into: [:]) { ages, found in
            guard let end = ends[found.key] else { return }
            ages[found.key] = .init(
                lastMinute: found.value ?? end, safe: safe[found.key].map { $0 ?? end })
        }
    }

    /// Returns each partition's first offset at or after the given time; the value is `nil` if
    /// there is none.
    private func offsets(_ times: [TopicPartition: Int64]) -> [TopicPartition: Int64?] {
        guard !times.isEmpty else { return [:] }
        let specs = times.mapValues { OffsetSpec.timestamp(max(0, $0)) }
        let results = session.ask(.offsets) { try await $0.listOffsets(specs) }
        return session.found(.offsets, results, { "partition \($0)" })
            .mapValues { $0.offset?.rawValue }
    }

    // MARK: Transactions, certificates, metrics

    private func transactions(
        _ picture: ClusterPicture
    ) -> [ClusterPicture.HangingTransactionSeen] {
        let limits = picture.answering.compactMap {
            $0.settings["transaction.max.timeout.ms"].flatMap { Int64($0) }
        }
        let partitions = picture.now.partitions.filter { $0.value.end != nil }.keys.sorted()
        do {
            return try HangingSearch(age: limits.max() ?? 900_000)
                .run(in: partitions, session.cluster).map {
                    .init(
                        partition: $0.partition, producerID: $0.producer.producerID.rawValue,
                        start: $0.producer.transactionStart?.rawValue ?? 0,
                        lastTimestamp: $0.producer.lastTimestamp)
                }
        } catch {
            session.note(.transactions, "", error.cause)
            return []
        }
    }

    private func measure(_ brokers: inout [ClusterPicture.Broker]) {
        for index in brokers.indices where brokers[index].reach == .answers {
            do throws(QueryError) {
                brokers[index].measures = try NodeMeasures.ask(
                    brokers[index], at: metrics[brokers[index].id])
            } catch {
                session.note(.metrics, "broker \(brokers[index].id)", error.reason)
            }
        }
    }

    private func certificates(_ picture: ClusterPicture) -> [ClusterPicture.Certificate] {
        guard usesTLS else {
            for broker in picture.answering {
                let hidden = ListenerText.all(broker.settings).filter {
                    $0.securityProtocol.hasSuffix("SSL")
                }
                guard !hidden.isEmpty else { continue }
                let reason =
                    "this connection does not use TLS; connect to "
                    + "\(Words.list(hidden.map(\.text))) to check the certificate"
                session.note(.certificates, "broker \(broker.id)", reason)
            }
            return []
        }
        return picture.answering.compactMap { broker in
            do throws(QueryError) {
                return .init(
                    address: broker.address, end: try CertificateQuery.end(at: broker.address))
            } catch {
                session.note(.certificates, "broker \(broker.id)", error.reason)
                return nil
            }
        }
    }
}
