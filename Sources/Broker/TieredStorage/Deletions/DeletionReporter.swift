import BrokerMetrics
import ClusterController
import KafkaCoordinators
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// Uploads this broker's partitions of a topic that is being deleted, and keeps its
/// `DeletionReport` in the store up to date (ADR 84).
final class DeletionReporter {
    /// How long the open transactions may take to end before the deletion proceeds, in ms.
    static let transactionWaitMs: Int64 = 5000

    private let topicID: KafkaUUID
    private let context: TieringContext
    private let uploads: NodeUploads
    private let startMs: Int64
    /// All parts that this broker has led since the mark.
    private var report = DeletionReport()
    /// The last report that the store is known to have.
    private var stored: (report: DeletionReport, generation: Int32)?
    /// The keys of that report's parts, which the next one replaces.
    private var keys: [String] = []
    private var sequence: Int64 = 0
    private var isBusy = false
    private var failures = 0

    init(_ topicID: KafkaUUID, _ context: TieringContext, _ uploads: NodeUploads) {
        self.topicID = topicID
        self.context = context
        self.uploads = uploads
        startMs = context.scheduler.monotonicMs
        report.deletedMs = context.scheduler.wallMs
    }

    /// Requests the uploads, and writes the report if it has changed.
    func advance(_ topic: TopicImage) {
        let host = context.host
        guard !isBusy, host.brokerEpoch >= 0 else { return }
        isBusy = true
        context.scheduler.inBackground {
            Self.positions(in: topic, on: host)
        } then: { [self] positions in
            report.merge(positions)
            for case let cell? in context.host.topic(named: topic.name)?.partitions ?? []
            where cell.topicID == topicID {
                survey(cell)
            }
            write { [self] in finish($0, topic: topic.name) }
        }
    }

    private static func positions(in topic: TopicImage, on host: any TierHost) -> DeletionReport {
        var report = DeletionReport()
        let coordinators = host.image.positionCoordinators
        report.coordinatorCount = coordinators.count
        for (name, partition) in coordinators where partition.leader == host.nodeID.rawValue {
            report.coordinators[name] = host.positions(in: topic, ofCoordinator: name).map { all in
                .init(
                    leaderEpoch: partition.leaderEpoch,
                    positions: all.filter { !$0.isPending }.map(reported),
                    pending: all.filter { $0.isPending }.map(reported))
            }
        }
        return report
    }

    private static func reported(_ position: TopicPosition) -> DeletionReport.Position {
        .init(
            group: position.group, partition: position.partition, offset: Offset(position.offset),
            metadata: position.metadata)
    }

    private func survey(_ cell: PartitionCell) {
        let (epoch, access, start, logEnd, stableEnd) = cell.locked {
            (
                $0.leaderEpoch, $0.log.config.access, $0.log.logStartOffset, $0.log.logEndOffset,
                $0.visibleEnd(readCommitted: true)
            )
        }
        guard let epoch, access != .writable else { return }
        let index = cell.topicPartition.partition
        var end = logEnd
        // A link continues to copy, and its source has the later records.
        if access.isCopy, let known = report.logs[index], known.leaderEpoch == epoch.rawValue {
            end = max(start, min(end, known.offsets.upperBound))
        }
        let replica = uploads.partition(of: cell)
        let isUploaded =
            start >= end || replica.confirmedCatalog(in: epoch)?.endOffset ?? .zero >= end
        if !isUploaded { replica.uploadBeforeDeletion(through: end) }
        let waitedMs = context.scheduler.monotonicMs - startMs
        let isSettled = stableEnd >= end || waitedMs >= Self.transactionWaitMs
        report.logs[index] = .init(
            leaderEpoch: epoch.rawValue, offsets: start..<end, isFinal: isUploaded && isSettled)
    }

    /// Each version has its own key, because a write that timed out may still take effect.
    private func write(then: @escaping StoreClient.Then<Void>) {
        let current = report
        guard let generation = uploads.services.ownership.generation,
            context.host.image.topics[topicID] != nil,
            !current.logs.isEmpty || !current.coordinators.isEmpty,
            stored?.report != current || stored?.generation != generation
        else { return then(.success(())) }
        // The offset is not part of `report`, so that its progress causes no further writes.
        var stamped = current
        stamped.metadataOffset = context.host.imageOffset
        var written: [String] = []
        inParallel(stamped.parts(), limit: 1) { [self] part, done in
            sequence += 1
            let key = DeletionReport.key(
                of: topicID, generation: generation, brokerEpoch: context.host.brokerEpoch,
                sequence: sequence)
            written.append(key)
            put(part, as: key, then: done)
        } then: { [self] result in
            result.continuing(then) {
                stored = (current, generation)
                context.scheduler.client().deleteIfAny(exchange(&keys, with: written), then: then)
            }
        }
    }

    private func put(_ part: DeletionReport, as key: String, then: @escaping StoreClient.Then<Void>)
    {
        let encode: @Sendable () -> Result<[UInt8], StoreError> = {
            Result { () throws(StoreError) in try part.encoded() }
        }
        context.scheduler.inBackground(encode) { [self] result in
            result.continuing(then) { bytes in
                context.scheduler.client().put(key, [.bytes(bytes)], then: then)
            }
        }
    }

    private func finish(_ result: Result<Void, StoreError>, topic: String) {
        isBusy = false
        guard case .failure(let error) = result else {
            failures = 0
            return
        }
        failures += 1
        guard failures.nonzeroBitCount == 1 else { return }
        let reason = "the report for the deletion of topic \(topic) is not stored: \(error)"
        context.host.report(.storeOwner(.backupFailed(reason: reason)))
    }
}

extension MetadataImage {
    /// The partitions whose coordinators have the positions of groups.
    var positionCoordinators: [(name: TopicPartition, image: PartitionImage)] {
        [TopicName.consumerOffsets, TopicName.shareGroupState].compactMap { topics[$0] }
            .flatMap { topic in
                topic.partitions.map { (TopicPartition(topic: topic.name, partition: $0.id), $0) }
            }
    }
}
