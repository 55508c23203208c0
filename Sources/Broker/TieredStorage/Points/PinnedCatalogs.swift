import BrokerMetrics
import KafkaWire
import RemoteLog

/// Passes obsolete objects to `DelayedDeletions` once no recovery point needs them (ADR 61).
///
/// A point is written only if its pins were stored while the leaders still held them in memory, and
/// before any later leader's claim. A listing of the pins therefore stays valid until a round ends
/// on this broker, or the broker claims a partition.
///
/// A store that is still being copied may lack the points of earlier leaders. Their objects are
/// therefore kept until the store shows that no missing point can be the newest.
final class PinnedCatalogs {
    /// The objects that one confirmed catalog has made obsolete.
    struct Obsolete {
        var segments: [RemoteSegment] = []
        var keys: [String]
        let lag: DelayedDeletions.Lag
        let evidence: DelayedDeletions.Evidence
        /// Its catalog shares most pages with the pinned ones.
        weak var tracker: CatalogTracker?
        /// Set if an earlier leader may have written the objects.
        var inherited: Inheritance?
    }

    /// The catalog that a leader found when it claimed its partition.
    struct Inheritance {
        let version: CatalogVersion
        let end: Offset
        /// The leader's metadata offset at that time.
        let metadataOffset: Offset
    }

    /// The partitions of a point that are pinned or empty.
    private typealias Pins = [BucketLayout: RecoveryPoint.Partition]

    private static let parallelPartitions = 8

    private let context: TieringContext
    private let ownership: StoreOwnership
    private let deletions: DelayedDeletions
    /// The pins of the round in progress, and of the points in the store.
    private var pending: [BucketLayout: CatalogVersion] = [:]
    private var stored: [ClusterObjects.Point: Pins] = [:]
    private var isListed = false
    /// Whether the last listing showed that the store has never had a point.
    private var awaitsFirstPoint = false
    /// The objects that have yet to be compared with the pins.
    private var unchecked: [Obsolete] = []
    /// The objects that are kept, and the catalogs that were pinned when they were checked.
    private var kept: [(objects: Obsolete, versions: Set<CatalogVersion>)] = []
    /// The inherited objects that a point which is not listed may pin.
    private var unproven: [Obsolete] = []
    /// The keys of the objects in `kept` and `unproven`.
    private var keptKeys: Set<String> = []
    private var isBusy = false
    private var failures = 0

    init(_ context: TieringContext, ownership: StoreOwnership, deletions: DelayedDeletions) {
        self.context = context
        self.ownership = ownership
        self.deletions = deletions
    }

    /// Protects a partition's current catalog until the round ends.
    func pin(_ version: CatalogVersion, of layout: BucketLayout) { pending[layout] = version }

    /// Records that points may have been written or deleted.
    func roundEnded() {
        pending = [:]
        isListed = false
        advance()
    }

    /// Records that this broker has claimed a partition that another may have pinned.
    func partitionClaimed() { isListed = false }

    /// Deletes objects now, or after the points that pin them.
    ///
    /// - Parameter overridesPins: whether the user has requested the deletion of the backup.
    func delete(_ objects: Obsolete, overridesPins: Bool) {
        guard !overridesPins else { return release(objects, except: []) }
        var new = objects
        new.keys.removeAll(where: keptKeys.contains)
        guard !new.keys.isEmpty || !new.segments.isEmpty else { return }
        unchecked.append(new)
        advance()
    }

    private func versions(for objects: Obsolete) -> Set<CatalogVersion> {
        let layout = objects.evidence.loader.layout
        let versions = [pending[layout]] + stored.values.map { $0[layout]?.pinned }
        return Set(versions.compactMap { $0 })
    }

    /// Returns the pinned catalogs that were deleted on purpose, when tiering was turned off.
    /// For inherited objects, a missing catalog may rather not have been copied yet.
    private func forfeitedVersions(for objects: Obsolete) -> Set<CatalogVersion> {
        guard objects.inherited == nil, let catalog = objects.tracker?.found?.catalog,
            catalog.discardedEnd > catalog.logStartOffset
        else { return [] }
        let parts = stored.values.compactMap { $0[catalog.layout] }
        return Set(
            parts.filter { $0.offsets.upperBound <= catalog.discardedEnd }.compactMap(\.pinned))
    }

    /// Returns whether a listed point replaces every point that can pin these objects.
    private func isAccountedFor(_ objects: Obsolete) -> Bool {
        guard let inherited = objects.inherited, !awaitsFirstPoint else { return true }
        return stored.contains { entry, pins in
            guard !entry.isPins else { return false }
            guard let part = pins[objects.evidence.loader.layout] else {
                return entry.owner == ownership.token
                    && entry.offset >= inherited.metadataOffset.rawValue
            }
            return part.pinned.map { $0 >= inherited.version }
                ?? (part.offsets.upperBound >= inherited.end)
        }
    }

    private func advance() {
        guard !isBusy, !unchecked.isEmpty || !isListed && !keptKeys.isEmpty else { return }
        isBusy = true
        let done: StoreClient.Then<Void> = { [self] result in
            guard case .failure(let error) = result else {
                isBusy = false
                failures = 0
                return advance()
            }
            isListed = false
            failures += 1
            // The periodic check of the store's owner reports an outage.
            if error.kind != .unavailable {
                let count = unchecked.reduce(keptKeys.count) { $0 + $1.objectKeys.count }
                context.host.report(
                    .upload(.deletionFailed(count: count, reason: error.description)))
            }
            context.scheduler.after(ms: context.backoffMs(afterFailures: failures)) { [self] in
                isBusy = false
                advance()
            }
        }
        if isListed { check(then: done) } else { list(then: done) }
    }

    private func list(then: @escaping StoreClient.Then<Void>) {
        isListed = true
        context.scheduler.client().listCluster { [self] result in
            result.continuing(then) { objects in
                // An empty mount point or an old copy of the store lacks pins that still hold.
                guard ownership.recognizes(objects) else { return then(.failure(ownership.pause)) }
                let entries = objects.pointPins + objects.points
                // A copy that omits deletions still has the origin, but also some points.
                awaitsFirstPoint =
                    entries.isEmpty && objects.pointOrigins.contains(where: \.isFirstOrigin)
                stored = stored.filter { entries.contains($0.key) }
                inParallel(entries.filter { stored[$0] == nil }, limit: 1, load) {
                    [self] result in then(result.map { _ in requeueUnpinned() })
                }
            }
        }
    }

    private func load(_ entry: ClusterObjects.Point, then: @escaping StoreClient.Then<Void>) {
        context.scheduler.client().load(entry) { [self] result in
            // No restore can use a damaged point, and the next rounds replace it.
            if case .failure(let error) = result, error.kind == .corrupt {
                return then(.success(()))
            }
            result.continuing(then) { point in
                var pins = Pins()
                for (id, partitions) in point.topics {
                    for (index, partition) in partitions.enumerated()
                    where partition.pinned != nil || partition.offsets.isEmpty {
                        pins[BucketLayout(topicID: id, partition: Int32(index))] = partition
                    }
                }
                stored[entry] = pins
                then(.success(()))
            }
        }
    }

    private func requeueUnpinned() {
        for objects in exchange(&unproven, with: []) {
            keptKeys.subtract(objects.objectKeys)
            unchecked.append(objects)
        }
        let all = kept
        kept = []
        for entry in all {
            if entry.versions.isSubset(of: versions(for: entry.objects)) {
                kept.append(entry)
            } else {
                sometimes(.tierPinsReleased)
                keptKeys.subtract(entry.objects.objectKeys)
                unchecked.append(entry.objects)
            }
        }
    }

    /// A catalog that is pinned later is current then, and so names none of these objects.
    private func check(then: @escaping StoreClient.Then<Void>) {
        var batch: [(objects: Obsolete, versions: Set<CatalogVersion>)] = []
        for objects in unchecked {
            if isAccountedFor(objects) {
                batch.append((objects, versions(for: objects)))
            } else {
                sometimes(.tierInheritedKept)
                unproven.append(objects)
                keptKeys.formUnion(objects.objectKeys)
            }
        }
        unchecked = []
        var outcome = Result<Void, StoreError>.success(())
        inParallel(batch, limit: Self.parallelPartitions) { [self] entry, done in
            entry.objects.evidence.loader.keys(
                among: entry.objects.objectKeys, pinnedBy: entry.versions,
                forfeited: forfeitedVersions(for: entry.objects),
                known: entry.objects.tracker?.found?.catalog
            ) { [self] result in
                switch result {
                case .success(let pinned):
                    release(entry.objects, except: pinned)
                    keep(entry.objects, among: pinned, entry.versions)
                case .failure(let error):
                    unchecked.append(entry.objects)
                    outcome = .failure(error)
                }
                done(.success(()))
            }
        } then: { _ in
            then(outcome)
        }
    }

    private func release(_ objects: Obsolete, except pinned: Set<String>) {
        let segments = objects.segments.filter { !pinned.contains($0.logKey) }
        deletions.delete(segments, lag: objects.lag, after: objects.evidence)
        deletions.delete(objects.keys.filter { !pinned.contains($0) }, after: objects.evidence)
    }

    private func keep(
        _ objects: Obsolete, among pinned: Set<String>, _ versions: Set<CatalogVersion>
    ) {
        var rest = objects
        rest.segments.removeAll { !pinned.contains($0.logKey) }
        rest.keys.removeAll { !pinned.contains($0) }
        guard !rest.objectKeys.isEmpty else { return }
        kept.append((rest, versions))
        keptKeys.formUnion(rest.objectKeys)
    }
}

extension PinnedCatalogs.Obsolete {
    fileprivate var objectKeys: [String] { keys + segments.flatMap(\.objectKeys) }
}
