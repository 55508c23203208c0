import ClusterController
import KafkaProtocol
import KafkaWire
import LogStorage

/// The updates that this broker must send to the controller. They are collected while metadata
/// changes are applied and sent afterwards.
struct BrokerDuties {
    typealias Placed = (topicID: KafkaUUID, partition: Int32, directory: KafkaUUID)
    typealias Recovered = (topicID: KafkaUUID, partition: Int32)

    /// The ids of failed directories. Every heartbeat lists all of them.
    private(set) var lostDirectories: [KafkaUUID] = []
    /// Whether `cordoned.log.dirs` was set, in which case heartbeats list those directories.
    private(set) var cordons = false
    /// The number of directory losses and cordon changes, and how many of them the controller has
    /// received.
    private(set) var directoryChanges = 0
    var toldDirectoryChanges = 0
    /// The replicas whose actual directory differs from the image, with that directory.
    var placed: [Placed] = []
    /// The partitions that this node leads after an unclean election and whose logs are recovered.
    var recovered: [Recovered] = []
    /// Whether the corresponding requests are in flight.
    var isPlacing = false
    var isRecovering = false
    /// When to retry after a failed request, in monotonic ms.
    var nextAttempt = Int64.min

    /// The maximum number of partitions per request, which keeps the batch of records small.
    static let partitionsAtOnce = 2000

    /// Whether there are directory changes that the controller has not received.
    var tellsDirectories: Bool { directoryChanges != toldDirectoryChanges }

    mutating func noteLoss(of directory: KafkaUUID) {
        lostDirectories.append(directory)
        directoryChanges += 1
    }
    mutating func noteCordons() {
        cordons = true
        directoryChanges += 1
    }

    /// When to retry failed updates.
    var nextAction: Int64 {
        let isWaiting = (!placed.isEmpty && !isPlacing) || (!recovered.isEmpty && !isRecovering)
        return isWaiting && nextAttempt > .min ? nextAttempt : .max
    }

    mutating func take<Item>(_ list: WritableKeyPath<BrokerDuties, [Item]>) -> [Item] {
        let taken = Array(self[keyPath: list].prefix(Self.partitionsAtOnce))
        self[keyPath: list].removeFirst(taken.count)
        return taken
    }
}

extension NodeController {
    /// Starts the next pending request to the controller. Returns `false` if nothing is pending or
    /// due yet.
    func meetDuties() -> Bool {
        let now = clock().monotonicMs
        settledAt = now
        if stepControllerRegistration(now: now) { return true }
        if duties.tellsDirectories, lifecycle.stage == .serving { lifecycle.nextAttempt = .min }
        if stepLifecycle(now: now) || probeSuspects(now: now) { return true }
        if handOutProducerIDs() || askForIsr(now: now) { return true }
        guard lifecycle.stage == .serving, knowsController, now >= duties.nextAttempt else {
            return false
        }
        return tellPlacements() || tellRecoveries()
    }

    /// Queues the updates that the controller needs for a partition that was just reconciled with
    /// the image.
    func noteDuties(_ partition: Int32, of topic: TopicImage, _ image: PartitionImage) {
        guard let cell = table.topics[topic.id]?[partition],
            let directory = directories.online.first(where: { $0.path == cell.logDirectory })
        else { return }
        if let id = directory.id, controller.image.metadataVersion.supportsDirectories,
            image.directory(of: options.nodeID.rawValue) != id
        {
            duties.placed.append((topic.id, partition, id))
        }
        if image.isRecovering, image.leader == options.nodeID.rawValue {
            duties.recovered.append((topic.id, partition))
        }
    }

    private func dutyFailed() {
        duties.nextAttempt = clock().monotonicMs + BrokerLifecycle.retryMs
    }

    private func tellPlacements() -> Bool {
        guard !duties.placed.isEmpty, !duties.isPlacing else { return false }
        duties.isPlacing = true
        let placed = duties.take(\.placed)
        var request = AssignReplicasToDirsRequest(
            brokerID: options.nodeID.rawValue, brokerEpoch: brokerEpoch)
        request.directories = placed.map {
            .init(
                id: $0.directory,
                topics: [
                    .init(topicID: $0.topicID, partitions: [.init(partitionIndex: $0.partition)])
                ])
        }
        ask(request) { [unowned self] result in
            duties.isPlacing = false
            if (try? result.get())?.errorCode == KafkaError.none.rawValue { return }
            // Retry only the assignments that still differ from the image.
            duties.placed += placed.filter { item in
                controller.image.topics[item.topicID]?[item.partition]?
                    .directory(of: options.nodeID.rawValue).map { $0 != item.directory } ?? false
            }
            dutyFailed()
        }
        return true
    }

    private func tellRecoveries() -> Bool {
        // Only an active broker may be in an ISR.
        guard !duties.recovered.isEmpty, !duties.isRecovering, ownRegistration?.isActive == true
        else { return false }
        let recovered = duties.take(\.recovered)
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
        duties.isRecovering = true
        ask(request) { [unowned self] result in
            duties.isRecovering = false
            if (try? result.get())?.errorCode == KafkaError.none.rawValue { return }
            duties.recovered += recovered
            dutyFailed()
        }
        return true
    }
}
