import ClusterController
import KafkaConnection
import KafkaProtocol
import KafkaWire
import LogStorage

/// The updates that this broker must send to the controller. They are collected while metadata
/// changes are applied and sent afterwards.
struct ControllerUpdates {
    typealias DirectoryAssignment = (topicID: KafkaUUID, partition: Int32, directory: KafkaUUID)
    typealias Recovered = (topicID: KafkaUUID, partition: Int32)

    /// The ids of failed directories. Every heartbeat lists all of them.
    private(set) var lostDirectories: [KafkaUUID] = []
    /// Whether `cordoned.log.dirs` was set, in which case heartbeats list those directories.
    private(set) var cordons = false
    /// The number of directory losses and cordon changes, and how many of them the controller has
    /// received.
    private(set) var directoryChanges = 0
    var reportedDirectoryChanges = 0
    /// The replicas to report in AssignReplicasToDirs, because their log directory differs from the
    /// metadata, each with its actual directory id.
    var placed: [DirectoryAssignment] = []
    /// The partitions that this node leads after an unclean election and whose logs are recovered.
    var recovered: [Recovered] = []
    /// Whether an AssignReplicasToDirs request, or an AlterPartition request that reports leader
    /// recovery, is in flight.
    var isAssigningDirectories = false
    var isRecovering = false
    /// When to retry after a failed request, in monotonic ms.
    var nextAttempt = Int64.min
    /// The number of consecutive failed requests.
    var failures = 0

    /// The maximum number of partitions per request, which keeps the batch of records small.
    static let maxPartitionsPerRequest = 2000

    /// Whether a log directory has failed or the cordoned directories have changed since the
    /// controller last acknowledged a heartbeat.
    var reportsDirectories: Bool { directoryChanges != reportedDirectoryChanges }

    mutating func recordDirectoryLoss(of directory: KafkaUUID) {
        lostDirectories.append(directory)
        directoryChanges += 1
    }
    mutating func recordCordons() {
        cordons = true
        directoryChanges += 1
    }

    /// When to retry a failed directory assignment or leader recovery request, in monotonic ms;
    /// `.max` if no retry is pending.
    var nextAction: Int64 {
        let isWaiting =
            (!placed.isEmpty && !isAssigningDirectories) || (!recovered.isEmpty && !isRecovering)
        return isWaiting && nextAttempt > .min ? nextAttempt : .max
    }

    mutating func take<Item>(_ list: WritableKeyPath<ControllerUpdates, [Item]>) -> [Item] {
        let taken = Array(self[keyPath: list].prefix(Self.maxPartitionsPerRequest))
        self[keyPath: list].removeFirst(taken.count)
        return taken
    }
}

extension NodeController {
    /// Starts the next pending request to the controller. Returns `false` if nothing is pending or
    /// due yet.
    func sendControllerUpdates() -> Bool {
        let now = clock().monotonicMs
        settledAt = now
        if stepControllerRegistration(now: now) { return true }
        if controllerUpdates.reportsDirectories, lifecycle.stage == .serving {
            lifecycle.nextAttempt = .min
        }
        if stepLifecycle(now: now) || probeSuspects(now: now) { return true }
        if handOutProducerIDs() || sendIsrProposals(now: now) { return true }
        guard lifecycle.stage == .serving, knowsController, now >= controllerUpdates.nextAttempt
        else {
            return false
        }
        return sendDirectoryAssignments() || sendLeaderRecoveries()
    }

    /// Queues the updates that the controller needs for a partition that was just reconciled with
    /// the image.
    func collectControllerUpdates(_ partition: Int32, of topic: TopicImage, _ image: PartitionImage)
    {
        guard let cell = table.topics[topic.id]?[partition],
            let directory = directories.online.first(where: { $0.path == cell.logDirectory })
        else { return }
        if let id = directory.id, controller.image.metadataVersion.supportsDirectories,
            image.directory(of: options.nodeID.rawValue) != id
        {
            controllerUpdates.placed.append((topic.id, partition, id))
        }
        if image.isRecovering, image.leader == options.nodeID.rawValue {
            controllerUpdates.recovered.append((topic.id, partition))
        }
    }

    /// Returns when to resend an update after `failures` consecutive failures, in monotonic ms.
    func nextUpdateAttempt(after failures: Int) -> Int64 {
        let backoff = Backoff(first: 100, longest: 1000)
        return clock().monotonicMs + backoff.pause(after: failures, using: &random)
    }

    /// Records the result of a request. Returns whether it succeeded.
    private func controllerUpdateCompleted(errorCode: Int16?) -> Bool {
        guard errorCode != KafkaError.none.rawValue else {
            controllerUpdates.failures = 0
            return true
        }
        controllerUpdates.failures += 1
        controllerUpdates.nextAttempt = nextUpdateAttempt(after: controllerUpdates.failures)
        return false
    }

    private func sendDirectoryAssignments() -> Bool {
        guard !controllerUpdates.placed.isEmpty, !controllerUpdates.isAssigningDirectories else {
            return false
        }
        controllerUpdates.isAssigningDirectories = true
        let placed = controllerUpdates.take(\.placed)
        var request = AssignReplicasToDirsRequest(
            brokerID: options.nodeID.rawValue, brokerEpoch: brokerEpoch)
        request.directories = placed.map {
            .init(
                id: $0.directory,
                topics: [
                    .init(topicID: $0.topicID, partitions: [.init(partitionIndex: $0.partition)])
                ])
        }
        sendRequest(request) { [unowned self] result in
            controllerUpdates.isAssigningDirectories = false
            if controllerUpdateCompleted(errorCode: (try? result.get())?.errorCode) { return }
            // Retry only the assignments that still differ from the image.
            controllerUpdates.placed += placed.filter { item in
                controller.image.topics[item.topicID]?[item.partition]?
                    .directory(of: options.nodeID.rawValue).map { $0 != item.directory } ?? false
            }
        }
        return true
    }

    private func sendLeaderRecoveries() -> Bool {
        // Report leader recovery only while this broker is unfenced and not shutting down;
        // otherwise the controller rejects an ISR that contains it.
        guard !controllerUpdates.recovered.isEmpty, !controllerUpdates.isRecovering,
            ownRegistration?.isActive == true
        else { return false }
        let recovered = controllerUpdates.take(\.recovered)
        var request = AlterPartitionRequest(
            brokerID: options.nodeID.rawValue, brokerEpoch: brokerEpoch)
        for (topicID, index) in recovered {
            guard let partition = controller.image.topics[topicID]?[index],
                partition.isRecovering, partition.leader == options.nodeID.rawValue
            else { continue }
            request.topics.append(
                .init(
                    topicID: topicID,
                    partitions: [
                        .init(
                            partitionIndex: index, leaderEpoch: partition.leaderEpoch,
                            newIsrWithEpochs: partition.isr.map { .init(brokerID: $0) },
                            leaderRecoveryState: 0, partitionEpoch: partition.partitionEpoch)
                    ]))
        }
        guard !request.topics.isEmpty else { return true }
        controllerUpdates.isRecovering = true
        sendRequest(request) { [unowned self] result in
            controllerUpdates.isRecovering = false
            if controllerUpdateCompleted(errorCode: (try? result.get())?.errorCode) { return }
            controllerUpdates.recovered += recovered
        }
        return true
    }
}
