import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// Continues an elected, empty replica at the end of its partition's catalog (ADR 62).
///
/// A tiered log restarts after its last whole segment, and a backup is downloaded. The replica's
/// `ResumeMarker` determines each step, and failed steps are retried without a limit.
final class ReplicaResume {
    private typealias Done = StoreClient.Then<Void>

    private let cell: PartitionCell
    private let context: TieringContext
    private let ownership: StoreOwnership
    private let queue: StoreQueue
    private let loader: CatalogLoader
    private let finished: () -> Void
    private var writer: CatalogWriter?
    /// The catalog that the partial log is a prefix of.
    private var catalog: Catalog?
    private var failures = 0

    init(
        _ cell: PartitionCell, _ context: TieringContext, _ ownership: StoreOwnership,
        _ queue: StoreQueue, finished: @escaping () -> Void
    ) {
        self.cell = cell
        self.context = context
        self.ownership = ownership
        self.queue = queue
        self.finished = finished
        loader = CatalogLoader(
            context.scheduler.client(), topicID: cell.topicID,
            partition: cell.topicPartition.partition)
    }

    /// Runs steps until the marker needs no more work.
    func advance() {
        let (marker, epoch, isUploaded) = cell.locked {
            ($0.resumeMarker, $0.currentEpoch, $0.log.config.isUploaded)
        }
        guard let marker, marker != .empty, let epoch, epoch != .none else { return finished() }
        let log = ResumingLog(
            cell: cell, epoch: epoch, host: context.host, nowMs: context.scheduler.wallMs)
        let isEnabled =
            isUploaded && context.host.controller.brokerConfigs.flag(.martletRemoteResumeEnable)
        if case .partial(let started) = marker {
            guard let catalog, started == epoch, isEnabled else { return reset(log, then: stepped) }
            queue.run(stepped) { [self] in copy(catalog, to: log, then: $0) }
        } else if marker == .elected, isEnabled {
            queue.run(stepped) { [self] in inspect(log, then: $0) }
        } else {
            release(log, then: stepped)
        }
    }

    private func stepped(_ result: Result<Void, StoreError>) {
        guard case .failure(let error) = result else {
            context.effects.controllerJobs.append { [cell] in $0.resumeAdvanced(cell) }
            return advance()
        }
        failures += 1
        if failures.nonzeroBitCount == 1 || failures.isMultiple(of: 32) {
            let reason =
                "\(error); \(ConfigKey.martletRemoteResumeEnable)=false starts it at offset 0"
            report(.resumeFailed(cell.topicPartition, reason: reason))
        }
        context.scheduler.after(ms: context.backoffMs(afterFailures: failures)) { [self] in
            advance()
        }
    }

    // MARK: The store

    /// A partition without a catalog starts empty as soon as the store proves to be the cluster's.
    private func inspect(_ log: ResumingLog, then: @escaping Done) {
        loader.list { [self] result in
            result.continuing(then) { listing in
                guard listing.newest == nil else {
                    return ownership.confirm { [self] in
                        $0.continuing(then) { claim(log, then: then) }
                    }
                }
                loader.store.listCluster { [self] result in
                    result.continuing(then) { objects in
                        let token = StoreConfigs(context.host.image).owner?.token
                        guard token.map(objects.isOwned) ?? true else {
                            return then(.failure(.vanished("this cluster's owner object")))
                        }
                        release(log, then: then)
                    }
                }
            }
        }
    }

    /// Fences earlier leaders, so that every later catalog derives from the one that it finds.
    private func claim(_ log: ResumingLog, then: @escaping Done) {
        let brokerEpoch = context.host.brokerEpoch
        let image = context.host.image.topics[cell.topicID]?[cell.topicPartition.partition]
        guard let generation = ownership.generation, brokerEpoch >= 0,
            image?.leaderEpoch == log.epoch.rawValue
        else { return then(.failure(StoreError(.unavailable, "the metadata has changed"))) }
        // The sessions of the leader's uploads start at 1.
        let id = WriterID(generation: generation, epoch: log.epoch, brokerEpoch: brokerEpoch)
        if writer?.id != id {
            let claim = Claim(
                topic: cell.topicPartition.topic, topicID: cell.topicID,
                metadataOffset: context.host.imageOffset)
            writer = CatalogWriter(loader, id: id, claim: claim)
        }
        writer?.open(known: nil) { [self] result in
            result.continuing(then) { found in
                guard let found, found.topic == cell.topicPartition.topic else {
                    return then(.failure(.vanished("the catalog of \(cell.topicPartition)")))
                }
                // The leader epochs of a catalog from before a rollback may repeat (ADR 52).
                let isUndone = found.version.generation < ownership.firstGeneration
                if found.endOffset == .zero || isUndone { return release(log, then: then) }
                begin(found, log, then: then)
            }
        }
    }

    // MARK: The log

    private func begin(_ found: Catalog, _ log: ResumingLog, then: @escaping Done) {
        func restart(at offset: Offset, _ snapshot: [UInt8]?) {
            let state = LogRestart(
                offset: offset, logStartOffset: found.logStartOffset, epochs: found.epochs,
                producerSnapshot: snapshot)
            onDisk({ () throws(LogError) in try log.begin(state) }, then) { [self] in
                catalog = found
            }
        }
        let isWhole = found.isBackup || cell.locked { $0.log.config.tiering?.mode } == .backup
        // The snapshot of a segment that was cut describes records beyond the log's end.
        let last = found.segments.last { $0.used.upperBound == $0.offsets.upperBound }
        guard let last, !isWhole else {
            return restart(at: found.segments.first?.used.lowerBound ?? found.endOffset, nil)
        }
        loader.store.producerSnapshot(of: last) { result in
            result.continuing(then) { restart(at: last.used.upperBound, $0?.bytes) }
        }
    }

    private func copy(_ source: Catalog, to log: ResumingLog, then: @escaping Done) {
        let target = RemoteCopy.Target(
            cell: cell, leader: .none, epoch: log.epoch, catalog: source, end: source.endOffset)
        RemoteCopy(target, context) { [self] result in
            result.continuing(then) {
                // The last step cannot be repeated, so its failure starts the resume again.
                catalog = nil
                onDisk({ () throws(LogError) in try log.complete(source) }, then) { [self] in
                    guard let count = $0 else { return }
                    report(.resumed(cell.topicPartition, end: source.endOffset, aborted: count))
                }
            }
        }.advance()
    }

    private func reset(_ log: ResumingLog, then: @escaping Done) {
        sometimes(.tierResumeReset)
        catalog = nil
        onDisk({ () throws(LogError) in try log.reset() }, then) { [context] in
            context.effects.outcome.wakes += $0
        }
    }

    private func release(_ log: ResumingLog, then: @escaping Done) {
        onDisk({ () throws(LogError) in try log.setMarker(nil) }, then) { _ in }
    }

    /// Runs `work` in the background, passes its value to `apply`, and then calls `then`.
    private func onDisk<Value: Sendable>(
        _ work: @escaping @Sendable () throws(LogError) -> Value, _ then: @escaping Done,
        apply: @escaping (Value) -> Void
    ) {
        let job: @Sendable () -> Result<Value, LogError> = { Result(catching: work) }
        context.scheduler.inBackground(job) { [self] result in
            if case .failure(.io(let cause)) = result {
                context.effects.outcome.failures.append((cell.logDirectory, cause))
            }
            then(result.map(apply).mapError { StoreError(.localFile, "\($0)") })
        }
    }

    private func report(_ event: UploadEvent) { context.host.report(.upload(event)) }
}
