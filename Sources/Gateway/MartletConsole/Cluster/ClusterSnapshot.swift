import MartletClient

/// A snapshot of the cluster's topics, partitions, offsets and sizes.
struct ClusterSnapshot: Sendable {
    struct Partition: Sendable {
        let number: Int32
        let leader: BrokerID?
        let replicas: [BrokerID]
        let inSync: [BrokerID]
        /// The log start and end offsets; nil if the leader did not report them.
        var start: Int64?
        var end: Int64?
        /// Records per second since an earlier snapshot; nil if there is none.
        var rate: Double?
        /// The size of the leader's log; nil if the broker did not report it.
        var bytes: Int64?

        var isUnderReplicated: Bool { inSync.count < replicas.count }
        var records: Int64? {
            guard let start, let end else { return nil }
            return max(0, end - start)
        }
    }
    struct Topic: Sendable {
        let name: String
        let id: KafkaUUID
        let isInternal: Bool
        var partitions: [Partition]
        let records: Int64?
        let rate: Double?
        let bytes: Int64?
        let underReplicated: Int
        let withoutLeader: Int

        init(_ topic: TopicDescription, _ partitions: [Partition]) {
            name = topic.name
            id = topic.id
            isInternal = topic.isInternal
            self.partitions = partitions
            records = Self.sum(partitions, \.records)
            bytes = Self.sum(partitions, \.bytes)
            let rates = partitions.compactMap(\.rate)
            rate = rates.isEmpty ? nil : rates.reduce(0, +)
            underReplicated = partitions.count { $0.isUnderReplicated }
            withoutLeader = partitions.count { $0.leader == nil }
        }

        /// Sums a value over the partitions. Returns nil if it is unknown for all of them.
        private static func sum(
            _ partitions: [Partition], _ value: (Partition) -> Int64?
        ) -> Int64? {
            let known = partitions.compactMap(value)
            return known.isEmpty ? nil : known.reduce(0, +)
        }
    }

    let cluster: ClusterDescription
    /// The topics, sorted by name.
    let topics: [Topic]
    /// The log directories of each broker by path, without their replicas.
    let disks: [BrokerID: Result<[String: LogDirDescription], ClientError>]
    /// The total size of the replicas on each broker.
    let bytes: [BrokerID: Int64]

    func topic(_ name: String) -> Topic? {
        var (low, high) = (0, topics.count)
        while low < high {
            let middle = (low + high) / 2
            if topics[middle].name < name { low = middle + 1 } else { high = middle }
        }
        return low < topics.count && topics[low].name == name ? topics[low] : nil
    }
}

/// The end offsets of all partitions at one instant, used to compute rates.
struct EndOffsetsSample: Sendable {
    let time: ContinuousClock.Instant
    let ends: [TopicPartition: Int64]
}

extension ClusterSnapshot {
    /// Takes a snapshot with a few requests per broker, regardless of the number of topics. Omits
    /// data that the user may not see or that a broker does not report.
    ///
    /// - Throws: if no broker responds.
    static func take(
        _ admin: Admin, since mark: EndOffsetsSample?
    ) async throws(ClientError) -> (snapshot: ClusterSnapshot, ends: EndOffsetsSample) {
        let cluster = try await admin.describeCluster(includingFenced: true)
        let topics = try await admin.describeTopics().values.compactMap { try? $0.get() }
            .sorted { $0.name < $1.name }
        let partitions = topics.flatMap { topic in
            topic.partitions.filter { $0.leader != nil }
                .map { TopicPartition(topic: topic.name, partition: $0.partition) }
        }
        async let directories = admin.describeLogDirs(
            of: cluster.nodes.filter { !$0.isFenced }.map(\.id))
        async let starts = admin.availableOffsets(partitions, .earliest)
        let ends = EndOffsetsSample(
            time: .now, ends: await admin.availableOffsets(partitions, .latest))
        var found: [BrokerID: Result<[String: LogDirDescription], ClientError>] = [:]
        do { found = try await directories } catch {
            for node in cluster.nodes {
                found[node.id] = .failure(error as? ClientError ?? .closed)
            }
        }
        let sizes = Sizes(found)
        let startOffsets = await starts
        let snapshot = ClusterSnapshot(
            cluster: cluster,
            topics: topics.map { topic in
                Topic(
                    topic,
                    topic.partitions.map { part in
                        let id = TopicPartition(topic: topic.name, partition: part.partition)
                        return Partition(
                            number: part.partition, leader: part.leader, replicas: part.replicas,
                            inSync: part.inSyncReplicas, start: startOffsets[id],
                            end: ends.ends[id], rate: ends.rate(of: id, since: mark),
                            bytes: part.leader.flatMap { sizes.logs[id]?[$0] })
                    })
            }, disks: sizes.disks, bytes: sizes.brokers)
        return (snapshot, ends)
    }
}

extension Admin {
    /// Lists offsets, omitting partitions that no longer exist or whose leaders do not respond.
    func availableOffsets(
        _ partitions: [TopicPartition], _ spec: OffsetSpec
    ) async -> [TopicPartition: Int64] {
        guard !partitions.isEmpty else { return [:] }
        let specs = Dictionary(partitions.map { ($0, spec) }, uniquingKeysWith: { $1 })
        guard let found = try? await listOffsets(specs) else { return [:] }
        return found.compactMapValues { try? $0.get().offset?.rawValue }
    }
}

extension EndOffsetsSample {
    fileprivate func rate(of id: TopicPartition, since mark: EndOffsetsSample?) -> Double? {
        guard let mark, let before = mark.ends[id], let now = ends[id] else { return nil }
        let seconds = (time - mark.time) / .seconds(1)
        return seconds > 0 ? Double(max(0, now - before)) / seconds : nil
    }
}

/// Log sizes in bytes, by partition and broker.
private struct Sizes {
    var logs: [TopicPartition: [BrokerID: Int64]] = [:]
    var brokers: [BrokerID: Int64] = [:]
    var disks: [BrokerID: Result<[String: LogDirDescription], ClientError>] = [:]

    init(_ found: [BrokerID: Result<[String: LogDirDescription], ClientError>]) {
        for (broker, result) in found {
            guard case .success(let directories) = result else {
                disks[broker] = result
                continue
            }
            for directory in directories.values {
                for (id, replica) in directory.replicas {
                    brokers[broker, default: 0] += replica.size
                    if !replica.isFuture { logs[id, default: [:]][broker] = replica.size }
                }
            }
            disks[broker] = .success(
                directories.mapValues {
                    var directory = $0
                    directory.replicas = [:]
                    return directory
                })
        }
    }
}
