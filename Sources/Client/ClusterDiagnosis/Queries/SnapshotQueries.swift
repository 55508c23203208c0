import BlockingAdmin
import KafkaConfig
import KafkaTLS
import MartletClient
import NodeStatus

/// Collects the `ClusterSnapshot` that the checks inspect.
struct SnapshotQueries {
    let session: TolerantSession
    /// The connection options to include in suggested commands.
    let connection: String
    /// HTTP addresses that override the brokers' configured listeners.
    let metrics: [Int32: BrokerAddress]
    let workers: ConnectWorkers
    /// The context for `https` workers; `nil` trusts the system's certificate authorities.
    let workerTLS: ClientTLS?
    /// Whether the connection is encrypted.
    let usesTLS: Bool
    /// The delay between the two readings of the cluster's state that show a trend, in
    /// milliseconds.
    let interval: Int

    /// - Parameter waiting: called before a second sample is taken.
    /// - Throws: if the cluster does not respond at all.
    func snapshot(_ waiting: () -> Void) throws -> ClusterSnapshot {
        let cluster = try session.cluster.call {
            try await $0.describeCluster(includingFenced: true)
        }
        var snapshot = ClusterSnapshot()
        snapshot.connection = connection
        snapshot.brokers = BrokerQueries(session: session, clusterID: cluster.clusterID)
            .brokers(cluster.nodes)
        ControllerQueries(session: session).probe(&snapshot)
        let samples = SampleQueries(session: session)
        snapshot.now = try samples.takeSample(&snapshot.brokers)
        // Now, so that the status has every move that spans both samples.
        snapshot.balancer = BalancerQuery(session: session).overview(snapshot.reachableBrokers)
        snapshot.topics = topics(snapshot.now)
        if Self.needsSecondSample(snapshot) {
            waiting()
            snapshot.before = snapshot.now
            Clocks.pause(milliseconds: interval)
            snapshot.now = try samples.takeSample(&snapshot.brokers)
        }
        recordHiddenTopics(snapshot)
        snapshot.ages = ages(snapshot)
        addTiers(to: &snapshot)
        addDamage(to: &snapshot)
        snapshot.links = links(snapshot)
        snapshot.tables = tables(snapshot)
        snapshot.transactions = transactions(snapshot)
        fetchMetrics(&snapshot.brokers)
        measureRemoteReads(&snapshot.brokers, waiting)
        snapshot.connect = ConnectQueries(
            session: session, workers: workers, tls: workerTLS, interval: interval
        )
        .state(snapshot)
        snapshot.certificates = CertificateQueries(session: session, usesTLS: usesTLS)
            .certificates(snapshot)
        snapshot.gaps = session.gaps
        return snapshot
    }

    /// Returns whether the cluster's state must be read a second time to see a trend: a group lags
    /// or has not committed, a share group is blocked, a replica is out of sync, or a voter has not
    /// fetched.
    static func needsSecondSample(_ snapshot: ClusterSnapshot) -> Bool {
        let now = snapshot.now
        let away = Set(snapshot.brokers.filter { $0.reachability == .isOffline }.map(\.id))
        return now.voters.contains { $0.silentMs == nil }
            || now.partitions.values.contains { partition in
                partition.replicas.contains {
                    !partition.inSync.contains($0) && !away.contains($0)
                }
            }
            || now.shareGroups.contains {
                $0.statuses.values.contains(where: ClusterSnapshot.isStuck)
            }
            || now.groups.contains { group in
                (group.hasMembers && group.committed.isEmpty)
                    || group.committed.contains { $0.value < now.partitions[$0.key]?.end ?? 0 }
            }
    }

    // MARK: Topics

    private static let topicKeys = [
        "min.insync.replicas", "unclean.leader.election.enable", "retention.ms", "retention.bytes",
        "cleanup.policy", "errors.deadletterqueue.group.enable", "martlet.table.mode",
        "martlet.table.commit.interval.ms", "martlet.table.retention.wait.ms",
    ]

    private func topics(_ sample: ClusterSnapshot.Sample) -> [String: ClusterSnapshot.Topic] {
        let names = Set(sample.partitions.keys.map(\.topic)).sorted()
        var topics: [String: ClusterSnapshot.Topic] = [:]
        let results = session.call(.settings) {
            try await $0.describeConfigs(names.map(ConfigResource.topic), names: Self.topicKeys)
        }
        for (resource, entries) in session.found(.settings, results, { "topic \($0.name)" }) {
            topics[resource.name] = Self.topic(
                entries, isInternal: sample.internalTopics.contains(resource.name))
        }
        return topics
    }

    /// Records a gap if the log directories have topics that ACLs hide from this user.
    private func recordHiddenTopics(_ snapshot: ClusterSnapshot) {
        let secured = snapshot.reachableBrokers.filter {
            $0.settings["authorizer.class.name"]?.isEmpty == false
        }
        let stored = secured.flatMap(\.directories.values).flatMap(\.replicas.keys).map(\.topic)
        let hidden = Set(stored).subtracting(snapshot.now.partitions.keys.map(\.topic))
        guard !hidden.isEmpty else { return }
        session.recordGap(
            .settings, Formatting.count(hidden.count, "topic"),
            reason: "this user lacks the DESCRIBE permission on them", isExpected: true)
    }

    private static func topic(
        _ entries: [ConfigEntry], isInternal: Bool
    ) -> ClusterSnapshot.Topic {
        func entry(_ name: String) -> ConfigEntry? { entries.first { $0.name == name } }
        func number(_ name: String) -> Int64? { entry(name)?.value.flatMap { Int64($0) } }
        var topic = ClusterSnapshot.Topic(isInternal: isInternal)
        topic.minInSyncReplicas = number("min.insync.replicas") ?? 1
        topic.takesDeadLetters = entry("errors.deadletterqueue.group.enable")?.value == "true"
        topic.isTable = entry("martlet.table.mode")?.value ?? "none" != "none"
        topic.commitIntervalMs = number("martlet.table.commit.interval.ms")
        topic.tableWaitMs = number("martlet.table.retention.wait.ms")
        let unclean = entry("unclean.leader.election.enable")
        topic.allowsUncleanElections = unclean?.value == "true" && unclean?.source == .topic
        if entry("cleanup.policy")?.value?.contains("delete") == true {
            topic.retentionMs = number("retention.ms").flatMap { $0 > 0 ? $0 : nil }
            topic.retentionBytes = number("retention.bytes").flatMap { $0 > 0 ? $0 : nil }
        }
        return topic
    }

    /// Returns the record ages of the partitions that some group has not fully read.
    private func ages(_ snapshot: ClusterSnapshot) -> [TopicPartition: ClusterSnapshot.Ages] {
        var ends: [TopicPartition: Int64] = [:]
        for (id, committed) in snapshot.now.groups.flatMap(\.committed) {
            if let end = snapshot.now.partitions[id]?.end, committed < end { ends[id] = end }
        }
        let now = snapshot.now.time
        let minute = ends.mapValues { _ in now - 60_000 }
        let limits = ends.keys.compactMap { id in
            snapshot.topics[id.topic]?.retentionMs.map { (id, now - $0 / 5 * 4) }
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
        let results = session.call(.offsets) { try await $0.listOffsets(specs) }
        return session.found(.offsets, results, { "partition \($0)" })
            .mapValues { $0.offset?.rawValue }
    }

    /// Adds the tiered partitions and the recovery point that the reachable brokers report.
    private func addTiers(to snapshot: inout ClusterSnapshot) {
        let ids = snapshot.reachableBrokers
            .filter { $0.settings["remote.log.storage.system.enable"] == "true" }
            .map { BrokerID($0.id) }
        guard !ids.isEmpty,
            let found = session.call(.settings, "", { await $0.tierStatus(of: ids) })
        else { return }
        for (broker, error) in found.errors.sorted(by: { $0.key < $1.key }) {
            session.recordGap(.settings, "broker \(broker)", error)
        }
        snapshot.tiers = found.statuses
        let responsive = ids.filter { found.errors[$0] == nil }
        let point = session.call(.settings) { await $0.recoveryPoint(of: responsive) }
        for (broker, error) in (point?.errors ?? [:]).sorted(by: { $0.key < $1.key }) {
            session.recordGap(.settings, "the recovery point at broker \(broker)", error)
        }
        snapshot.recoveryPoint = point?.status
    }

    /// Adds the scrubber's status of each broker whose settings this user may read.
    private func addDamage(to snapshot: inout ClusterSnapshot) {
        let ids = snapshot.reachableBrokers.filter { !$0.settings.isEmpty }.map { BrokerID($0.id) }
        guard let found = session.call(.settings, "", { await $0.scrubStatus(of: ids) }) else {
            return
        }
        for (broker, error) in found.errors.sorted(by: { $0.key < $1.key }) {
            session.recordGap(.settings, "broker \(broker)", error)
        }
        for index in snapshot.brokers.indices {
            snapshot.brokers[index].scrub = found.statuses[BrokerID(snapshot.brokers[index].id)]
        }
    }

    /// Returns the links. A cluster without any receives no request for them.
    private func links(_ snapshot: ClusterSnapshot) -> [LinkOverview] {
        let keys = snapshot.reachableBrokers.lazy.flatMap(\.settings.keys)
        guard keys.contains(where: { LinkConfigs.split($0) != nil }) else { return [] }
        return session.call(.settings, "links") { try await $0.links() } ?? []
    }

    private func tables(_ snapshot: ClusterSnapshot) -> [TableOverview] {
        let topics = Array(snapshot.topics.filter(\.value.isTable).keys)
        guard !topics.isEmpty else { return [] }
        return session.call(.groups, "tables") { try await $0.tables(of: topics) } ?? []
    }

    // MARK: Transactions and metrics

    private func transactions(
        _ snapshot: ClusterSnapshot
    ) -> [ClusterSnapshot.HangingTransactionInfo] {
        let limits = snapshot.reachableBrokers.compactMap {
            $0.settings["transaction.max.timeout.ms"].flatMap { Int64($0) }
        }
        do {
            return try HangingSearch(age: limits.max() ?? 900_000)
                .run(in: try partitionsToSearch(snapshot), session.cluster).map {
                    .init(
                        partition: $0.partition, producerID: $0.producer.producerID.rawValue,
                        start: $0.producer.transactionStart?.rawValue ?? 0,
                        lastTimestamp: $0.producer.lastTimestamp)
                }
        } catch {
            session.recordGap(.transactions, "", error)
            return []
        }
    }

    /// Returns the partitions in which a transaction may have been open since the sample. Only
    /// their producers are requested, because a partition can have a million.
    func partitionsToSearch(_ snapshot: ClusterSnapshot) throws -> [TopicPartition] {
        let partitions = snapshot.now.partitions.filter { $0.value.end != nil }
        let specs = partitions.mapValues { _ in OffsetSpec.latest }
        let stable = try session.cluster.call {
            try await $0.listOffsets(specs, isolation: .readCommitted)
        }
        return partitions.filter { id, partition in
            guard let end = partition.end, case .success(let found)? = stable[id],
                let offset = found.offset?.rawValue
            else { return true }
            // The last stable offset is between the log start offset and the high watermark. So it
            // conceals a transaction once all records are deleted, or if none are being committed.
            let minInSync = snapshot.topics[id.topic]?.minInSyncReplicas ?? .max
            return offset < end || end > 0 && partition.start ?? end >= end
                || partition.inSync.count < min(minInSync, Int64(partition.replicas.count))
        }.keys.sorted()
    }

    /// Scrapes the brokers again if any has failed to read remote records since it started, to find
    /// out whether it still does.
    private func measureRemoteReads(
        _ brokers: inout [ClusterSnapshot.Broker], _ waiting: () -> Void
    ) {
        let earlier = brokers.map(\.metrics?.remoteReadErrors)
        guard earlier.contains(where: { $0?.isEmpty == false }) else { return }
        waiting()
        Clocks.pause(milliseconds: interval)
        fetchMetrics(&brokers)
        for index in brokers.indices {
            guard let old = earlier[index] else { continue }
            for (topic, count) in brokers[index].metrics?.remoteReadErrors ?? [:]
            where count > old[topic] ?? 0 {
                brokers[index].newRemoteReadErrors[topic] = count - (old[topic] ?? 0)
            }
        }
    }

    private func fetchMetrics(_ brokers: inout [ClusterSnapshot.Broker]) {
        let known = brokers
        let addresses = metrics
        let indices = known.indices.filter { known[$0].reachability == .reachable }
        let results = session.each(indices) { index, _ -> Result<NodeMetrics, QueryError> in
            let broker = known[index]
            do throws(QueryError) {
                return .success(try await NodeMetrics.fetch(broker, at: addresses[broker.id]))
            } catch { return .failure(error) }
        }
        for (index, result) in zip(indices, results) {
            switch result {
            case .success(let found): brokers[index].metrics = found
            case .failure(let error):
                let id = known[index].id
                session.recordGap(
                    .metrics, "broker \(id)", reason: error.reason, isExpected: addresses[id] == nil
                )
            }
        }
    }
}
