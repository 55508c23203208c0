import ClusterDiagnosis
import KafkaCoordinators
import KafkaRecords
import MartletClient
import ToolSupport

/// Queries the nodes for the information that they still have about a record.
struct TraceQueries {
    let cluster: AdminSession
    let partition: TopicPartition
    let offset: Int64
    /// HTTP addresses that override the brokers' configured listeners.
    let metrics: [Int32: BrokerAddress]
    /// How long a fetch from an in-sync follower waits for the record to become readable, in
    /// milliseconds. It exceeds the interval between the follower's own fetches from the leader.
    private static let followerWaitMs: Int32 = 2000

    /// - Throws: if the partition does not exist, or its leader does not respond.
    func trace() throws -> RecordTrace {
        guard let found = try cluster.partitions(of: [partition.topic])[partition] else {
            throw Failure("Topic '\(partition.topic)' has no partition \(partition.partition).")
        }
        guard let leader = found.leader else {
            throw Failure(
                "Partition \(partition) has no leader.",
                remedy: "Start one of the brokers that hold its replicas: "
                    + "\(Formatting.list(found.replicas)).")
        }
        var trace = RecordTrace(
            partition: partition, offset: offset, leader: leader.rawValue,
            leaderEpoch: found.leaderEpoch.rawValue)
        try look(at: leader, &trace)
        trace.durability = durability(of: leader)
        guard case .present(let record) = trace.state else { return trace }
        let isReadable = trace.isReadable
        trace.replicas = found.replicas.map { broker in
            let isInSync = found.inSyncReplicas.contains(broker)
            // A follower serves a record only after its next fetch has advanced its high watermark
            // past it.
            let waitMs = isInSync && isReadable ? Self.followerWaitMs : 0
            return RecordTrace.Replica(
                broker: broker.rawValue, isInSync: isInSync,
                state: broker == leader ? .holds : state(at: broker, record.checksum, waitMs))
        }
        queryGroups(&trace)
        trace.readableSince = readableSince(&trace)
        return trace
    }

    private func log(_ broker: BrokerID) -> LogFetch {
        LogFetch(cluster: cluster, partition: partition, broker: broker)
    }

    // MARK: Record

    private func look(at leader: BrokerID, _ trace: inout RecordTrace) throws {
        let start = try cluster.offsets(.earliest, of: [partition])[partition]?.rawValue ?? 0
        let response = try log(leader).read(from: max(offset, start), bytes: 1)
        // The response to a fetch beyond the log end does not include the end offset.
        let end = try cluster.offsets(.latest, of: [partition])[partition]?.rawValue ?? 0
        trace.highWatermark = max(end, response.highWatermark)
        trace.lastStable = response.lastStable
        if offset < start {
            trace.state = .deleted(start: start)
        } else if let batch = response.batches.first, batch.header.baseOffset.rawValue <= offset {
            trace.state = try state(of: batch, response.lastStable, leader)
        } else if response.error == nil || response.error == .offsetOutOfRange {
            let isBeyond = response.batches.isEmpty
            trace.state = isBeyond ? .unwritten(end: end) : .compacted
        } else {
            throw Failure(
                "\(partition): \(response.error?.message ?? "") (\(response.error?.name ?? ""))")
        }
    }

    private func state(
        of batch: (header: RecordBatchHeader, records: [Record]), _ lastStable: Int64,
        _ leader: BrokerID
    ) throws -> RecordTrace.State {
        let header = batch.header
        if header.isControl { return .marker }
        guard let record = batch.records.first(where: { $0.offset.rawValue == offset }) else {
            return .compacted
        }
        var seen = RecordInfo(
            timestamp: record.timestamp, timestampType: header.timestampType,
            leaderEpoch: header.partitionLeaderEpoch.rawValue,
            producerID: header.producerID.rawValue, producerEpoch: header.producerEpoch,
            checksum: header.crc)
        if header.isTransactional {
            seen.transaction = offset >= lastStable ? .open : try outcome(header, leader)
        }
        return .present(seen)
    }

    /// Returns the outcome of the transaction that a batch belongs to.
    private func outcome(
        _ header: RecordBatchHeader, _ leader: BrokerID
    ) throws -> RecordInfo.Transaction {
        let response = try log(leader).read(from: offset, bytes: 1, committedOnly: true)
        let isAborted = response.aborted.contains {
            $0.producer == header.producerID.rawValue && $0.start <= offset
        }
        return isAborted ? .aborted : .committed
    }

    private func state(
        at broker: BrokerID, _ checksum: UInt32, _ waitMs: Int32
    ) -> RecordTrace.Replica.State {
        do {
            let response = try log(broker).read(from: offset, bytes: 1, waitMs: waitMs)
            guard response.error == nil || response.error == .offsetOutOfRange else {
                return .unknown(response.error?.message ?? "")
            }
            guard let header = response.batches.first?.header, header.baseOffset.rawValue <= offset
            else { return .lacks }
            return header.crc == checksum ? .holds : .differs
        } catch {
            return .unknown(error.cause)
        }
    }

    private func durability(of leader: BrokerID) -> String? {
        let configs = try? cluster.call {
            try await $0.describeConfigs([.broker(leader)], names: ["martlet.durability"])
        }
        return (try? configs?[.broker(leader)]?.get())?.first?.value
    }

    // MARK: Groups

    private func queryGroups(_ trace: inout RecordTrace) {
        let partition = partition
        do {
            let ids = try cluster.call { try await $0.listGroups() }.filter(\.isConsumerGroup).map(
                \.id)
            let offsets = try cluster.call { await $0.listGroupOffsets(exactIDs: ids) }
            let descriptions = try cluster.call { await $0.describeGroups(exactIDs: ids) }
            for id in ids {
                guard let offset = try offsets[id]?.get()[partition]?.offset.rawValue else {
                    continue
                }
                let members = (try? descriptions[id]?.get())?.members ?? []
                let member = members.first { $0.assignment.contains(partition) }
                trace.groups.append(.init(id: id, committed: offset, member: member?.clientID))
            }
            try findCommits(&trace)
        } catch {
            trace.gaps.append("the groups' offsets: \(error.cause)")
        }
    }

    /// Reads `__consumer_offsets` to find when each group committed past the record.
    private func findCommits(_ trace: inout RecordTrace) throws {
        let topic = "__consumer_offsets"
        let passed = trace.groups.filter { $0.committed > offset }.map(\.id)
        guard !passed.isEmpty else { return }
        let logs = try cluster.partitions(of: [topic])
        let numbers = passed.map { CoordinatorPartition.of($0, partitions: Int32(logs.count)) }
        var history = CommitHistory(partition)
        for number in Set(numbers).sorted() {
            let id = TopicPartition(topic: topic, partition: number)
            guard let leader = logs[id]?.leader else { continue }
            try LogFetch(cluster: cluster, partition: id, broker: leader).walk {
                try history.take($0, $1)
            }
        }
        for index in trace.groups.indices {
            trace.groups[index].commit = history.time(
                of: trace.groups[index].id, beyond: offset)
        }
    }

    // MARK: Timeline

    /// Returns when the high watermark passed the record, if a node was sampling it then. While its
    /// metrics are scraped, each node samples the partitions consumed by the groups that it
    /// coordinates.
    private func readableSince(_ trace: inout RecordTrace) -> Int64? {
        guard trace.isReadable else { return nil }
        return LogTimeQuery.readableSince(
            partition, offset: offset, cluster: cluster, listeners: metrics
        ) { broker, reason in
            trace.gaps.append("the high watermark history of broker \(broker): \(reason)")
        }
    }
}
