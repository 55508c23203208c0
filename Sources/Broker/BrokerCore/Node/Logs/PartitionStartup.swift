import BrokerMetrics
import ClusterController
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Decides which of the logs found at startup are opened, and detects replicas that lost records.
final class PartitionStartup {
    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let logs: LocalLogs
    private let removals: ReplicaRemovals
    private let moves: MoveRecovery
    /// The contents of the log directories, kept until they are opened.
    private(set) var plans: [LogDirectoryPlan]
    /// Whether a replica has lost committed records that another broker may have.
    private(set) var hasLostRecords = false
    /// The replicas of replicated partitions that were opened without a sign of a lost log end.
    private var intact: Set<ReplicaKey> = []
    /// The logs that an unfinished copy has replaced.
    private var replaced: Set<TopicPartition> = []
    private var badBlocks = BadBlockRate()

    init(
        _ context: NodeContext, metadata: CommittedMetadata, logs: LocalLogs,
        removals: ReplicaRemovals, failures: NodeFailures, plans: [LogDirectoryPlan]
    ) {
        self.context = context
        self.metadata = metadata
        self.logs = logs
        self.removals = removals
        self.plans = plans
        moves = MoveRecovery(context, table: logs.table, removals: removals, failures: failures)
    }

    /// Returns the logs to open, and sets aside those that no longer belong to a topic.
    func selectLogs() -> [PlannedOpen] {
        defer { plans = [] }
        var opens: [PlannedOpen] = []
        reportMissingReplicas()
        logs.table.damage.retained.track(
            "\(context.options.metadataDirectory)/\(LogDirectoryScan.metadataTopic)-0")
        for plan in plans {
            for path in plan.stray { removals.recordStray(path) }
            for path in plan.deleted { removals.scheduleDeletion(of: path, isDirectory: true) }
            for load in plan.future {
                if let future = planOrRemove(load, in: plan.directory) { moves.add(future) }
            }
            opens += plan.current.compactMap { planOrRemove($0, in: plan.directory) }
        }
        moves.unplaceCopies(&opens)
        setAsideDuplicates(&opens)
        let originals = opens.count
        moves.adoptAbandonedCopies(&opens)
        replaced = Set(opens[originals...].map(\.load.name.topicPartition))
        withholdUnlisted(besides: Set(opens.map(\.load.name.topicPartition)))
        return opens
    }

    private var withheld: WithheldLogs {
        WithheldLogs(context: context, damage: logs.table.damage, removals: removals)
    }

    /// Withholds the logs in the directories that the configs omit, unless another broker leads. An
    /// ISR is not enough, because every broker may have started with the same mistake.
    private func withholdUnlisted(besides found: Set<TopicPartition>) {
        guard !context.directories.unlisted.isEmpty else { return }
        for topic in metadata.image.topics.sorted {
            for partition in topic.partitions where partition.hasReplica(on: context.nodeID) {
                let name = TopicPartition(topic: topic.name, partition: partition.id)
                guard !found.contains(name),
                    partition.leader < 0 || partition.leader == context.nodeID,
                    let plan = unlistedLog(name, of: topic)
                else { continue }
                withheld.withhold(plan, because: .unlisted)
            }
        }
    }

    /// Returns the log that an omitted directory may have. Only a readable ID of another topic, or
    /// a lookup without an error, shows that it has none.
    private func unlistedLog(_ name: TopicPartition, of topic: TopicImage) -> PlannedOpen? {
        for directory in context.directories.unlisted {
            let load = LogDirectoryPlan.Load(unopened: PartitionDirectoryName(name), in: directory)
            let lookup = Result { () throws(FileError) in try context.fileSystem.status(load.path) }
            if case .success(nil) = lookup { continue }
            if removals.topicID(in: load.path)?.resembles(topic.id) == false { continue }
            return PlannedOpen(
                load: load, directory: directory, topic: topic, config: logs.config(of: topic.name))
        }
        return nil
    }

    /// Adds a log that has been opened to the table.
    func adopt(_ opened: OpenedPartition, _ plan: PlannedOpen) {
        logs.table.damage.opened(opened.log)
        guard context.directories.isOnline(plan.directory) else { return }
        if let reason = unknownEpoch(of: opened.log, plan) { return replace(plan, because: reason) }
        if opened.log.logEndOffset < plan.load.highWatermark {
            reportIncomplete(
                opened.log.topicPartition, in: plan.directory, end: opened.log.logEndOffset,
                highWatermark: plan.load.highWatermark)
        }
        recordIfIntact(opened.log, plan)
        opened.log.config = logs.config(of: plan.topic.name)
        if opened.log.hasRemoteHead, metadata.controller.tieringMode(of: plan.topic.name) == nil {
            opened.log.dropRemoteHead()
        }
        // The checkpoint is beyond the log end if the node crashed right after a truncation.
        let cleaned = min(plan.load.cleanedOffset, opened.log.logEndOffset)
        logs.table.adopt(opened, of: plan.topic)
        if cleaned > .zero {
            context.directories.recordCleaned(
                opened.log.topicPartition, to: cleaned, in: plan.directory)
        }
        context.directories.countPartitions(1, in: plan.directory)
    }

    /// Returns whether another broker is known to have all committed records of a log.
    func hasOtherCopy(_ plan: PlannedOpen) -> Bool {
        let number = plan.load.name.topicPartition.partition
        guard let partition = metadata.image.topics[plan.topic.id]?[number] else { return false }
        return (partition.isr + partition.eligibleLeaderReplicas).contains { $0 != context.nodeID }
    }

    /// Describes a leader epoch that the partition has not reached, if the replica can be replaced.
    /// No checksum covers a batch's epoch. The metadata may be outdated instead, so a replica that
    /// can still be elected is never replaced.
    private func unknownEpoch(of log: PartitionLog, _ plan: PlannedOpen) -> String? {
        guard let partition = metadata.image.topics[plan.topic.id]?[log.topicPartition.partition],
            log.latestEpoch.rawValue > partition.leaderEpoch, !log.config.isReadOnly,
            hasOtherCopy(plan),
            !(partition.isr + partition.eligibleLeaderReplicas).contains(context.nodeID)
        else { return nil }
        return "it has leader epoch \(log.latestEpoch), but the partition has only reached "
            + "\(partition.leaderEpoch)"
    }

    /// Keeps a log that cannot be used as a stray, so that the replica is copied again.
    func replace(_ plan: PlannedOpen, because reason: String) {
        hasLostRecords = true
        removals.setAsideStray(
            plan.load, in: plan.directory,
            "is damaged, and is copied again from its leader: \(reason)")
    }

    /// Replaces or withholds a log that cannot be opened because of a bad block. Returns the error
    /// with which its directory must fail instead, if there are too many.
    func handleBadBlock(_ error: FileError, in plan: PlannedOpen) -> FileError? {
        let now = context.clock().monotonicMs
        if let failure = badBlocks.record(error, in: plan.directory, now: now) { return failure }
        if hasOtherCopy(plan) {
            replace(plan, because: error.description)
        } else {
            withheld.withhold(plan, because: .badBlock(error))
        }
        return nil
    }

    /// Replaces or withholds a log that lacks its journal. It is replaced only if another broker
    /// leads, because the logs of the ISR may all be alike.
    func handleSeparated(_ plan: PlannedOpen, reason: String) {
        let leader = plan.topic[plan.load.name.topicPartition.partition]?.leader ?? -1
        if leader >= 0, leader != context.nodeID { return replace(plan, because: reason) }
        if hasOtherCopy(plan) { hasLostRecords = true }
        withheld.withhold(plan, because: .separatedFromJournal)
    }

    /// Removes a log that lacks its topic's ID. That ID may be damaged, so no election may rely on
    /// the empty log that replaces it.
    func removeForeign(_ plan: PlannedOpen) {
        if removals.topicID(in: plan.load.path)?.resembles(plan.topic.id) == true,
            !hasOtherCopy(plan)
        {
            return withheld.withhold(plan, because: .damagedTopicID)
        }
        let number = plan.load.name.topicPartition.partition
        if let partition = metadata.image.topics[plan.topic.id]?[number],
            partition.reliesOnPast(of: context.nodeID)
        {
            hasLostRecords = true
        }
        removals.removeUnserved(
            plan.load, in: plan.directory,
            "belongs to a deleted topic with the same name, or has records but no topic ID")
    }

    private func recordIfIntact(_ log: PartitionLog, _ plan: PlannedOpen) {
        let name = log.topicPartition
        guard plan.topic[name.partition]?.isReplicated == true else { return }
        // A follower's high watermark lags, but a clean shutdown records the exact log end.
        if log.logEndOffset < plan.load.recoveryPoint { hasLostRecords = true }
        guard log.setAside == nil,
            log.logEndOffset >= max(plan.load.highWatermark, plan.load.recoveryPoint),
            !replaced.contains(name)
        else { return }
        intact.insert(ReplicaKey(topicID: plan.topic.id, partition: name.partition))
    }

    /// Removes and returns the replicas of replicated partitions that were opened without a sign of
    /// a lost log end.
    func takeIntactReplicas() -> Set<ReplicaKey> {
        defer { intact = [] }
        return intact
    }

    /// Resumes the unfinished moves between log directories, once all logs are open.
    func resumeMoves() { moves.resumeMoves() }

    /// Returns the plan for opening a log. If its partition is not assigned to this node, deletes
    /// the log or sets it aside, and returns `nil`.
    private func planOrRemove(_ load: LogDirectoryPlan.Load, in directory: String) -> PlannedOpen? {
        let name = load.name.topicPartition
        guard let topic = metadata.image.topics[name.topic],
            let partition = topic[name.partition],
            partition.hasReplica(on: context.nodeID)
        else {
            removals.removeUnserved(load, in: directory, removals.explainUnassigned(load))
            return nil
        }
        return PlannedOpen(
            load: load, directory: directory, topic: topic, config: logs.config(of: topic.name))
    }

    /// Resolves partitions found in two directories: keeps the one that the image names, or else
    /// the first.
    private func setAsideDuplicates(_ opens: inout [PlannedOpen]) {
        var chosen: [TopicPartition: PlannedOpen] = [:]
        for open in opens {
            let name = open.load.name.topicPartition
            guard let other = chosen[name] else {
                chosen[name] = open
                continue
            }
            let named = open.topic[name.partition]?.directory(of: context.nodeID)
            let isNamed = context.directories.all.first { $0.path == open.directory }?.id == named
            chosen[name] = isNamed ? open : other
            let double = isNamed ? other : open
            removals.setAsideStray(
                double.load, in: double.directory,
                "also exists in another log directory, whose log may lack some of its records")
        }
        opens.removeAll { chosen[$0.load.name.topicPartition]?.directory != $0.directory }
    }

    /// Reports the assigned replicas that had committed records and are in no log directory.
    private func reportMissingReplicas() {
        let found = Set(plans.flatMap(\.current).map(\.name.topicPartition))
        for plan in plans {
            let missing = plan.highWatermarks.filter { $0.value > .zero && !found.contains($0.key) }
            for (name, highWatermark) in missing.sorted(by: { $0.key < $1.key }) {
                reportIncomplete(name, in: plan.directory, end: nil, highWatermark: highWatermark)
            }
        }
    }

    /// Reports a replica that has lost committed records. If another broker may have them, this one
    /// withdraws its claim of a clean shutdown, so that the other is elected (KIP-966).
    private func reportIncomplete(
        _ name: TopicPartition, in directory: String, end: Offset?, highWatermark: Offset
    ) {
        guard let partition = metadata.image.topics[name.topic]?[name.partition],
            partition.hasReplica(on: context.nodeID)
        else { return }
        context.report(
            .directory(
                .replicaIncomplete(
                    path: "\(directory)/\(name)", end: end?.rawValue,
                    highWatermark: highWatermark.rawValue)))
        if partition.replicas.count > 1 { hasLostRecords = true } else { logs.table.damage.lost() }
    }
}

extension KafkaUUID {
    /// Returns whether few bits differ. Two random IDs differ in 61 on average, and in at most 16
    /// with a probability below 1e-17.
    fileprivate func resembles(_ other: KafkaUUID) -> Bool {
        (high ^ other.high).nonzeroBitCount + (low ^ other.low).nonzeroBitCount <= 16
    }
}

extension NodeEvent {
    /// Creates the event that reports that log recovery truncated a log and moved the data after
    /// its new end to a separate directory.
    init(_ found: SetAside) {
        self = .recovery(
            .logEndSetAside(
                path: found.log, end: found.logEndOffset,
                files: found.files, bytes: found.bytes, kept: found.directory))
    }
}
