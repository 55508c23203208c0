import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import RemoteLog

/// Computes the plan of a restore from the contents of a store. It sends no request.
struct RestorePlanner {
    /// The maximum number of partitions of a topic.
    static let maxPartitions: Int32 = 200_000
    /// The maximum number of topics that a note names.
    private static let maxNames = 10
    private static let tieringKey = "remote.storage.enable"

    let survey: StoreSurvey
    /// The brokers of the restored cluster, ascending; `nil` for those of the lost one.
    var brokers: [Int32]?
    var excludedTopics: [String] = []
    /// The restoring node's configs, for the defaults of topics that the backup lacks.
    var staticConfigs: ConfigSet = [:]
    /// The ID of an empty share state topic to add to the plan.
    var newShareState: KafkaUUID?

    /// Returns the plan, and the deleted topics that still have objects.
    func plan(
        clusterID: String, using random: inout some RandomNumberGenerator
    ) throws -> (plan: ClusterBackup, deleted: [KafkaUUID]) {
        if let damage = survey.backupDamage {
            throw RestoreError(
                "The newest metadata backup cannot be read: \(damage).",
                remedy: "Delete that object to restore from the previous backup.")
        }
        var plan = survey.backup ?? ClusterBackup(clusterID: clusterID, metadataOffset: 0)
        plan.clusterID = clusterID
        plan.metadataOffset = 0
        if survey.backup == nil {
            plan.records = try BootstrapRecords.records(at: .latestProduction)
            plan.omitted = ["ACLs, quotas and configs: the store has no metadata backup"]
        }
        let assigned = plan.topics.flatMap { $0.partitions.flatMap(\.replicas) }
        let old = Set(plan.brokers + assigned).sorted()
        plan.brokers = brokers ?? old
        guard !plan.brokers.isEmpty else {
            throw RestoreError("The store does not name any broker.", remedy: "Pass --brokers.")
        }
        let deleted = try selectTopics(&plan)
        plan.omitted += Self.lostReplicas(in: plan) + Self.pausedLinks(in: plan)
        var assignment = RestoredAssignment(from: old, to: plan.brokers)
        for index in plan.topics.indices {
            var topic = plan.topics[index]
            plan.omitted += try complete(&topic, &assignment)
            plan.topics[index] = topic
        }
        dropMachineConfigs(&plan)
        // Each restore has its own range, also if the last one's cluster wrote no backup.
        let earlier =
            Int64(survey.objects.owners.last?.generation ?? 0) * TakeoverGaps.producerIDRanges
        let used = max(earlier, plan.nextProducerID >> TakeoverGaps.producerIDShift)
        plan.nextProducerID = TakeoverGaps.producerID(afterRange: used, using: &random)
        return (plan, deleted)
    }

    /// Removes deleted and excluded topics, and adds those that are newer than the backup. Returns
    /// the ids of the deleted topics.
    private func selectTopics(_ plan: inout ClusterBackup) throws(RestoreError) -> [KafkaUUID] {
        var deleted = Set(survey.topics.values.filter { $0.state == .deleted }.map(\.id))
        let generation = survey.entry?.owner.generation ?? 0
        for deletion in survey.objects.deletions where deletion.generation >= generation {
            deleted.insert(deletion.topicID)
        }
        var byName = Dictionary(plan.topics.map { ($0.name, $0) }) { $1 }
        var newer: [(generation: Int32, offset: Int64, topic: StoreSurvey.Topic)] = []
        for topic in survey.sortedTopics {
            if case .newer(let generation, let offset) = topic.state {
                newer.append((generation, offset, topic))
            } else if topic.state == .unknown {
                plan.omitted.append(
                    "the objects below \(topic.prefixes.joined(separator: " and ")): the "
                        + "cluster's metadata does not have their topic")
            }
        }
        newer.sort { ($0.generation, $0.offset) < ($1.generation, $1.offset) }
        var generations: [String: Int32] = [:]
        for (created, offset, topic) in newer {
            guard let name = topic.name else { continue }
            if let earlier = byName[name] {
                // A later topic with the same name proves that the earlier one was deleted, unless
                // its claim could not be read or a restore in between excluded the earlier one.
                if offset != .max, created == generations[name] ?? generation {
                    deleted.insert(earlier.id)
                } else if !deleted.contains(earlier.id) {
                    plan.omitted.append("the earlier topic \(name), with the ID \(earlier.id)")
                }
            }
            byName[name] = unlistedTopic(name, topic.id, plan)
            generations[name] = created
        }
        for name in excludedTopics {
            guard byName.removeValue(forKey: name) != nil else {
                throw RestoreError(
                    "--exclude-topic names \(name), but the store has no such topic.")
            }
            plan.omitted.append("the topic \(name): it was excluded")
        }
        if let id = newShareState {
            byName[TopicName.shareGroupState] = unlistedTopic(TopicName.shareGroupState, id, plan)
            plan.omitted.append("the state of share groups: they start at the log start")
        }
        plan.topics = byName.values.filter { !deleted.contains($0.id) }.sorted { $0.name < $1.name }
        return deleted.filter { survey.topics[$0] != nil }.sorted()
    }

    /// Returns a topic that the backup lacks, with configs under which it loses no record.
    private func unlistedTopic(_ name: String, _ id: KafkaUUID, _ plan: ClusterBackup)
        -> ClusterBackup.Topic
    {
        var topic = ClusterBackup.Topic(name: name, id: id, configs: [:], partitions: [])
        let stored = survey.topics[id]?.partitions ?? [:]
        if let kind = InternalTopic(named: name) {
            // The replicas that the topic gets limit its `min.insync.replicas`.
            var configs = staticConfigs
            configs[ConfigKey.shareCoordinatorStateTopicReplicationFactor.name] =
                "\(min(plan.brokers.count, RestoredAssignment.defaultFactor))"
            let settings = ControllerSettings(nodeID: 0, clusterID: "", staticConfigs: configs)
            let creation = Controller(image: .empty, settings: settings).creation(of: kind)
            for config in creation.configs { topic.configs[config.name] = config.value }
            topic.partitions = Array(
                repeating: .init(replicas: [], leaderEpoch: 0),
                count: Int(min(creation.numPartitions, Self.maxPartitions)))
        } else if stored.values.contains(where: { $0.catalog?.isBackup == true }) {
            topic.configs = ["cleanup.policy": "compact"]
        } else {
            topic.configs = ["retention.ms": "-1", "retention.bytes": "-1"]
        }
        if !TopicName.backedUp.contains(name) { topic.configs[Self.tieringKey] = "true" }
        return topic
    }

    /// Sets the replicas, leader epoch and source of each partition. Returns notes for the report.
    private func complete(
        _ topic: inout ClusterBackup.Topic, _ assignment: inout RestoredAssignment
    ) throws(RestoreError) -> [String] {
        let stored = survey.topics[topic.id]
        let last = stored?.partitions.keys.max() ?? -1
        guard TopicName.flaw(of: topic.name) == nil, last < Self.maxPartitions else {
            throw Self.unusable(topic.name, "its name or its number of partitions is invalid")
        }
        while topic.partitions.count <= last {
            let replicas = topic.partitions.last.map {
                $0.replicas.dropFirst() + $0.replicas.prefix(1)
            }
            topic.partitions.append(.init(replicas: Array(replicas ?? []), leaderEpoch: 0))
        }
        var hasRecords = false
        for index in topic.partitions.indices {
            let old = topic.partitions[index]
            let found = stored?.partitions[Int32(index)]
            if let damage = found?.damage { throw Self.unusable(topic.name, "\(damage)") }
            let catalog = found?.catalog
            let epochs = [found?.writer.epoch, catalog?.epochs.last?.epoch]
            let epoch = epochs.reduce(old.leaderEpoch) { max($0, $1?.rawValue ?? 0) }
            guard epoch < .max - 2 * TakeoverGaps.epoch else {
                throw Self.unusable(topic.name, "its leader epoch \(epoch) is too high")
            }
            hasRecords = hasRecords || catalog?.segments.isEmpty == false
            topic.partitions[index] = ClusterBackup.Partition(
                replicas: assignment.replicas(for: old.replicas),
                leaderEpoch: epoch + TakeoverGaps.epoch, source: catalog.map(Self.source))
        }
        let isInBackup = stored?.state ?? .inBackup == .inBackup
        return notes(&topic, isInBackup: isInBackup, hasRecords) + Self.abandoned(in: stored)
            + Self.stopTable(of: &topic)
    }

    /// Returns a note if topics had more replicas than the restored cluster has brokers.
    private static func lostReplicas(in plan: ClusterBackup) -> [String] {
        let count = plan.brokers.count
        let names = plan.topics.filter { $0.partitions.contains { $0.replicas.count > count } }
            .map(\.name)
        guard !names.isEmpty else { return [] }
        let more = names.count > maxNames ? " and \(names.count - maxNames) more" : ""
        return [
            "the replication factor of \(names.prefix(maxNames).joined(separator: ", "))\(more): "
                + "it is lowered to \(count), the number of brokers, and writes with acks=all "
                + "need at most that many replicas; raise it after adding brokers"
        ]
    }

    /// Returns a note for each link, all of which a backup has paused.
    private static func pausedLinks(in plan: ClusterBackup) -> [String] {
        var links = Set<String>()
        for case .configRecord(let config) in plan.records
        where config.resourceType == ConfigResourceType.broker.rawValue {
            guard let (link, key) = LinkConfigs.split(config.name), key == "paused" else {
                continue
            }
            links.insert(String(link))
        }
        return links.sorted().map {
            "the copying of link \($0): it is paused; check its source, set its secrets again "
                + "with martlet link alter, and run martlet link resume --name \($0)"
        }
    }

    /// Removes a topic's table mode, because the cluster that was backed up may still write the
    /// table. Returns a note if it had one.
    private static func stopTable(of topic: inout ClusterBackup.Topic) -> [String] {
        let key = ConfigKey.martletTableMode.name
        guard let mode = topic.configs.removeValue(forKey: key), mode != "none" else { return [] }
        return [
            "\(key)=\(mode) of topic \(topic.name); set it again when no other cluster writes "
                + "its table"
        ]
    }

    /// Returns a note for each branch of abandoned segments.
    private static func abandoned(in topic: StoreSurvey.Topic?) -> [String] {
        let partitions = topic?.partitions.sorted { $0.key < $1.key } ?? []
        return partitions.compactMap(\.value.catalog).flatMap { catalog in
            catalog.abandoned.compactMap { branch -> String? in
                guard let first = branch.segments.first, let last = branch.segments.last else {
                    return nil
                }
                return "the abandoned offsets \(first.used.lowerBound) to "
                    + "\(last.used.upperBound - 1) of \(catalog.topic)-\(catalog.partition), "
                    + "starting in \(first.logKey): an earlier restore, an unclean election, a "
                    + "lost disk or a rollback set them aside, and "
                    + "docs/operations/restore.md describes how to recover them"
            }
        }
    }

    private func notes(
        _ topic: inout ClusterBackup.Topic, isInBackup: Bool, _ hasRecords: Bool
    ) -> [String] {
        guard isInBackup else {
            let configs = topic.configs.map { "\($0.key)=\($0.value)" }.sorted()
            return [
                "the configs and the number of partitions of topic \(topic.name), which is newer "
                    + "than the metadata backup; it gets \(topic.partitions.count) partitions and "
                    + configs.joined(separator: ", ")
            ]
        }
        if topic.isUploaded || topic.isReadOnly || TopicName.isInternal(topic.name) { return [] }
        guard hasRecords else { return ["the records of topic \(topic.name): it was not tiered"] }
        // Tiering was turned on after the backup, or its removal of the segments had not finished.
        topic.configs[Self.tieringKey] = "true"
        return ["\(Self.tieringKey)=false of topic \(topic.name): it has segments in the store"]
    }

    /// Returns the source that consists of a whole catalog.
    static func source(_ catalog: Catalog) -> ClusterBackup.Source {
        ClusterBackup.Source(
            version: catalog.version, offsets: catalog.logStartOffset..<catalog.endOffset,
            maxTimestamp: catalog.segments.last?.maxTimestamp ?? -1)
    }

    /// Returns the error for a topic that prevents the restore.
    private static func unusable(_ topic: String, _ reason: String) -> RestoreError {
        RestoreError(
            "Topic \(topic) cannot be restored: \(reason).",
            remedy: "Repair the store, or pass --exclude-topic \(topic).")
    }

    /// Removes the configs of brokers that are gone, and those that describe a lost machine. A
    /// keystore whose password was omitted, for example, would keep a listener from starting.
    private func dropMachineConfigs(_ plan: inout ClusterBackup) {
        let brokers = Set(plan.brokers.map { "\($0)" })
        let machineWords: Set<Substring> = ["ssl", "sasl", "listener", "listeners", "cordoned"]
        var notes: [String] = []
        plan.records.removeAll { record in
            guard case .configRecord(let config) = record, !config.resourceName.isEmpty,
                config.resourceType == ConfigResourceType.broker.rawValue,
                !brokers.contains(config.resourceName)
                    || !machineWords.isDisjoint(with: config.name.split(separator: "."))
            else { return false }
            notes.append("the config \(config.name) of broker \(config.resourceName)")
            return true
        }
        // The restored brokers are other machines, and have no moves in progress.
        let marks = ConfigKey.martletBalanceRemoveBrokers.name
        plan.records.removeAll { record in
            guard case .configRecord(let config) = record,
                config.resourceType == ConfigResourceType.broker.rawValue
            else { return false }
            if config.name == marks { notes.append("the config \(marks)") }
            return config.name == marks || config.name == BalancerState.key.name
        }
        plan.omitted += notes
    }
}

extension ClusterBackup.Topic {
    /// Whether the topic's segments are uploaded.
    package var isUploaded: Bool {
        TopicName.backedUp.contains(name)
            || ConfigSet(configs).flagIfSet(.remoteStorageEnable) == true
    }

    /// Whether the topic serves the records of another cluster's store.
    package var isReadOnly: Bool { configs["martlet.remote.source.topic"] != nil }
}
