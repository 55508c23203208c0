import ClusterController
import KafkaCoordinators
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// Performs the steps of a recovery point on one broker, for one round at a time (ADR 61).
final class PointParticipant {
    /// The time without a step after which a round is abandoned, in ms.
    static let leaseMs: Int64 = 30_000

    private let context: TieringContext
    private let uploads: NodeUploads
    private var current: (round: Int64, capture: PointCapture)?
    private var lease: StoreScheduler.Ticket?

    init(_ context: TieringContext, uploads: NodeUploads) {
        self.context = context
        self.uploads = uploads
    }

    /// Performs a step. After a failure, the round cannot continue.
    func perform(_ step: PointStep, then: @escaping StoreClient.Then<PointProgress>) {
        var progress = PointProgress()
        do throws(StoreError) {
            let capture = try capture(for: step)
            if let lease { context.scheduler.cancel(lease) }
            lease = context.scheduler.after(ms: Self.leaseMs) { [self] in end() }
            switch step.kind {
            case .prepare, .prepareAll, .verify, .hasten: break
            case .hold: return capture.holdCommits { then($0.map { PointProgress() }) }
            case .capture: capture.noteEnds(inStage: step.argument)
            case .release: try capture.releaseCommits()
            case .upload: progress = try capture.upload()
            case .end: end()
            }
        } catch {
            return then(.failure(error))
        }
        then(.success(progress))
    }

    private func capture(for step: PointStep) throws(StoreError) -> PointCapture {
        if step.kind == .prepare || step.kind == .prepareAll {
            guard context.host.pointCoordinator == step.coordinator else { throw .otherMetadata }
            end()
            current = (step.round, try PointCapture(step, context, uploads))
        }
        guard let current, current.round == step.round else {
            throw StoreError(.unavailable, "it has restarted or abandoned this attempt")
        }
        return current.capture
    }

    private func end() {
        if let lease { context.scheduler.cancel(lease) }
        current?.capture.end()
        current = nil
        lease = nil
    }
}

/// One broker's partitions in one round.
private final class PointCapture {
    /// A partition that this broker led at the start of the round.
    private struct Leader {
        let cell: PartitionCell
        let epoch: LeaderEpoch

        func check() throws(StoreError) {
            guard cell.locked({ $0.leaderEpoch }) != epoch else { return }
            throw .changingLeader(cell.topicPartition)
        }
    }

    /// A partition that is not yet stored through its end.
    private struct Pending {
        let leader: Leader
        let topic: PointScope.Topic
        let replica: TieredReplica
        /// The log start offset before any position was captured.
        let start: Offset
        var end: (offset: Offset, epoch: LeaderEpoch)?
        /// The log end offset in the topic's last stage.
        var uploadEnd = Offset.zero
    }

    /// The longest delay of a commit, in ms. Consistency does not depend on it.
    private static let maxHoldMs: Int64 = 2000
    private static let markerPollMs: Int64 = 2
    /// The time after which a partition that cannot be uploaded fails the round, in ms.
    private static let stallMs: Int64 = 30_000

    private let context: TieringContext
    private let services: UploadServices
    private let first: PointStep
    private let imageOffset: Offset
    private let startMs: Int64
    private var coordinators: [Leader] = []
    /// The number of commits that each coordinator had decided when none was incomplete.
    private var commitCounts: [Int]?
    private var pending: [Pending] = []

    init(_ first: PointStep, _ context: TieringContext, _ uploads: NodeUploads) throws(StoreError) {
        self.first = first
        self.context = context
        services = uploads.services
        imageOffset = context.host.imageOffset
        startMs = context.scheduler.monotonicMs
        try services.ownership.requireToken()
        coordinators = try leaders(of: context.host.image.topics[TopicName.transactionState])
        var led: [(Leader, PointScope.Topic)] = []
        for topic in try scope().topics { led += try leaders(of: topic.image).map { ($0, topic) } }
        pending = led.map { leader, topic in
            let cell = leader.cell
            let start = cell.locked { replica in
                cell.holds.keepsStart = topic.isPurged
                return replica.log.logStartOffset
            }
            return Pending(
                leader: leader, topic: topic, replica: uploads.partition(of: cell), start: start)
        }
    }

    /// Returns the current scope, which must equal the coordinator's.
    private func scope() throws(StoreError) -> PointScope {
        let scope = PointScope(context.host, includesDelayed: first.kind == .prepareAll)
        guard scope.digest == first.argument else { throw .otherMetadata }
        return scope
    }

    private func leaders(of topic: TopicImage?) throws(StoreError) -> [Leader] {
        guard let topic else { return [] }
        let cells = context.host.topic(named: topic.name)
        var found: [Leader] = []
        for (index, partition) in topic.partitions.enumerated()
        where partition.leader == context.host.nodeID.rawValue {
            guard let cell = cells?[Int32(index)] else {
                throw .changingLeader(TopicPartition(topic: topic.name, partition: Int32(index)))
            }
            let leader = Leader(cell: cell, epoch: LeaderEpoch(partition.leaderEpoch))
            try leader.check()
            found.append(leader)
        }
        return found
    }

    // MARK: Capturing

    func holdCommits(then: @escaping StoreClient.Then<Void>) {
        let deadline = services.nowMs + Self.maxHoldMs
        delayCommits(until: deadline)
        awaitMarkers(until: deadline, then: then)
    }

    private func delayCommits(until ms: Int64) {
        for cell in coordinators.map(\.cell) { cell.locked { _ in cell.holds.commitsUntilMs = ms } }
    }

    private func awaitMarkers(until deadline: Int64, then: @escaping StoreClient.Then<Void>) {
        commitCounts = completeCommitCounts()
        guard commitCounts == nil else { return then(.success(())) }
        guard services.nowMs < deadline else {
            let reason =
                "a transaction coordinator is loading, or cannot write the markers of a commit; "
                + "martlet transactions list shows it as PrepareCommit"
            return then(.failure(StoreError(.unavailable, reason)))
        }
        context.scheduler.after(ms: Self.markerPollMs) { [self] in
            awaitMarkers(until: deadline, then: then)
        }
    }

    private func completeCommitCounts() -> [Int]? {
        let counts = coordinators.compactMap { leader in
            context.host.completeCommitCount(ofCoordinator: leader.cell.topicPartition.partition)
        }
        return counts.count == coordinators.count ? counts : nil
    }

    /// The log end, unlike the high watermark, includes the output acknowledged with `acks=1`.
    func noteEnds(inStage stage: Int64) {
        for index in pending.indices {
            let cell = pending[index].leader.cell
            let topic = pending[index].topic
            guard topic.stages.contains(where: { $0.rawValue == stage }) else { continue }
            guard topic.stage.rawValue == stage else {
                pending[index].uploadEnd = cell.locked { $0.log.logEndOffset }
                continue
            }
            pending[index].end = cell.locked { replica in
                let end = replica.log.logEndOffset
                // A restore aborts the open transactions, so their records must not replace others.
                cell.holds.cleanableEnd = replica.visibleEnd(readCommitted: true)
                let last = replica.log.epochHistory.last { $0.startOffset < end }
                return (end, last?.epoch ?? LeaderEpoch.none)
            }
            pending[index].uploadEnd = pending[index].end?.offset ?? .zero
        }
    }

    func releaseCommits() throws(StoreError) {
        let counts = completeCommitCounts()
        delayCommits(until: .min)
        guard counts != nil, counts == commitCounts else {
            throw StoreError(.unavailable, "a transaction was committed during the capture")
        }
        for leader in coordinators + pending.map(\.leader) { try leader.check() }
        if context.host.imageOffset != imageOffset { _ = try scope() }
    }

    // MARK: Uploading

    func upload() throws(StoreError) -> PointProgress {
        try services.ownership.requireToken()
        var progress = PointProgress()
        var remaining: [Pending] = []
        for part in pending {
            try part.leader.check()
            guard let (end, epoch) = part.end else {
                throw StoreError(.rejected, "the ends of its partitions were not captured")
            }
            if let entry = try entry(of: part, end, epoch) {
                finish(part, entry, &progress)
                continue
            }
            let delayMs = Int64(remaining.count) * NodeUploads.paceMs
            part.replica.upload(through: part.uploadEnd, afterMs: delayMs)
            if services.nowMs - startMs >= Self.stallMs, let reason = obstacle(of: part) {
                let name = part.leader.cell.topicPartition
                throw StoreError(.unavailable, "\(name) cannot be uploaded: \(reason)")
            }
            remaining.append(part)
            progress.pendingBytes += part.replica.bytesToUpload(through: part.uploadEnd)
        }
        pending = remaining
        progress.pendingPartitions = Int64(remaining.count)
        let slowest = pending.first { $0.replica.persistentFailure != nil } ?? pending.first
        progress.waitingFor = slowest.map { part in
            "\(part.leader.cell.topicPartition)" + (obstacle(of: part).map { " (\($0))" } ?? "")
        }
        return progress
    }

    /// Returns the partition's part of the point, or `nil` if it is not in the store yet.
    private func entry(
        of part: Pending, _ end: Offset, _ epoch: LeaderEpoch
    ) throws(StoreError) -> RecoveryPoint.Partition? {
        let cell = part.leader.cell
        let catalog = part.replica.confirmedCatalog(in: part.leader.epoch)
        let start = max(cell.locked { $0.log.logStartOffset }, catalog?.logStartOffset ?? .zero)
        guard !part.topic.isPurged || start <= part.start else {
            throw StoreError(.unavailable, "\(cell.topicPartition) was purged before its upload")
        }
        guard part.uploadEnd <= max(end, start, catalog?.endOffset ?? .zero) else { return nil }
        guard start < end else { return .init(offsets: end..<end, lastEpoch: epoch) }
        guard let catalog else { return nil }
        let entry = RecoveryPoint.Partition(
            offsets: start..<end, lastEpoch: epoch,
            pinned: part.topic.isPinned ? catalog.version : nil)
        return entry.isCovered(by: catalog) ? entry : nil
    }

    /// Returns the reason why a partition's upload does not advance, if it is known.
    private func obstacle(of part: Pending) -> String? {
        let cell = part.leader.cell
        let end = part.uploadEnd
        let isReplicated = cell.locked { replica in
            let last = replica.log.closedSegments(endingAbove: end - 1, limit: 1).first
            return replica.highWatermark >= last?.offsets.upperBound ?? end
        }
        let unreplicated = "its last records are not replicated; check its in-sync replicas"
        return isReplicated ? part.replica.persistentFailure : unreplicated
    }

    private func finish(
        _ part: Pending, _ entry: RecoveryPoint.Partition, _ progress: inout PointProgress
    ) {
        let cell = part.leader.cell
        let layout = BucketLayout(topicID: cell.topicID, partition: cell.topicPartition.partition)
        progress.ends[layout] = entry
        if let version = entry.pinned { services.pins.pin(version, of: layout) }
        release(part)
    }

    private func release(_ part: Pending) {
        let cell = part.leader.cell
        cell.locked { _ in
            cell.holds.cleanableEnd = Offset(.max)
            cell.holds.keepsStart = false
        }
        part.replica.resumeSchedule()
    }

    func end() {
        delayCommits(until: .min)
        pending.forEach(release)
        services.pins.roundEnded()
    }
}

extension StoreError {
    fileprivate static var otherMetadata: StoreError {
        StoreError(
            .unavailable,
            "its metadata has changed or is behind, or its defaults for topics differ from those "
                + "of the other brokers")
    }

    fileprivate static func changingLeader(_ partition: TopicPartition) -> StoreError {
        StoreError(.unavailable, "the leader of \(partition) is changing")
    }
}
