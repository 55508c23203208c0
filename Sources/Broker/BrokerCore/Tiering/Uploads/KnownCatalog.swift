import KafkaWire
import LogStorage
import RemoteLog
import Replication

/// One replica's knowledge of the store. It alone sets `cell.remote` and the log's uploaded end
/// from the partition's catalogs.
final class KnownCatalog {
    let loader: CatalogLoader
    /// The newest catalog that this node has seen; `nil` before the first listing.
    private(set) var found: CatalogLoader.Found?
    /// That catalog with the segments that only Apache Kafka knows, if none is stored or it
    /// does not reach the local log.
    private(set) var adopted: Catalog?
    private let cell: PartitionCell
    private let services: UploadServices
    private var scan: AdoptionScan?
    private var waiting: [(StoreError?) -> Void] = []
    private var isLoading = false

    init(_ cell: PartitionCell, _ services: UploadServices) {
        (self.cell, self.services) = (cell, services)
        loader = CatalogLoader(
            services.store, topicID: cell.topicID, partition: cell.topicPartition.partition)
    }

    /// Lists the store, and publishes the newest catalog.
    func load(then: @escaping (StoreError?) -> Void) {
        waiting.append(then)
        startLoading()
    }

    /// Whether a later leader may still omit the last segments of the newest catalog.
    var isUnconfirmed: Bool { found?.catalog != nil && found?.isConfirmed == false }

    /// Publishes a catalog that this node has written and confirmed.
    func accept(_ confirmed: CatalogLoader.Found) {
        guard isNewest(confirmed) else { return }
        (found, adopted, scan) = (confirmed, nil, nil)
        publish()
    }

    /// Returns a catalog with the segments that Apache Kafka uploaded beyond `stored`, or `nil` if
    /// `stored` needs none. Without `stored`, it always returns one.
    func adopt(after stored: Catalog?, then: @escaping StoreClient.Then<Catalog?>) {
        let (lineage, mode, isLeader) = cell.locked {
            ($0.log.lineage, $0.log.config.tiering?.mode, $0.leaderEpoch != nil)
        }
        let hasHead = lineage.localStartOffset > lineage.logStartOffset
        let draft = stored.map { CatalogDraft($0, for: lineage, nowMs: 0) }
        if let draft, draft.gap == nil { return then(.success(nil)) }
        guard hasHead || mode == .tiered && isLeader else { return then(.success(empty(lineage))) }
        let name = cell.topicPartition
        let scan =
            scan
            ?? AdoptionScan(
                services.store, topic: name.topic, topicID: cell.topicID, partition: name.partition)
        self.scan = scan
        scan.catalog(for: lineage, after: draft?.aligned) { [self] result in
            switch result {
            case .success(let catalog): then(.success(catalog))
            case .failure(let error) where error.kind != .notFound && error.kind != .corrupt:
                then(.failure(error))
            // The leader reports the gap, and reads below it continue.
            case .failure where stored != nil: then(.success(nil))
            case .failure(let error) where error.kind == .notFound: then(.success(empty(lineage)))
            case .failure(let error):
                then(.failure(Self.loss(error.description, end: lineage.localStartOffset)))
            }
        }
    }

    /// Returns the error for offsets that the partition's catalog should cover but does not.
    func gapError(_ gap: Range<Offset>) -> StoreError {
        Self.loss(
            "offsets \(gap.lowerBound) to \(gap.upperBound.rawValue - 1) are neither on this node "
                + "nor in a catalog under \(loader.layout.catalogsPrefix)", end: gap.upperBound)
    }

    private static func loss(_ cause: String, end: Offset) -> StoreError {
        StoreError(
            .corrupt,
            "\(cause); restore the store's missing objects, or accept the loss by deleting the "
                + "records before offset \(end)")
    }

    private func empty(_ lineage: Lineage) -> Catalog {
        Catalog(
            topic: cell.topicPartition.topic, topicID: cell.topicID,
            partition: cell.topicPartition.partition, version: AdoptionScan.version,
            writtenMs: services.context.scheduler.wallMs, logStartOffset: lineage.logStartOffset,
            epochs: [], segments: [])
    }

    private func startLoading() {
        guard !isLoading, !waiting.isEmpty else { return }
        let callers = waiting
        (waiting, isLoading) = ([], true)
        let finish: StoreClient.Then<Void> = { [self] result in
            isLoading = false
            var error: StoreError?
            if case .failure(let cause) = result { error = cause }
            for caller in callers { caller(error) }
            startLoading()
        }
        loader.inspect(after: found) { [self] result in
            result.continuing(finish) { listed in
                adopt(after: listed.catalog) { [self] result in
                    finish(
                        result.map { extended in
                            if isNewest(listed) { (found, adopted) = (listed, extended) }
                            publish()
                        })
                }
            }
        }
    }

    /// A load can finish after this node has committed a later catalog.
    private func isNewest(_ other: CatalogLoader.Found) -> Bool {
        guard let found, let version = found.catalog?.version else { return true }
        guard let otherVersion = other.catalog?.version else { return false }
        return otherVersion > version
            || otherVersion == version && (other.isConfirmed || !found.isConfirmed)
    }

    private func publish() {
        guard let found, let catalog = adopted ?? found.catalog else { return }
        let isLimited = isUnconfirmed
        let (lineage, truncations, epoch) = cell.locked { replica -> (Lineage, Int, LeaderEpoch?) in
            let log = replica.log
            var lineage = log.lineage
            // Reads need not wait for a confirmation: an earlier one covers these offsets.
            if isLimited { lineage.endOffset = max(log.localStartOffset, log.uploadedEnd ?? .zero) }
            return (lineage, log.truncationCount, replica.leaderEpoch)
        }
        let draft = CatalogDraft(catalog, for: lineage, nowMs: services.context.scheduler.wallMs)
        let aligned = draft.aligned
        let isTrusted = found.isConfirmed && adopted == nil
        let isTiered = cell.locked { replica in
            let log = replica.log
            guard log.truncationCount == truncations, log.config.tiering != nil else {
                return false
            }
            cell.remote = RemoteTier(catalog: aligned, store: .own)
            let end = aligned.endOffset
            log.uploadedEnd = isTrusted ? end : log.uploadedEnd.map { min($0, end) }
            return log.keepsRemoteHead
        }
        guard isTiered, let epoch, draft.discarded == nil else { return }
        services.context.effects.outcome.wakes += cell.raiseLogStart(
            to: draft.logStartOffset, inEpoch: epoch)
    }
}

extension PartitionLog {
    /// The log's offsets and leader epochs.
    var lineage: Lineage {
        Lineage(
            logStartOffset: logStartOffset, localStartOffset: localStartOffset,
            endOffset: logEndOffset, epochs: epochHistory)
    }
}

extension PartitionCell {
    /// Advances the log start offset if this replica still leads in `epoch`. Returns the follower
    /// fetches to wake, which carry the new offset.
    func raiseLogStart(to offset: Offset, inEpoch epoch: LeaderEpoch) -> [WaitTicket] {
        locked { replica in
            guard replica.leaderEpoch == epoch, offset > replica.log.logStartOffset else {
                return []
            }
            // This fails only beyond the log end, which does not decrease within an epoch.
            guard (try? replica.log.deleteRecords(before: offset)) != nil else { return [] }
            replica.logStartOffsetMoved()
            return replica.takeFollowerFetches()
        }
    }
}
