import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// One replica's knowledge of the store. It alone sets `cell.remote` and the log's uploaded end
/// from the partition's catalogs.
final class CatalogTracker {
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
    /// Whether local retention waits for a later load, because this node could not verify a part of
    /// the catalog.
    private(set) var isWithheld = false
    /// The last catalog that this node has verified. A store without it has lost objects.
    private var verified: Catalog?
    /// The keys of the segments above the uploaded end whose objects this node has listed.
    private var listed: Set<String> = []
    /// The segments that the last `publish` needed in `listed`.
    private var unlisted: [RemoteSegment] = []
    private var listingRetry = RetryState()

    init(_ cell: PartitionCell, _ services: UploadServices) {
        self.cell = cell
        self.services = services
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
    ///
    /// - Parameter uploaded: the keys of the segments that its uploads have listed.
    func accept(_ confirmed: CatalogLoader.Found, uploaded: [String]) {
        guard isNewest(confirmed) else { return }
        found = confirmed
        adopted = nil
        scan = nil
        listed.formUnion(uploaded)
        publish()
    }

    /// Stops local retention until a later load has verified the store again.
    func distrust() {
        listed = []
        isWithheld = found?.catalog != nil
        cell.locked { $0.log.uploadedEnd = nil }
    }

    /// Returns whether a catalog was written before a rollback of the cluster's disks.
    func isUndone(_ catalog: Catalog) -> Bool {
        catalog.version != AdoptionScan.version
            && catalog.version.generation < services.ownership.firstGeneration
    }

    /// Aligns a catalog with the log.
    func draft(_ catalog: Catalog, for lineage: Lineage) -> CatalogDraft {
        let nowMs = services.context.scheduler.wallMs
        var draft =
            isUndone(catalog)
            ? CatalogDraft(undone: catalog, for: lineage, nowMs: nowMs)
            : CatalogDraft(catalog, for: lineage, nowMs: nowMs)
        // The rest of a cut backup lacks the values that the lost records had superseded, so it
        // must not replace local segments that may still have them.
        if catalog.isBackup, draft.cut != nil,
            cell.locked({ $0.log.config.tiering?.mode }) == .tiered
        {
            draft.abandonSegments(from: lineage.localStartOffset, nowMs: nowMs)
        }
        return draft
    }

    /// Returns a check that the newest catalog of a later listing is not older than any that this
    /// node has verified so far, unless an operator has accepted the loss.
    func regressionCheck() -> (Catalog?) -> StoreError? {
        { [self, verified] stored in
            guard let verified, (stored?.version ?? AdoptionScan.version) < verified.version,
                !PlantedBug.tierTrustedAbsence.isPlanted
            else { return nil }
            let start = cell.locked { $0.log.logStartOffset }
            distrust()
            let isDeleted = !verified.segments.isEmpty && start >= verified.endOffset
            guard stored?.acceptsLoss == true || isDeleted else {
                services.ownership.recheck()
                return .vanished(
                    loader.layout.catalogKey(verified.version),
                    remedy: ". If the object is lost, restart this node")
            }
            self.verified = nil
            return nil
        }
    }

    /// Returns a catalog with the segments that Apache Kafka uploaded beyond `stored`, or `nil` if
    /// `stored` needs none. Without `stored`, it always returns one.
    func adopt(after stored: Catalog?, then: @escaping StoreClient.Then<Catalog?>) {
        let (lineage, mode, isLeader) = cell.locked {
            ($0.log.lineage, $0.log.config.tiering?.mode, $0.leaderEpoch != nil)
        }
        let hasHead = lineage.localStartOffset > lineage.logStartOffset
        let draft = stored.map { self.draft($0, for: lineage) }
        if let draft, draft.gap == nil { return then(.success(nil)) }
        guard hasHead || mode == .tiered && isLeader else { return then(.success(empty(lineage))) }
        let name = cell.topicPartition
        let scan =
            scan
            ?? AdoptionScan(
                services.store, topic: name.topic, topicID: cell.topicID, partition: name.partition)
        self.scan = scan
        scan.catalog(for: lineage, after: draft?.aligned) { [self] result in
            let start = draft?.logStartOffset ?? lineage.logStartOffset
            switch result {
            case .success(let catalog):
                if catalog.logStartOffset <= start || scan.foundInterruptedDeletion(at: start) {
                    sometimes(.tierKafkaDeletionCompleted, when: catalog.logStartOffset > start)
                    return then(.success(catalog))
                }
                let error = gapError(start..<catalog.logStartOffset)
                then(stored == nil ? .failure(error) : .success(nil))
            case .failure(let error) where error.kind != .notFound && error.kind != .corrupt:
                then(.failure(error))
            // The leader reports the gap, and reads below it continue.
            case .failure where stored != nil: then(.success(nil))
            case .failure(let error) where error.kind == .notFound:
                if PlantedBug.tierTrustedAbsence.isPlanted { return then(.success(empty(lineage))) }
                then(.failure(gapError(start..<max(start, lineage.localStartOffset))))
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
            .notFound,
            "\(cause); check that martlet.remote.storage is the same on all nodes, and mount the "
                + "store or restore its missing objects. Only if no node can read them, accept the "
                + "loss by deleting the records before offset \(end) with martlet delete-records")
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
        waiting = []
        isLoading = true
        let finish: StoreClient.Then<Void> = { [self] result in
            isLoading = false
            var error: StoreError?
            if case .failure(let cause) = result { error = cause }
            for caller in callers { caller(error) }
            startLoading()
        }
        let before = found?.catalog
        let regression = regressionCheck()
        loader.inspect(after: found) { [self] result in
            result.continuing(finish) { stored in
                if let error = regression(stored.catalog) { return finish(.failure(error)) }
                adopt(after: stored.catalog) { [self] result in
                    result.continuing(finish) { extended in
                        if found?.catalog === before || isNewest(stored) {
                            found = stored
                            adopted = extended
                        }
                        publish()
                        listSegments { finish(.success(())) }
                    }
                }
            }
        }
    }

    /// Looks for the objects that local retention is about to rely on. Reads do not need them, so
    /// a failure is only reported.
    private func listSegments(then: @escaping () -> Void) {
        let segments = unlisted
        guard !segments.isEmpty else { return then() }
        services.store.missing(among: segments) { [self] result in
            switch result {
            case .failure(let error): listingRetry.failed(error, cell.topicPartition, services)
            case .success(let missing):
                listed.formUnion(Set(segments.map(\.key)).subtracting(missing.map(\.key)))
                publish()
                if let first = unlisted.first, missing.contains(first) {
                    let error = StoreError.vanished("the whole segment \(first.key)")
                    listingRetry.failed(error, cell.topicPartition, services)
                } else {
                    listingRetry = RetryState()
                }
            }
            then()
        }
    }

    /// A load can finish after this node has committed a later catalog.
    private func isNewest(_ other: CatalogLoader.Found) -> Bool {
        guard let found, let version = found.catalog?.version else { return true }
        guard let otherVersion = other.catalog?.version else { return false }
        return otherVersion > version
            || otherVersion == version && (other.isConfirmed || !found.isConfirmed)
    }

    /// Returns whether the catalog's epochs are known to be those of this node's metadata.
    private func isOwnHistory(_ catalog: Catalog) -> Bool {
        if PlantedBug.tierIgnoredRollback.isPlanted { return true }
        guard let generation = services.ownership.generation,
            let epoch = cell.locked({ $0.currentEpoch })
        else { return false }
        return (catalog.version.generation, catalog.version.epoch) <= (generation, epoch)
    }

    private func publish() {
        unlisted = []
        guard let found, let catalog = adopted ?? found.catalog else { return }
        let isOwn = isOwnHistory(catalog)
        let isConfirmed = found.isConfirmed || PlantedBug.tierHastyRetention.isPlanted
        let isLimited = found.catalog != nil && !(isConfirmed && isOwn)
        let (whole, uploaded, truncations, epoch) = cell.locked {
            ($0.log.lineage, $0.log.uploadedEnd, $0.log.truncationCount, $0.leaderEpoch)
        }
        let relied = max(whole.localStartOffset, uploaded ?? .zero)
        var lineage = whole
        // Reads need not wait for a confirmation: an earlier one covers these offsets.
        if isLimited { lineage.endOffset = relied }
        let draft = self.draft(catalog, for: lineage)
        let aligned = draft.aligned
        var isTrusted = isConfirmed && adopted == nil && isOwn
        let end = isTrusted ? listedEnd(of: aligned, above: relied) : aligned.endOffset
        let advances = isTrusted && end > max(relied, aligned.logStartOffset)
        if advances, let broken = BrokenRule.relying(on: found, upTo: end, whole) {
            services.report(.failed(cell.topicPartition, reason: broken.description))
            isTrusted = false
        }
        isWithheld = !isOwn || !unlisted.isEmpty
        if isTrusted, !isWithheld, draft.gap == nil {
            verified = catalog
            listed = []
        }
        let isTiered = cell.locked { replica in
            let log = replica.log
            guard log.truncationCount == truncations, log.config.tiering != nil else {
                return false
            }
            cell.remote = RemoteTier(catalog: aligned, store: .own)
            log.uploadedEnd = isTrusted ? end : log.uploadedEnd.map { min($0, end) }
            return log.keepsRemoteHead
        }
        guard isTiered, isOwn, let epoch, draft.discarded == nil else { return }
        sometimes(.tierStartAdopted, when: draft.logStartOffset > whole.logStartOffset)
        services.context.effects.outcome.wakes += cell.raiseLogStart(
            to: draft.logStartOffset, inEpoch: epoch)
    }

    /// Returns the end of the segments whose objects this node has listed, and sets `unlisted`.
    private func listedEnd(of catalog: Catalog, above relied: Offset) -> Offset {
        let isTiered = cell.locked { $0.log.config.tiering?.mode } == .tiered
        guard isTiered, !PlantedBug.tierTrustedAbsence.isPlanted else { return catalog.endOffset }
        unlisted = catalog.segments.filter {
            $0.used.upperBound > relied && !listed.contains($0.key)
        }
        return unlisted.first.map { max(relied, $0.used.lowerBound) } ?? catalog.endOffset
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
