import KafkaText
import MartletClient
import ToolSupport

/// Samples the cluster's changing state: partitions, disks, groups and voters.
struct MomentQueries {
    let session: CautiousSession

    /// - Parameter brokers: updated with their current log directories.
    /// - Throws: if the cluster's topics cannot be described.
    func look(_ brokers: inout [ClusterPicture.Broker]) throws -> ClusterPicture.Moment {
        var moment = ClusterPicture.Moment(time: Clocks.wall)
        moment.voters = voters()
        for (id, partition) in try session.cluster.partitions() {
            moment.partitions[id] = .init(
                leader: partition.leader?.rawValue, replicas: partition.replicas.map(\.rawValue),
                inSync: partition.inSyncReplicas.map(\.rawValue))
        }
        let answering = Set(brokers.filter { $0.reach == .answers }.map(\.id))
        // Read committed offsets before log end offsets, so that no group appears to be past the
        // end.
        moment.groups = groups()
        let reachable = moment.partitions.filter { $0.value.leader.map(answering.contains) == true }
        for (id, offset) in offsets(.earliest, reachable.keys) {
            moment.partitions[id]?.start = offset
        }
        for (id, offset) in offsets(.latest, reachable.keys) {
            moment.partitions[id]?.end = offset
        }
        look(atDisksOf: &brokers, &moment)
        return moment
    }

    private func offsets(
        _ spec: OffsetSpec, _ partitions: some Collection<TopicPartition>
    ) -> [TopicPartition: Int64] {
        guard !partitions.isEmpty else { return [:] }
        let specs = Dictionary(uniqueKeysWithValues: partitions.map { ($0, spec) })
        let results = session.ask(.offsets) { try await $0.listOffsets(specs) }
        return session.found(.offsets, results, { "partition \($0)" })
            .compactMapValues { $0.offset?.rawValue }
    }

    private func look(
        atDisksOf brokers: inout [ClusterPicture.Broker], _ moment: inout ClusterPicture.Moment
    ) {
        let ids = brokers.filter { $0.reach == .answers }.map { BrokerID($0.id) }
        let results = session.ask(.directories) { try await $0.describeLogDirs(of: ids) }
        let found = session.found(.directories, results, { "broker \($0)" })
        for index in brokers.indices {
            let directories = found[BrokerID(brokers[index].id)] ?? [:]
            brokers[index].directories = directories.mapValues { directory in
                .init(
                    hasFailed: directory.error != nil, totalBytes: directory.totalBytes,
                    freeBytes: directory.usableBytes,
                    replicas: directory.replicas.filter { !$0.value.isFuture }.mapValues(\.size))
            }
        }
        for (id, partition) in moment.partitions {
            func bytes(_ broker: Int32) -> Int64? {
                brokers.first { $0.id == broker }?.directories.values
                    .compactMap { $0.replicas[id] }.first
            }
            let late = partition.replicas.filter { !partition.inSync.contains($0) }
            guard !late.isEmpty, let whole = partition.leader.flatMap(bytes) else { continue }
            for broker in late {
                moment.partitions[id]?.missing[broker] = bytes(broker).map { max(0, whole - $0) }
            }
        }
    }

    // MARK: Groups

    private func groups() -> [ClusterPicture.Group] {
        let listings = session.ask(.groups) { try await $0.listGroups() } ?? []
        let ids = listings.filter(\.isOfConsumers).map(\.id)
        let results = session.ask(.groups) { admin in
            Dictionary(
                uniqueKeysWithValues: await admin.describeGroups(exactIDs: ids).map {
                    (UTF8Key($0.key), $0.value)
                })
        }
        let descriptions = session.found(.groups, results, { "group \($0)" })
        return ids.compactMap { id in
            guard let description = descriptions[UTF8Key(id)],
                let committed = session.ask(
                    .groups, "group \(id)", { try await $0.listGroupOffsets(id) })
            else { return nil }
            return .init(
                id: id, assigned: description.members.flatMap(\.assignment),
                hasMembers: !description.members.isEmpty,
                committed: committed.mapValues(\.offset.rawValue))
        }
    }

    // MARK: Voters

    private func voters() -> [ClusterPicture.Voter] {
        guard let quorum = session.ask(.quorum, "", { try await $0.describeQuorum() }) else {
            return []
        }
        // The leader reports its current time as its own last caught-up timestamp.
        let now = quorum.voters.first { $0.id == quorum.leader }?.lastCaughtUpTimestamp
        return quorum.voters.map { voter in
            let silence = now.flatMap { now in voter.lastFetchTimestamp.map { max(0, now - $0) } }
            return .init(
                id: voter.id.rawValue,
                directoryID: voter.directoryID == .zero ? nil : "\(voter.directoryID)",
                silentMs: voter.id == quorum.leader ? 0 : silence)
        }
    }
}
