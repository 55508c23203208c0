import BlockingAdmin
import KafkaConfig
import MartletClient
import NodeStatus
import TableWriterCore

/// Stores the tables' offsets and reports in the group `TableStatus.group`.
struct GroupReports {
    private let queries: TopicQueries
    private let warehouse: String?
    /// The last stored progress by topic, and its monotonic time in ms.
    private var stored: [String: (progress: TableProgress, ms: Int64)] = [:]

    /// - Parameter warehouse: see `TableStatus.warehouse`.
    init(_ queries: TopicQueries, warehouse: String?) {
        self.queries = queries
        self.warehouse = warehouse
    }

    /// Stores the tables that have changed, or whose reports are `TableStatus.intervalMs` old.
    mutating func store(_ tables: [String: TableProgress]) throws {
        let now = Clocks.monotonic
        stored = stored.filter { tables[$0.key] != nil }
        let due = tables.filter { topic, new in
            guard let (old, ms) = stored[topic] else { return true }
            return now / TableStatus.intervalMs > ms / TableStatus.intervalMs
                || new.differs(from: old)
        }
        guard !due.isEmpty else { return }
        let offsets = try offsets(of: due)
        let results = try queries.call {
            try await $0.alterGroupOffsets(TableStatus.group, offsets)
        }
        for (topic, progress) in due { stored[topic] = (progress, now) }
        for (id, result) in results {
            // The node is about to withdraw a deleted topic.
            guard case .failure(let error) = result, error.kafkaError != .unknownTopicOrPartition
            else { continue }
            stored[id.topic] = nil
            throw Failure("\(id): \(error.cause)")
        }
    }

    private func offsets(of tables: [String: TableProgress]) throws -> [TopicPartition:
        CommittedOffset]
    {
        // A table that is not open keeps the offsets, the time and the bad records of its last
        // report.
        let earlier =
            tables.values.contains(where: \.offsets.isEmpty)
            ? try queries.call { try await $0.listGroupOffsets(TableStatus.group) } : [:]
        var offsets: [TopicPartition: CommittedOffset] = [:]
        for (topic, progress) in tables {
            let first = TopicPartition(topic: topic, partition: 0)
            var status = progress.status
            status.reportedMs = Clocks.wall
            status.warehouse = warehouse
            for (index, position) in progress.offsets.enumerated() {
                offsets[TopicPartition(topic: topic, partition: Int32(index))] = CommittedOffset(
                    Offset(position.offset), leaderEpoch: LeaderEpoch(position.leaderEpoch))
            }
            if progress.offsets.isEmpty {
                let old = earlier[first].flatMap { TableStatus(json: $0.metadata) }
                let isSame = old?.table == status.table
                if isSame {
                    status.lastCommitMs = old?.lastCommitMs
                    status.badRecords = old?.badRecords ?? 0
                    status.doubt = old?.doubt
                }
                for index in 0..<max(1, progress.ends.count) {
                    let id = TopicPartition(topic: topic, partition: Int32(index))
                    offsets[id] = (isSame ? earlier[id] : nil) ?? CommittedOffset(.zero)
                }
            }
            offsets[first]?.metadata = status.json
        }
        return offsets
    }

    /// Deletes the offsets of the closed tables that were turned off, whose lag would only grow.
    /// Returns the others, which have moved or are shut down.
    func removeDisabled(_ closed: [String: TableProgress]) throws -> [String: TableProgress] {
        guard !closed.isEmpty else { return [:] }
        let key = ConfigKey.martletTableMode.name
        let resources = closed.keys.map(ConfigResource.topic)
        let configs = try queries.call { try await $0.describeConfigs(resources, names: [key]) }
        // Without DESCRIBE_CONFIGS, the offsets stay until they expire.
        let disabled = closed.filter { topic, _ in
            guard case .success(let entries) = configs[.topic(topic)] else { return false }
            return entries.first { $0.name == key }?.value ?? "none" == "none"
        }
        let ids = disabled.flatMap { topic, progress in
            (0..<max(1, progress.ends.count)).map {
                TopicPartition(topic: topic, partition: Int32($0))
            }
        }
        if !ids.isEmpty {
            _ = try queries.call { try await $0.deleteGroupOffsets(TableStatus.group, ids) }
                .unwrapped { "\($0)" }
        }
        return closed.filter { disabled[$0.key] == nil }
    }
}

extension TableProgress {
    /// Returns whether an operator should see the difference without delay.
    func differs(from old: TableProgress) -> Bool {
        offsets != old.offsets || status.table != old.status.table
            || status.state != old.status.state || status.errors != old.status.errors
            || status.commits != old.status.commits || status.badRecords != old.status.badRecords
            || status.request != old.status.request || status.doubt != old.status.doubt
    }
}
