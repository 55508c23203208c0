import BrokerMetrics
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog
import TieredStorage

/// One attempt to restart a follower's log after records that are in the remote store (KIP-405,
/// KIP-1023). Used only on its fetcher's event loop.
///
/// It requests the offsets of the leader's tiers, loads the catalog, checks the catalog's epochs
/// against the leader's, downloads a producer snapshot, and replaces the log in one crash-safe
/// step. Until then the log is unchanged.
final class ReplicaRebuild {
    /// The reason for a rebuild.
    enum Cause {
        /// The replica is empty, and can skip the uploaded records.
        case empty
        /// The leader no longer has the fetch offset on local disk.
        case moved
        /// The log has diverged below its local start, where it has no producer state.
        case diverged
    }

    private let cause: Cause
    private let cell: PartitionCell
    private let leader: LeaderQueries
    private unowned let loop: BrokerLoop
    /// The view in which the fetcher had the partition.
    private let view: BrokerView
    /// Receives the reason for a failure, or `nil` if fetching can resume.
    private let then: (String?, ClockReading) -> Void
    private var hasUsedStore = false

    init(
        _ cause: Cause, _ cell: PartitionCell, leader: LeaderQueries, on loop: BrokerLoop,
        then: @escaping (String?, ClockReading) -> Void
    ) {
        self.cause = cause
        self.cell = cell
        self.leader = leader
        self.loop = loop
        view = loop.view
        self.then = then
    }

    private var logEndOffset: Offset { cell.locked { $0.log.logEndOffset } }

    /// Starts the attempt.
    func start() {
        leader.offsets([.earliest, .earliestLocal, .earliestPendingUpload], on: loop) {
            [self] found, now in
            guard let start = found[.earliest]?.offset, let local = found[.earliestLocal] else {
                return fail("the leader did not return its start offsets", now)
            }
            let pending = found[.earliestPendingUpload]
            if cause == .empty, pending == nil {
                return fail("the leader does not know yet which records are uploaded", now)
            }
            let uploaded = pending.flatMap { $0.offset > local.offset ? $0 : nil } ?? local
            let tiers = LeaderTiers(
                logStartOffset: start, localStartOffset: local.offset, uploadedEnd: uploaded.offset,
                epoch: uploaded.epoch)
            proceed(tiers, now)
        }
    }

    private func proceed(_ tiers: LeaderTiers, _ now: ClockReading) {
        let start = tiers.logStartOffset
        let local = tiers.localStartOffset
        switch cell.locked({ $0.log.config.tiering?.mode }) {
        case .readOnly?:
            return restart(.readOnly(start..<max(start, local)), now) { [self] in then(nil, $0) }
        case .tiered?: break
        case .backup?, nil:
            return fail(
                "the leader has moved records to tiered storage, but this node does not tier the "
                    + "topic; check its martlet.remote.storage", now)
        }
        if cause == .empty, tiers.uploadedEnd <= max(start, logEndOffset) { return then(nil, now) }
        if cause != .empty, tiers.isWhole {
            let state = LogRestart(
                offset: start, logStartOffset: start, epochs: [], producerSnapshot: nil)
            return restart(state, now) { [self] in then(nil, $0) }
        }
        hasUsedStore = true
        loop.view.tieringMetrics?.count(.buildAuxStateRequests, topic: cell.topicPartition.topic)
        download { [cell] in
            $0.catalog(of: cell, leader: tiers, then: $1)
        } then: { [self] (catalog: Catalog, now) in
            compare(EpochSearch(catalog, below: tiers.uploadedEnd), catalog, tiers, now)
        }
    }

    private func compare(
        _ search: EpochSearch, _ catalog: Catalog, _ tiers: LeaderTiers, _ now: ClockReading
    ) {
        if let epoch = search.next {
            return leader.end(of: epoch, on: loop) { [self] found, now in
                guard let found else {
                    return fail("the leader did not return the end of epoch \(epoch)", now)
                }
                var search = search
                search.leaderReported(found.epoch, endOffset: found.offset)
                compare(search, catalog, tiers, now)
            }
        }
        let skips = loop.view.settings.replication.skipsUploaded
        guard
            let plan = RebuildPlan(
                catalog, leader: tiers, agreedEnd: search.end, skipsUploaded: skips)
        else {
            return fail(
                "the remote store has the leader's records only below offset \(search.end), but "
                    + "its local log starts at \(tiers.localStartOffset)", now)
        }
        // Unless it has diverged, the log is a prefix of the leader's.
        if cause != .diverged, logEndOffset >= plan.offset { return copy(plan, catalog, now) }
        guard let segment = plan.segment else { return install(plan, catalog, snapshot: nil, now) }
        download {
            $0.snapshot(of: segment, then: $1)
        } then: { [self] (snapshot: [UInt8]?, now) in
            install(plan, catalog, snapshot: snapshot, now)
        }
    }

    private func install(
        _ plan: RebuildPlan, _ catalog: Catalog, snapshot: [UInt8]?, _ now: ClockReading
    ) {
        let state = LogRestart(
            offset: plan.offset, logStartOffset: plan.logStartOffset, epochs: catalog.epochs,
            producerSnapshot: snapshot)
        restart(state, now) { [self] now in
            let event = ReplicationEvent.rebuilt(
                cell.topicPartition, offset: plan.offset, logStartOffset: plan.logStartOffset)
            loop.emit(.report(.replication(event)))
            copy(plan, catalog, now)
        }
    }

    private func restart(
        _ state: LogRestart, _ now: ClockReading, next: @escaping (ClockReading) -> Void
    ) {
        let truncation = FollowerTruncation(
            cell: cell, leader: leader.leader, epoch: leader.epoch,
            target: .init(
                kind: .restart(state, wallMs: now.wallMs), offset: state.offset,
                hasDiverged: cause == .diverged),
            view: view)
        loop.inBackground({ $0 = truncation.run() }) { [self] _, now in
            guard cell.locked({ $0.log.localStartOffset }) == state.offset,
                logEndOffset == state.offset
            else { return fail("its log could not be restarted at offset \(state.offset)", now) }
            next(now)
        }
    }

    private func copy(_ plan: RebuildPlan, _ catalog: Catalog, _ now: ClockReading) {
        guard logEndOffset < plan.copyEnd else { return then(nil, now) }
        let target = RemoteCopy.Target(
            cell: cell, leader: leader.leader, epoch: leader.epoch, catalog: catalog,
            end: plan.copyEnd)
        download {
            $0.copy(target, then: $1)
        } then: { [self] (_: Void, now) in
            guard logEndOffset < plan.copyEnd else { return then(nil, now) }
            fail("the remote store has no records just below offset \(plan.copyEnd)", now)
        }
    }

    /// Runs a step on the tiering thread, and passes its value to `next` unless it failed.
    private func download<Value: Sendable>(
        _ work: @escaping @Sendable (RebuildDownloads, @escaping StoreClient.Then<Value>) -> Void,
        then next: @escaping (Value, ClockReading) -> Void
    ) {
        loop.onTiering(until: nil) { tiering, done in
            work(tiering.rebuilds, done)
        } then: { [self] (result: Result<Value, StoreError>?, now) in
            switch result ?? .failure(StoreError(.unavailable, "the download has timed out")) {
            case .success(let value): next(value, now)
            case .failure(let error): fail(error.description, now)
            }
        }
    }

    private func fail(_ reason: String, _ now: ClockReading) {
        if hasUsedStore {
            loop.view.tieringMetrics?.count(.buildAuxStateErrors, topic: cell.topicPartition.topic)
        }
        then(reason, now)
    }
}
