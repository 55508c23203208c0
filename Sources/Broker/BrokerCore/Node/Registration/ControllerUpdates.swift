import ClusterController
import KafkaConnection
import KafkaProtocol
import KafkaWire
import LogStorage

/// The directory assignments and leader recoveries that this broker must report to the controller.
/// They are collected while metadata changes are applied and sent afterwards.
final class ControllerUpdates {
    /// The maximum number of partitions per request, which keeps the batch of records small.
    static let maxPartitionsPerRequest = 2000

    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let table: PartitionTable
    private let channel: ControllerChannel
    private let withdrawn: WithdrawnReplicas
    /// The replicas to report in AssignReplicasToDirs, because their log directory differs from the
    /// metadata, each with its actual directory id.
    private var assignments: [(topicID: KafkaUUID, partition: Int32, directory: KafkaUUID)] = []
    /// The partitions that this node leads after an unclean election and whose logs are recovered.
    private var recoveries: [(topicID: KafkaUUID, partition: Int32)] = []
    /// Whether an AssignReplicasToDirs request, or an AlterPartition request that reports leader
    /// recovery, is in flight.
    private var isAssigningDirectories = false
    private var isRecovering = false
    /// When to retry after a failed request, in monotonic ms.
    private var nextAttempt = Int64.min
    /// The number of consecutive failed requests.
    private var failures = 0

    init(
        _ context: NodeContext, metadata: CommittedMetadata, table: PartitionTable,
        channel: ControllerChannel
    ) {
        self.context = context
        self.metadata = metadata
        self.table = table
        self.channel = channel
        withdrawn = WithdrawnReplicas(context, metadata: metadata, table: table)
    }

    /// When to retry a failed request or to check the withdrawn replicas, in monotonic ms; `.max`
    /// if neither is pending.
    var nextAction: Int64 {
        let isWaiting =
            (!assignments.isEmpty && !isAssigningDirectories)
            || (!recoveries.isEmpty && !isRecovering)
        return isWaiting && nextAttempt > .min ? nextAttempt : withdrawn.nextCheck
    }

    /// Ends the backoff, so that a new controller is contacted immediately.
    func controllerChanged(now: Int64) { nextAttempt = min(nextAttempt, now) }

    /// Queues the updates that the controller needs for a partition that was just reconciled with
    /// the image.
    func collect(_ partition: Int32, of topic: TopicImage, _ image: PartitionImage) {
        guard let cell = table.topics[topic.id]?[partition],
            let directory = context.directories.online.first(where: { $0.path == cell.logDirectory }
            )
        else { return }
        if let id = directory.id, metadata.image.metadataVersion.supportsDirectories,
            image.directory(of: context.nodeID) != id,
            !(image.isWithdrawn(context.nodeID) && withdrawn.holds(cell))
        {
            assignments.append((topic.id, partition, id))
        }
        if image.isRecovering, image.leader == context.nodeID {
            recoveries.append((topic.id, partition))
        }
    }

    /// Queues the report that this node cannot serve a replica.
    func reportLost(_ partition: Int32, of topic: TopicImage) {
        assignments.append((topic.id, partition, DirectoryID.lost))
    }

    /// Passes an event loop's withdrawals to the active controller, if that supports them. The
    /// connection of the heartbeats is the only one that is certain to be open.
    func withdraw(
        _ request: AssignReplicasToDirsRequest,
        then: @escaping (AssignReplicasToDirsResponse) -> Void
    ) {
        if case .at(let id, _) = channel.location,
            !metadata.image.supportsWithdrawals(controller: id.rawValue)
        {
            return then(request.errorResponse(.notController))
        }
        channel.send(request, lane: .heartbeat) {
            switch $0 {
            case .success(let response): then(response)
            case .failure(let error): then(request.errorResponse(error))
            }
        }
    }

    /// Starts the next request. Returns `false` if none is due.
    func step(brokerEpoch: Int64, now: Int64) -> Bool {
        for cell in withdrawn.takeReturning(now: now) {
            let directory = context.directories.online.first { $0.path == cell.logDirectory }
            guard let id = directory?.id else { continue }
            assignments.append((cell.topicID, cell.topicPartition.partition, id))
        }
        guard channel.knowsController, now >= nextAttempt else { return false }
        return sendDirectoryAssignments(brokerEpoch) || sendLeaderRecoveries(brokerEpoch)
    }

    /// Removes and returns the items for one request.
    private static func removeBatch<Item>(from items: inout [Item]) -> [Item] {
        let batch = Array(items.prefix(maxPartitionsPerRequest))
        items.removeFirst(batch.count)
        return batch
    }

    /// Schedules the retry of a failed request.
    private func backOff() {
        failures += 1
        nextAttempt = context.nextUpdateAttempt(after: failures)
    }

    private func sendDirectoryAssignments(_ brokerEpoch: Int64) -> Bool {
        guard !assignments.isEmpty, !isAssigningDirectories else { return false }
        isAssigningDirectories = true
        let batch = Self.removeBatch(from: &assignments)
        var request = AssignReplicasToDirsRequest(
            brokerID: context.nodeID, brokerEpoch: brokerEpoch)
        request.directories = batch.map {
            .init(
                id: $0.directory,
                topics: [
                    .init(topicID: $0.topicID, partitions: [.init(partitionIndex: $0.partition)])
                ])
        }
        channel.send(request, checking: \.errorCode) { [unowned self] response in
            isAssigningDirectories = false
            guard response == nil else {
                failures = 0
                return
            }
            backOff()
            // Retry only the assignments that still differ from the image.
            assignments += batch.filter { item in
                metadata.image.topics[item.topicID]?[item.partition]?
                    .directory(of: context.nodeID).map { $0 != item.directory } ?? false
            }
        }
        return true
    }

    private func sendLeaderRecoveries(_ brokerEpoch: Int64) -> Bool {
        // Report leader recovery only while this broker is unfenced and not shutting down;
        // otherwise the controller rejects an ISR that contains it.
        guard !recoveries.isEmpty, !isRecovering,
            metadata.ownRegistration?.isActive == true
        else { return false }
        let batch = Self.removeBatch(from: &recoveries)
        var request = AlterPartitionRequest(
            brokerID: context.nodeID, brokerEpoch: brokerEpoch)
        for (topicID, index) in batch {
            guard let partition = metadata.image.topics[topicID]?[index],
                partition.isRecovering, partition.leader == context.nodeID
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
        isRecovering = true
        channel.send(request, checking: \.errorCode) { [unowned self] response in
            isRecovering = false
            guard response == nil else {
                failures = 0
                return
            }
            backOff()
            recoveries += batch
        }
        return true
    }
}

extension NodeContext {
    /// Returns when to resend an update after `failures` consecutive failures, in monotonic ms.
    func nextUpdateAttempt(after failures: Int) -> Int64 {
        let backoff = Backoff(first: 100, longest: 1000)
        return clock().monotonicMs + backoff.pause(after: failures, using: &random)
    }
}
