import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// Finds the objects that one leader's confirmed catalogs no longer need, and passes them on for
/// deletion (ADR 44, rule 5).
final class ObsoleteObjects {
    /// The state of the leader that a search needs.
    struct Leader {
        let writer: CatalogWriter
        let survey: LeaderLogState
        let uploads: UploadPlanner?
    }

    private let name: TopicPartition
    private let known: CatalogTracker
    private let lag: DelayedDeletions.Lag
    private let services: UploadServices
    /// The catalog that this leader has taken over, if recovery points pin such catalogs.
    private var inherited: PinnedCatalogs.Inheritance?
    /// The keys of the segments that this leader has uploaded since, and a catalog names.
    private var ownSegments: Set<String> = []
    /// The orphaned segments that the last sweep kept, because the log lacks their records.
    private var keptSegments: [String] = []
    /// Describes the segments that the last sweep did not find, with the remedy.
    private(set) var problem: String?

    init(
        _ name: TopicPartition, _ known: CatalogTracker, _ lag: DelayedDeletions.Lag,
        _ services: UploadServices
    ) {
        self.name = name
        self.known = known
        self.lag = lag
        self.services = services
    }

    /// Records the catalog that a claim has found.
    func claimed(_ catalog: Catalog) {
        guard catalog.isBackup || PointScope.isPurged(name.topic) else { return }
        inherited = .init(
            version: catalog.version, end: catalog.endOffset,
            metadataOffset: services.context.host.imageOffset)
    }

    /// Deletes the objects that a commit has dropped. Returns the rule that forbids it, if any.
    ///
    /// - Parameters:
    ///   - base: the catalog from which the committed one was derived.
    ///   - uploaded: the keys of the segments that the commit has added.
    func delete(
        after commit: CatalogWriter.Commit, of base: Catalog, uploaded: [String], by leader: Leader
    ) -> BrokenRule? {
        // A damaged catalog must not direct a deletion to another partition.
        let prefix = known.loader.layout.segmentsPrefix(topic: name.topic)
        let dropped = commit.dropped.filter { $0.key.hasPrefix(prefix) }
        let abandoned = Set(base.abandoned.flatMap(\.segments).map(\.key))
        let expired = dropped.filter { abandoned.contains($0.key) }
        if let first = expired.first, leader.survey.config.tiering != nil {
            sometimes(.tierAbandonedExpired)
            services.report(.abandonedExpired(name, count: expired.count, firstKey: first.key))
        }
        sometimes(.tierSegmentsDropped, when: dropped.count > expired.count)
        sometimes(.tierCatalogsSuperseded, when: !commit.superseded.isEmpty)
        if inherited != nil { ownSegments.formUnion(uploaded) }
        return delete(dropped, and: commit.superseded, by: leader)
    }

    /// Reports the segments that a sweep did not find whole, unless the previous one has done so.
    /// Local retention stops before those that the log still has.
    func noteMissing(_ segments: [RemoteSegment], localStart: Offset) {
        let lost = segments.last { $0.used.lowerBound < localStart }
        let remedy = lost.map {
            ", or accept the loss by deleting the records before offset "
                + "\(min($0.used.upperBound, localStart)) with martlet delete-records. That also "
                + "deletes the records that can still be read, so copy those first"
        }
        let found = segments.first.map {
            "\(segments.count) of its segments are missing or incomplete in the store, starting "
                + "with \($0.key); restore the objects that martlet remote-storage verify lists"
                + (remedy ?? ". This broker keeps and serves its own copy of their records")
        }
        if segments.last?.used.upperBound ?? .zero > localStart, !known.isWithheld {
            known.distrust()
        }
        if let found, found != problem { services.report(.failed(name, reason: found)) }
        problem = found
    }

    /// The result of a sweep.
    enum Swept {
        case complete
        /// Some orphans must wait for the leader's uploads.
        case incomplete
        case forbidden(BrokenRule)
    }

    /// Deletes the objects that no catalog names.
    ///
    /// - Parameters:
    ///   - current: returns the leader's state, which changes while the store is listed.
    ///   - isExpired: returns whether a segment that left the log at a time is no longer kept.
    func sweep(
        by current: @escaping () -> Leader, isExpired: @escaping (RemoteSegment, Int64) -> Bool,
        then: @escaping StoreClient.Then<Swept>
    ) {
        current().writer.sweep { [self] result in
            result.continuing(then) { found in
                noteMissing(found.missing, localStart: current().survey.lineage.localStartOffset)
                let survey = current().survey
                let own = current().uploads?.objectKeys ?? []
                let orphans = found.orphans.filter { !own.contains($0) }
                let candidates = survey.config.tiering == nil ? [] : orphans
                UncatalogedSegments(survey.lineage, isBackup: survey.isBackup, isExpired: isExpired)
                    .find(among: candidates, in: services.store) { [self] result in
                        then(result.map { delete(orphans, keeping: $0, by: current()) })
                    }
            }
        }
    }

    private func delete(_ orphans: [String], keeping segments: [String], by leader: Leader) -> Swept
    {
        let kept = Set(segments)
        if let first = segments.first, !kept.isSubset(of: keptSegments) {
            services.report(.uncataloged(name, count: kept.count, firstKey: first))
        }
        keptSegments = segments
        let unused = orphans.filter { !kept.contains(BucketLayout.segmentKey(ofObject: $0) ?? $0) }
        let obsolete = unused.filter { !awaitsUpload($0, by: leader) }
        sometimes(.tierOrphansSwept, when: !obsolete.isEmpty)
        if let broken = delete([], and: obsolete, by: leader) { return .forbidden(broken) }
        return obsolete.count < unused.count ? .incomplete : .complete
    }

    /// Returns whether an orphan starts at a record that this leader has yet to upload. A catalog
    /// that the store has lost may name it, so that followers have deleted their copies.
    private func awaitsUpload(_ key: String, by leader: Leader) -> Bool {
        if PlantedBug.tierUnconfirmedCatalog.isPlanted { return false }
        guard leader.survey.copies, let offset = BucketLayout.baseOffset(ofObject: key),
            let base = leader.writer.latest
        else { return false }
        return offset >= base.endOffset && offset < leader.survey.lineage.endOffset
    }

    private func delete(_ segments: [RemoteSegment], and keys: [String], by leader: Leader)
        -> BrokenRule?
    {
        let writer = leader.writer
        let all = keys + segments.flatMap(\.objectKeys)
        let broken = BrokenRule.deleting(
            all, by: writer, uploading: leader.uploads?.uncatalogedKeys ?? [])
        guard broken == nil, let version = writer.latest?.version else { return broken }
        var own = PinnedCatalogs.Obsolete(
            segments: segments, keys: keys, lag: lag,
            evidence: .init(loader: known.loader, version: version), tracker: known)
        let overridesPins = leader.survey.config.tiering == nil
        if let inherited {
            var earlier = own
            earlier.inherited = inherited
            earlier.segments.removeAll { ownSegments.contains($0.key) }
            earlier.keys.removeAll { isOwn($0, writer) }
            own.segments.removeAll { ownSegments.remove($0.key) == nil }
            own.keys.removeAll { !isOwn($0, writer) }
            services.pins.delete(earlier, overridesPins: overridesPins)
        }
        services.pins.delete(own, overridesPins: overridesPins)
        return nil
    }

    /// Returns whether no recovery point from before the writer's claim can need an object.
    private func isOwn(_ key: String, _ writer: CatalogWriter) -> Bool {
        switch BucketLayout.parse(key)?.entry {
        case .claim: true
        case .catalog(let version), .page(let version): version.writer == writer.id
        case nil: false
        }
    }
}
