import BlockingAdmin
import MartletClient
import ToolSupport

/// The broker IDs of a partition reassignment that is in progress.
struct OngoingReassignment: Equatable {
    /// The partition's full replica set, including the replicas being added and removed.
    var replicas: [Int32]
    var adding: [Int32]
    var removing: [Int32]
}

/// The current log directory of a replica, and the directory that it is being moved to.
struct ReplicaDirectories: Equatable {
    var current: String?
    var future: String?
}

/// The cluster requests of `reassign-partitions` and `rebalance`.
struct ReassignmentQueries {
    private let cluster: AdminSession

    /// Whether the session connects to controllers, which support only the reassignment requests.
    var asksControllers: Bool { cluster.asksControllers }

    init(_ cluster: AdminSession) { self.cluster = cluster }

    /// Returns all reassignments in progress.
    func ongoing() throws -> [TopicPartition: OngoingReassignment] {
        try cluster.call { try await $0.listPartitionReassignments() }.mapValues {
            OngoingReassignment(
                replicas: $0.replicas.map(\.rawValue), adding: $0.adding.map(\.rawValue),
                removing: $0.removing.map(\.rawValue))
        }
    }

    /// Returns the replicas of each partition of the topics, skipping topics that do not exist.
    func replicas(ofTopics topics: [String]) throws -> [TopicPartition: [Int32]] {
        guard !topics.isEmpty else { return [:] }
        let known = try cluster.call { try await $0.describeTopics(topics) }.filter { _, topic in
            guard case .failure(let error) = topic else { return true }
            return error.kafkaError != .unknownTopicOrPartition
        }
        return try known.unwrapped { "Topic '\($0)'" }.byPartition.mapValues {
            $0.replicas.map(\.rawValue)
        }
    }

    /// Returns the IDs and racks of the cluster's brokers.
    func brokers() throws -> [(id: Int32, rack: String?)] {
        try cluster.call { try await $0.describeCluster().nodes }.map { ($0.id.rawValue, $0.rack) }
    }

    /// Returns the log directories of the replicas. A replica that no broker reports has no
    /// directory.
    func directories(of places: [ReplicaID]) throws -> [ReplicaID: ReplicaDirectories] {
        var found = Dictionary(uniqueKeysWithValues: places.map { ($0, ReplicaDirectories()) })
        for (replicaID, path, replica) in try replicas(at: places) {
            if replica.isFuture {
                found[replicaID]?.future = path
            } else {
                found[replicaID]?.current = path
            }
        }
        return found
    }

    /// Returns the existing assignment `current` as a plan, with the log directory of each replica
    /// whose broker is online.
    func plan(of current: [TopicPartition: [Int32]]) throws -> ReassignmentPlan {
        let places = current.flatMap { partition, brokers in
            brokers.map { ReplicaID(broker: $0, partition: partition) }
        }
        let paths = try directories(of: online(places)).compactMapValues(\.current)
        return ReassignmentPlan(current, directories: paths)
    }

    /// Returns the size of each replica in bytes, omitting replicas that do not exist yet or
    /// whose broker is offline.
    func sizes(of places: [ReplicaID]) throws -> [ReplicaID: Int64] {
        var sizes: [ReplicaID: Int64] = [:]
        for (replicaID, _, replica) in try replicas(at: online(places)) where !replica.isFuture {
            sizes[replicaID] = replica.size
        }
        return sizes
    }

    /// Returns the replicas whose broker is online.
    private func online(_ places: [ReplicaID]) throws -> [ReplicaID] {
        guard !places.isEmpty else { return [] }
        let alive = Set(try brokers().map(\.id))
        return places.filter { alive.contains($0.broker) }
    }

    private func replicas(
        at places: [ReplicaID]
    ) throws -> [(replicaID: ReplicaID, directory: String, replica: LogDirDescription.Replica)] {
        var found: [(replicaID: ReplicaID, directory: String, replica: LogDirDescription.Replica)] =
            []
        let groups = Self.byBroker(places)
        let responses = try cluster.call { admin in
            try await groups.concurrentMap(limit: BulkLimits.brokers) { group in
                let id = BrokerID(group.broker)
                let found = try await admin.describeLogDirs(of: [id], group.places.map(\.partition))
                return try found[id]?.get() ?? [:]
            }
        }
        for (broker, directories) in zip(groups.map(\.broker), responses) {
            for (path, directory) in directories.sorted(by: { $0.key < $1.key }) {
                for (partition, replica) in directory.replicas {
                    found.append(
                        (ReplicaID(broker: broker, partition: partition), path, replica))
                }
            }
        }
        return found
    }

    /// Starts reassignments, or cancels those whose target is `nil`. Returns the rejected
    /// partitions with their errors.
    func alter(
        _ targets: [TopicPartition: [Int32]?], allowsReplicationFactorChange: Bool
    ) throws -> [(partition: TopicPartition, error: ClientError)] {
        let wanted = targets.mapValues { replicas in replicas?.map { BrokerID($0) } }
        return try cluster.call {
            try await $0.alterReassignmentsInBatches(
                wanted, allowsFactorChange: allowsReplicationFactorChange)
        }.sorted { $0.key < $1.key }.compactMap { partition, result in
            guard case .failure(let error) = result else { return nil }
            return (partition, error)
        }
    }

    /// Requests replica moves between log directories and returns those that started. Replicas that
    /// a broker does not have yet are omitted. Throws for any other error.
    func move(_ directories: [ReplicaID: String]) throws -> [ReplicaID] {
        var started: [ReplicaID] = []
        let groups = Self.byBroker(Array(directories.keys))
        let responses = try cluster.call { admin in
            try await groups.concurrentMap(limit: BulkLimits.brokers) { group in
                let moves = Dictionary(
                    group.places.map { ($0.partition, directories[$0] ?? "") },
                    uniquingKeysWith: { $1 })
                return try await admin.alterReplicaLogDirs(moves, on: BrokerID(group.broker))
            }
        }
        for (broker, results) in zip(groups.map(\.broker), responses) {
            for (partition, result) in results.sorted(by: { $0.key < $1.key }) {
                let replicaID = ReplicaID(broker: broker, partition: partition)
                switch result {
                case .success: started.append(replicaID)
                case .failure(let error) where error.kafkaError == .replicaNotAvailable: break
                case .failure(let error):
                    throw Failure("Failed to alter dir for \(replicaID): \(error.cause)")
                }
            }
        }
        return started.sorted()
    }

    private static func byBroker(
        _ places: [ReplicaID]
    ) -> [(broker: Int32, places: [ReplicaID])] {
        Dictionary(grouping: places, by: \.broker).sorted { $0.key < $1.key }
            .map { ($0.key, $0.value.sorted()) }
    }
}
