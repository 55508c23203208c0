import BlockingAdmin
import KafkaText
import MartletClient

/// Samples the cluster's changing state: partitions, disks, groups and voters.
struct SampleQueries {
    let session: TolerantSession

    /// - Parameter brokers: updated with their current log directories.
    /// - Throws: if the cluster's topics cannot be described.
    func takeSample(_ brokers: inout [ClusterSnapshot.Broker]) throws -> ClusterSnapshot.Sample {
        var sample = ClusterSnapshot.Sample(time: Clocks.wall)
        // Without a controller, the request would only time out again.
        let contacts = brokers.compactMap(\.reachesController)
        if contacts.isEmpty || contacts.contains(true) { sample.voters = voters() }
        let topics = try session.cluster.call { try await $0.describeTopics(nil) }
            .unwrapped { "Topic '\($0)'" }
        sample.internalTopics = Set(topics.values.filter(\.isInternal).map(\.name))
        for (id, partition) in topics.byPartition {
            sample.partitions[id] = .init(
                leader: partition.leader?.rawValue, replicas: partition.replicas.map(\.rawValue),
                inSync: partition.inSyncReplicas.map(\.rawValue))
        }
        let reachableBrokers = Set(brokers.filter { $0.reachability == .reachable }.map(\.id))
        // Read committed offsets before log end offsets, so that no group appears to be past the
        // end.
        let listings = session.call(.groups) { try await $0.listGroups() } ?? []
        sample.groups = groups(listings)
        sample.connectGroups = listings.filter { $0.protocolType == "connect" }.map(\.id)
        sample.shareGroups = shareGroups(listings)
        let reachable = sample.partitions.filter {
            $0.value.leader.map(reachableBrokers.contains) == true
        }
        for (id, offset) in offsets(.earliest, reachable.keys) {
            sample.partitions[id]?.start = offset
        }
        for (id, offset) in offsets(.latest, reachable.keys) {
            sample.partitions[id]?.end = offset
        }
        takeSample(atDisksOf: &brokers, &sample)
        return sample
    }

    private func offsets(
        _ spec: OffsetSpec, _ partitions: some Collection<TopicPartition>
    ) -> [TopicPartition: Int64] {
        guard !partitions.isEmpty else { return [:] }
        let specs = Dictionary(uniqueKeysWithValues: partitions.map { ($0, spec) })
        let results = session.call(.offsets) { try await $0.listOffsets(specs) }
        return session.found(.offsets, results, { "partition \($0)" })
            .compactMapValues { $0.offset?.rawValue }
    }

    private func takeSample(
        atDisksOf brokers: inout [ClusterSnapshot.Broker], _ sample: inout ClusterSnapshot.Sample
    ) {
        let ids = brokers.filter { $0.reachability == .reachable }.map { BrokerID($0.id) }
        let results = session.call(.directories) { try await $0.describeLogDirs(of: ids) }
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
        for (id, partition) in sample.partitions {
            func bytes(_ broker: Int32) -> Int64? {
                found[BrokerID(broker)]?.values.compactMap { $0.replicas[id] }
                    .first { !$0.isFuture }?.size
            }
            let late = partition.replicas.filter { !partition.inSync.contains($0) }
            guard !late.isEmpty, let whole = partition.leader.flatMap(bytes) else { continue }
            for broker in late {
                sample.partitions[id]?.missing[broker] = bytes(broker).map { max(0, whole - $0) }
            }
        }
    }

    // MARK: Groups

    private func groups(_ listings: [GroupListing]) -> [ClusterSnapshot.Group] {
        let ids = listings.filter(\.isConsumerGroup).map(\.id)
        let found = session.call(.groups) { admin in
            (await admin.describeGroups(exactIDs: ids), await admin.listGroupOffsets(exactIDs: ids))
        }
        guard let (descriptions, offsets) = found else { return [] }
        return ids.compactMap { id in
            do {
                let members = try descriptions[id]?.get().members ?? []
                let committed = try offsets[id]?.get() ?? [:]
                return .init(
                    id: id, assigned: members.flatMap(\.assignment), hasMembers: !members.isEmpty,
                    committed: committed.mapValues(\.offset.rawValue))
            } catch {
                session.recordGap(.groups, "group \(id)", error)
                return nil
            }
        }
    }

    private func shareGroups(_ listings: [GroupListing]) -> [ClusterSnapshot.ShareGroup] {
        let ids = listings.filter { $0.type.lowercased() == "share" }.map(\.id)
        let found = session.eachGroup(ids, kind: "share group") { id, admin in
            let partitions = Array(try await admin.sharePartitions(of: id).keys)
            let configs = try await admin.describeConfigs([.group(id)]).values.first?.get() ?? []
            let (statuses, error) = await admin.shareStatus(id, of: partitions)
            var group = ClusterSnapshot.ShareGroup(
                id: id, topics: Set(partitions.map(\.topic)).sorted(), statuses: statuses)
            for config in configs { group.settings[config.name] = config.value }
            return (group: group, error: error)
        }
        for (group, error) in found {
            if let error { session.recordGap(.groups, "share group \(group.id)", error) }
        }
        return found.map(\.group)
    }

    // MARK: Voters

    private func voters() -> [ClusterSnapshot.Voter] {
        session.call(.quorum) { try await $0.describeQuorum() }.map(Self.voters) ?? []
    }

    private static func voters(of quorum: QuorumDescription) -> [ClusterSnapshot.Voter] {
        // The leader reports its current time as its own last caught-up timestamp.
        let now = quorum.voters.first { $0.id == quorum.leader }?.lastCaughtUpTimestamp
        let observers = Dictionary(grouping: quorum.observers, by: \.id)
        return quorum.voters.map { voter in
            let silence = now.flatMap { now in voter.lastFetchTimestamp.map { max(0, now - $0) } }
            // The old directory of a voter that was replaced remains as an observer for a while.
            let successor = observers[voter.id]?.first {
                $0.directoryID != voter.directoryID
                    && $0.lastFetchTimestamp ?? .min > voter.lastFetchTimestamp ?? .min
            }
            let isDynamic = voter.directoryID != .zero
            return .init(
                id: voter.id.rawValue, directoryID: isDynamic ? "\(voter.directoryID)" : nil,
                silentMs: voter.id == quorum.leader ? 0 : silence,
                successorDirectoryID: isDynamic ? successor.map { "\($0.directoryID)" } : nil)
        }
    }
}
