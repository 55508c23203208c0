import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import MetadataQuorum

/// Reports this broker's replicas of leaderless partitions to the active controller, which compares
/// them to elect a leader (ADR 57).
final class LogReporter {
    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let quorum: QuorumReplica
    private let table: PartitionTable
    private let startup: PartitionStartup
    private let channel: ControllerChannel
    /// The replicas that have not been in sync since the broker registered.
    private var restarted: [ReplicaKey: LogReport.Condition] = [:]
    /// The directories of the logs whose journal entries could not be replayed.
    private var unreplayed: Set<String> = []
    /// Whether no election may rely on a log that was found shortened.
    private var isIntact = true
    /// The broker epoch to which `restarted` refers; -1 until the logs are open.
    private var brokerEpoch: Int64 = -1
    /// The epoch of the controller that has, or is being sent, all reports except `unreported`.
    private var controllerEpoch: LeaderEpoch?
    private var unreported: [ReplicaKey] = []
    private var isInFlight = false
    /// When to retry after a failed request, in monotonic ms.
    private var nextAttempt = Int64.min
    /// The number of consecutive failed requests.
    private var failures = 0

    init(
        _ context: NodeContext, metadata: CommittedMetadata, quorum: QuorumReplica,
        table: PartitionTable, startup: PartitionStartup, channel: ControllerChannel
    ) {
        self.context = context
        self.metadata = metadata
        self.quorum = quorum
        self.table = table
        self.startup = startup
        self.channel = channel
    }

    /// When to retry a failed request, in monotonic ms; `.max` if no retry is pending.
    var nextAction: Int64 { failures > 0 && !isInFlight ? nextAttempt : .max }

    /// Records the findings from replaying a journal.
    func journalReplayed(_ replay: JournalReplay.Result) {
        unreplayed.formUnion(replay.setAside.map(\.log))
    }

    /// Applies the changes of the partitions that have or had a replica on this node.
    func apply(_ local: [(topic: TopicImage, partitions: [Int32])]) {
        guard brokerEpoch >= 0, !restarted.isEmpty || metadata.image.topics.leaders.leaderless > 0
        else { return }
        for (topic, numbers) in local {
            for partition in numbers.lazy.compactMap({ topic[$0] }) {
                let key = ReplicaKey(topicID: topic.id, partition: partition.id)
                if partition.awaitsComparison {
                    if controllerEpoch != nil { unreported.append(key) }
                } else if partition.leader >= 0, partition.isr.contains(context.nodeID) {
                    restarted[key] = nil
                }
            }
        }
        // An empty dictionary keeps its storage.
        if restarted.isEmpty { restarted = [:] }
    }

    /// Sends the next reports. Returns `false` if none is due. The broker must be serving.
    ///
    /// - Parameter hasAllLogs: whether no log is waiting to be created.
    func step(brokerEpoch: Int64, hasAllLogs: Bool, now: Int64) -> Bool {
        if brokerEpoch != self.brokerEpoch { registered(at: brokerEpoch) }
        let (leader, epoch) = quorum.leaderAndEpoch
        guard metadata.image.topics.leaders.leaderless > 0, let leader, channel.knowsController,
            metadata.image.controllers[leader.rawValue]?.features[SupportedFeatures.logReports]
                != nil
        else {
            if controllerEpoch != nil {
                controllerEpoch = nil
                unreported = []
            }
            return false
        }
        guard !isInFlight, now >= nextAttempt, hasAllLogs else { return false }
        if controllerEpoch != epoch {
            controllerEpoch = epoch
            unreported = metadata.image.topics.awaitingComparison
                .filter { $0.partition.hasReplica(on: context.nodeID) }
                .map { ReplicaKey(topicID: $0.topic.id, partition: $0.partition.id) }
        }
        guard !unreported.isEmpty else { return false }
        let batch = Array(unreported.suffix(ControllerUpdates.maxPartitionsPerRequest))
        unreported.removeLast(batch.count)
        send(batch)
        return true
    }

    /// Records the condition of each replica at the start of a broker epoch.
    private func registered(at epoch: Int64) {
        let intact = brokerEpoch < 0 ? startup.takeIntactReplicas() : nil
        brokerEpoch = epoch
        controllerEpoch = nil
        let hasCrashed = metadata.ownRegistration?.restart.contains(.crashed) == true
        let damaged = hasCrashed ? context.directories.online.map(\.path).filter(lostJournal) : []
        for topic in metadata.image.topics.sorted {
            for partition in topic.partitions
            where partition.isReplicated && partition.hasReplica(on: context.nodeID) {
                let key = ReplicaKey(topicID: topic.id, partition: partition.id)
                restarted[key, default: []].insert(.restarted)
                guard let intact else { continue }
                if intact.contains(key), let cell = table.topics[topic.id]?[partition.id],
                    !damaged.contains(cell.logDirectory),
                    unreplayed.isEmpty || !unreplayed.contains(cell.locked { $0.log.directory })
                {
                    continue
                }
                restarted[key]?.insert(.shortened)
                if partition.reliesOnPast(of: context.nodeID) { isIntact = false }
            }
        }
    }

    /// Returns whether a directory has a damaged journal. An earlier process may have found it
    /// and stopped before it registered, so the evidence is the file that replay keeps.
    private func lostJournal(in directory: String) -> Bool {
        do throws(FileError) {
            let prefix = JournalSite.damagedPrefix
            return try context.fileSystem.list(directory).contains { $0.hasPrefix(prefix) }
        } catch {
            context.report(.directory(.fileDamaged(error.description)))
            return true
        }
    }

    private func send(_ batch: [ReplicaKey]) {
        var request = AlterPartitionRequest(brokerID: context.nodeID, brokerEpoch: brokerEpoch)
        for key in batch {
            guard let data = report(of: key)?.encoded(partition: key.partition) else { continue }
            request.topics.append(.init(topicID: key.topicID, partitions: [data]))
        }
        guard !request.topics.isEmpty else { return }
        isInFlight = true
        channel.send(request, checking: \.errorCode) { [unowned self] response in
            isInFlight = false
            guard response == nil else {
                failures = 0
                return
            }
            failures += 1
            nextAttempt = context.nextUpdateAttempt(after: failures)
            controllerEpoch = nil
        }
    }

    /// Returns the report of a replica, or `nil` if it is offline or has a leader.
    private func report(of key: ReplicaKey) -> LogReport? {
        guard let cell = table.topics[key.topicID]?[key.partition] else { return nil }
        let replica = cell.enter()
        defer { cell.leave() }
        guard let epoch = replica.currentEpoch, replica.follows(.none, in: epoch) else {
            return nil
        }
        let log = replica.log
        var condition = restarted[key] ?? []
        if isIntact { condition.insert(.brokerIntact) }
        if !log.knownDamage.isEmpty { condition.insert(.damaged) }
        let end = context.options.durability == .flushed ? log.durableOffset : log.logEndOffset
        return LogReport(
            leaderEpoch: epoch.rawValue, end: end.rawValue,
            highWatermark: replica.highWatermark.rawValue,
            epochs: log.epochHistory.map {
                .init($0.epoch.rawValue, start: $0.startOffset.rawValue)
            },
            condition: condition)
    }
}
