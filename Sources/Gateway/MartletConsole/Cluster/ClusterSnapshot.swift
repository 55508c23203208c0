import BlockingAdmin
import KafkaWire
import MartletClient
import NodeStatus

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
        /// The size of its segments in the remote store; nil if it is not tiered, or unknown.
        var remoteBytes: Int64?

        var isUnderReplicated: Bool { inSync.count < replicas.count }
        var records: Int64? {
            guard let start, let end else { return nil }
            return max(0, end - start)
        }
    }
    struct Topic: Sendable {
        /// The default names of Kafka Connect's storage topics.
        private static let connectTopics = ["connect-configs", "connect-offsets", "connect-status"]

        let name: String
        let id: KafkaUUID
        /// Whether the topic belongs to Kafka or, by the convention of a leading underscore or by
        /// its name, to a service such as the schema registry or Connect.
        let isInternal: Bool
        /// The partitions, sorted by number.
        private(set) var partitions: [Partition]
        private(set) var records: Int64?
        private(set) var rate: Double?
        private(set) var bytes: Int64?
        private(set) var remoteBytes: Int64?
        /// The reason why a leader did not report its offsets, which leaves `records` unknown.
        private(set) var problem: String?
        let underReplicated: Int
        let withoutLeader: Int

        init(_ topic: TopicDescription) {
            name = topic.name
            id = topic.id
            isInternal =
                topic.isInternal || name.hasPrefix("_") || Self.connectTopics.contains(name)
            partitions = topic.partitions.map {
                Partition(
                    number: $0.partition, leader: $0.leader, replicas: $0.replicas,
                    inSync: $0.inSyncReplicas)
            }.sorted { $0.number < $1.number }
            underReplicated = partitions.count { $0.isUnderReplicated }
            withoutLeader = partitions.count { $0.leader == nil }
        }

        /// Updates the figures of each partition, given with its index, and then their sums.
        /// `update` returns the reason why it could not.
        mutating func setFigures(_ update: (inout Partition, Int) -> String?) {
            problem = nil
            for index in partitions.indices {
                if let reason = update(&partitions[index], index) { problem = reason }
            }
            records = problem == nil ? Self.sum(partitions, \.records) : nil
            bytes = Self.sum(partitions, \.bytes)
            remoteBytes = Self.sum(partitions, \.remoteBytes)
            let rates = partitions.compactMap(\.rate)
            rate = rates.isEmpty || problem != nil ? nil : rates.reduce(0, +)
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
    private(set) var topics: [Topic]
    /// The log directories of each broker by path, without their replicas.
    private(set) var disks: [BrokerID: Result<[String: LogDirDescription], ClientError>] = [:]
    /// The total size of the replicas on each broker.
    private(set) var bytes: [BrokerID: Int64] = [:]
    /// The state of the recovery points; nil if no broker reports it.
    private(set) var recoveryPoint: RecoveryPointStatus?
    /// The reason why a broker that may take the recovery points could not be queried.
    private(set) var recoveryPointError: String?
    /// When the end offsets were requested; nil if the snapshot has no figures.
    private(set) var measuredAt: ContinuousClock.Instant?

    var partitionCount: Int { topics.reduce(0) { $0 + $1.partitions.count } }

    func partition(_ id: TopicPartition) -> Partition? {
        guard let partitions = topic(id.topic)?.partitions,
            partitions.indices.contains(Int(id.partition))
        else { return nil }
        return partitions[Int(id.partition)]
    }

    func topic(_ name: String) -> Topic? {
        let index = topics.partitionPoint { $0.name < name }
        return index < topics.count && topics[index].name == name ? topics[index] : nil
    }
}

extension ClusterSnapshot {
    /// Returns the brokers, and the topics that the user may describe, without figures.
    ///
    /// - Throws: if no broker responds.
    static func layout(_ admin: Admin) async throws(ClientError) -> ClusterSnapshot {
        let cluster = try await admin.describeCluster(includingFenced: true)
        let topics = try await admin.describeTopics().values.compactMap { try? $0.get() }
        return ClusterSnapshot(
            cluster: cluster, topics: topics.sorted { $0.name < $1.name }.map(Topic.init))
    }

    /// Returns the snapshot with offsets and sizes, which take a few requests per broker,
    /// regardless of the number of topics. Omits sizes that the user may not see.
    func measured(_ admin: Admin, since mark: LogPositions?) async -> ClusterSnapshot {
        let ids = topics.flatMap { topic in
            topic.partitions.filter { $0.leader != nil }
                .map { TopicPartition(topic: topic.name, partition: $0.number) }
        }
        let time = ContinuousClock.now
        async let directories = sizes(admin)
        let brokers = cluster.nodes.filter { !$0.isFenced }.map(\.id)
        async let statuses = admin.tierStatus(of: brokers)
        async let point = admin.recoveryPoint(of: brokers)
        async let earliest = admin.availableOffsets(ids, .earliest)
        let ends = await admin.availableOffsets(ids, .latest)
        let starts = await earliest
        let sizes = await directories
        let tiers = await statuses.statuses
        let seconds = mark.map { (time - $0.time) / .seconds(1) } ?? 0
        var snapshot = self
        snapshot.disks = sizes.disks
        snapshot.bytes = sizes.brokers
        snapshot.measuredAt = time
        let (status, errors) = await point
        snapshot.recoveryPoint = status
        // Without a tiered partition, the cluster may have no store.
        let failed = status == nil && !tiers.isEmpty ? errors.min { $0.key < $1.key } : nil
        snapshot.recoveryPointError = failed.map { "broker \($0.key): \($0.value)" }
        for (position, topic) in topics.enumerated() {
            let before = mark?.partitions(of: topic) ?? []
            snapshot.topics[position].setFigures { part, index in
                let id = TopicPartition(topic: topic.name, partition: part.number)
                part.start = starts.found[id]
                part.end = ends.found[id]
                part.bytes = part.leader.flatMap { sizes.logs[Sizes.Replica(id: id, broker: $0)] }
                part.remoteBytes = tiers[id]?.remoteBytes
                if seconds > 0, index < before.count, let old = before[index], let end = part.end {
                    part.rate = Double(max(0, end - old.end)) / seconds
                }
                return (ends.failures[id] ?? starts.failures[id]).map { "\(id): \($0)" }
            }
        }
        return snapshot
    }

    private func sizes(_ admin: Admin) async -> Sizes {
        let brokers = cluster.nodes.filter { !$0.isFenced }.map(\.id)
        do { return Sizes(try await admin.describeLogDirs(of: brokers)) } catch {
            return Sizes(Dictionary(brokers.map { ($0, .failure(error)) }) { $1 })
        }
    }

    /// Returns the snapshot with the figures that `other` has for the same partitions.
    func withFigures(of other: ClusterSnapshot) -> ClusterSnapshot {
        var snapshot = self
        snapshot.disks = other.disks
        snapshot.bytes = other.bytes
        snapshot.measuredAt = other.measuredAt
        snapshot.recoveryPoint = other.recoveryPoint
        snapshot.recoveryPointError = other.recoveryPointError
        for (position, topic) in topics.enumerated() {
            guard let known = other.topic(topic.name), known.id == topic.id else { continue }
            snapshot.topics[position].setFigures { part, index in
                guard index < known.partitions.count else { return nil }
                let old = known.partitions[index]
                part.start = old.start
                part.end = old.end
                part.rate = old.rate
                part.bytes = old.bytes
                part.remoteBytes = old.remoteBytes
                return known.problem
            }
        }
        return snapshot
    }
}

/// Log sizes in bytes, by partition and broker.
private struct Sizes {
    struct Replica: Hashable {
        let id: TopicPartition
        let broker: BrokerID
    }

    var logs: [Replica: Int64] = [:]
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
                    if !replica.isFuture { logs[Replica(id: id, broker: broker)] = replica.size }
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
