import KafkaWire
import LogStorage

/// Compares a store's objects with its catalogs, while a cluster may be writing to it.
///
/// The catalogs are read before and after the objects are checked. An object is missing or damaged
/// only if both readings name it, and orphaned only if neither does.
package final class StoreVerification {
    /// A difference between the objects and the catalogs.
    package struct Finding: Equatable, CustomStringConvertible {
        package enum Kind: String {
            case missing, corrupt, orphaned
            /// The object is shorter or longer than its catalog states.
            case wrongSize = "wrong size"
            /// The object is in a storage class that cannot be read directly.
            case archived
        }

        package let kind: Kind
        /// The object's key; for a damaged catalog or an object with an unknown key, its prefix.
        package let key: String
        package let detail: String

        package var description: String { "\(kind.rawValue): \(key): \(detail)" }
    }

    package struct Report {
        /// The findings, by key.
        package var findings: [Finding] = []
        /// The number and the size of the segments that were checked.
        package var segments = 0
        package var bytes = 0
        /// The number of objects that Apache Kafka wrote and that await adoption.
        package var unadoptedObjects = 0
    }

    private static let parallelTopics = 2
    private static let parallelSegments = 8

    private let client: StoreClient
    private let topics: Set<KafkaUUID>?
    private let isDeep: Bool
    private var report = Report()
    private var suspects: [Finding] = []
    private var archived: Set<String> = []
    /// The partitions that had a complete segment of Martlet but no catalog.
    private var uncataloged: Set<BucketLayout> = []

    /// - Parameters:
    ///   - topics: The only topics to check; `nil` for all.
    ///   - isDeep: Whether to download and check every segment.
    package init(_ client: StoreClient, topics: Set<KafkaUUID>? = nil, isDeep: Bool = false) {
        self.client = client
        self.topics = topics
        self.isDeep = isDeep
    }

    /// Checks the objects that describe the cluster, and those of the topics in `survey`.
    package func run(_ survey: StoreSurvey, then: @escaping StoreClient.Then<Report>) {
        guard let owner = survey.objects.owners.last else { return checkTopics(survey, then: then) }
        client.loadOwner(owner) { [self] result in
            if case .failure(let error) = result {
                guard error.isDamage else { return then(.failure(error)) }
                report.findings.append(Finding(error, key: ClusterObjects.key(of: owner)))
            }
            checkTopics(survey, then: then)
        }
    }

    /// Returns the unusable objects of the segments in `survey`, without reading it again.
    package func damage(in survey: StoreSurvey, then: @escaping StoreClient.Then<[Finding]>) {
        inParallel(selected(survey), limit: Self.parallelTopics) { [self] topic, done in
            check(topic, in: survey, then: done)
        } then: { [self] result in
            then(result.map { suspects.filter { $0.kind != .orphaned } })
        }
    }

    private func checkTopics(_ survey: StoreSurvey, then: @escaping StoreClient.Then<Report>) {
        damage(in: survey) { [self] result in
            result.continuing(then) { _ in
                guard !suspects.isEmpty else { return then(.success(finish(survey))) }
                StoreSurvey.load(from: client) { [self] in then($0.map(finish)) }
            }
        }
    }

    private func selected(_ survey: StoreSurvey) -> [StoreSurvey.Topic] {
        survey.sortedTopics.filter { topics?.contains($0.id) ?? true }
    }

    private func finish(_ survey: StoreSurvey) -> Report {
        var referenced = Set<String>()
        for catalog in survey.sortedTopics.flatMap(survey.neededCatalogs) {
            referenced.formUnion(catalog.referencedKeys)
        }
        for topic in selected(survey) {
            for (index, partition) in topic.partitions where survey.isNeeded(topic) {
                guard let damage = partition.damage else { continue }
                let prefix = BucketLayout(topicID: topic.id, partition: index).catalogsPrefix
                report.findings.append(Finding(damage, key: prefix))
            }
        }
        report.findings += Self.clusterFindings(survey) + survey.damagedPoints
        report.findings += survey.shortfalls(in: topics)
        for layout in uncataloged {
            guard let topic = survey.topics[layout.topicID], survey.isNeeded(topic) else {
                continue
            }
            let partition = topic.partitions[layout.partition]
            guard partition?.catalog == nil, partition?.damage == nil else { continue }
            let detail = "the partition has segments but no catalog"
            report.findings.append(
                Finding(kind: .missing, key: layout.catalogsPrefix, detail: detail))
        }
        report.findings += suspects.filter { referenced.contains($0.key) != ($0.kind == .orphaned) }
        report.findings.sort { $0.key < $1.key }
        return report
    }

    /// Returns the findings about the owner and the metadata backup, which a restore needs.
    private static func clusterFindings(_ survey: StoreSurvey) -> [Finding] {
        let objects = survey.objects
        var findings: [Finding] = []
        if let owner = objects.backups.last(where: { !$0.isPlan })?.owner,
            owner.generation > objects.owners.last?.generation ?? -1
        {
            let detail = "the owner object of the cluster that wrote the newest metadata backup"
            findings.append(
                Finding(kind: .missing, key: ClusterObjects.key(of: owner), detail: detail))
        } else if objects.owners.isEmpty {
            let detail = "no Martlet cluster owns the store, so it cannot be restored"
            findings.append(
                Finding(kind: .missing, key: ClusterObjects.ownerPrefix, detail: detail))
        } else if let entry = survey.entry {
            if let damage = survey.backupDamage { findings.append(Finding(damage, key: entry.key)) }
        } else {
            let detail = "without a metadata backup, a restore loses configs, ACLs and quotas"
            findings.append(
                Finding(kind: .missing, key: ClusterObjects.backupPrefix, detail: detail))
        }
        return findings
    }

    private func check(
        _ topic: StoreSurvey.Topic, in survey: StoreSurvey, then: @escaping StoreClient.Then<Void>
    ) {
        let catalogs = survey.neededCatalogs(of: topic)
        var sizes: [String: Int] = [:]
        // A topic that was restored from a deleted one uses that topic's objects.
        let named = catalogs.flatMap { $0.segments + $0.abandoned.flatMap(\.segments) }
        let prefixes = Set(topic.prefixes + named.map { "\($0.key.prefix { $0 != "/" })/" })
            .sorted()
        inParallel(prefixes, limit: prefixes.count) { [self] prefix, done in
            client.list(prefix) { [self] result in
                result.continuing(done) { objects in
                    for object in objects { sizes[object.key] = object.size }
                    archived.formUnion(objects.filter(\.isArchived).map(\.key))
                    done(.success(()))
                }
            }
        } then: { [self] result in
            result.continuing(then) {
                let own = sizes.keys.filter { key in topic.prefixes.contains { key.hasPrefix($0) } }
                findOrphans(among: own.sorted(), of: topic, in: survey)
                let segments = catalogs.flatMap { catalog in
                    (catalog.segments + catalog.abandoned.flatMap(\.segments)).map {
                        (segment: $0, start: catalog.logStartOffset)
                    }
                }
                // A segment can be in use and, with other offsets, abandoned.
                var seen = Set<String>()
                let distinct = segments.filter { seen.insert($0.segment.key).inserted }
                inParallel(
                    distinct, limit: Self.parallelSegments,
                    { [self] in check($0.segment, from: $0.start, sizes, then: $1) }, then: then)
            }
        }
    }

    private func findOrphans(
        among keys: [String], of topic: StoreSurvey.Topic, in survey: StoreSurvey
    ) {
        let referenced = Set(survey.neededCatalogs(of: topic).flatMap(\.referencedKeys))
        let isNeeded = survey.isNeeded(topic)
        for key in keys where !referenced.contains(key) {
            let parsed = BucketLayout.parse(key)
            if topic.isLive, case .claim? = parsed?.entry { continue }
            if topic.isLive, key.hasPrefix(DeletionReport.prefix(of: topic.id)) { continue }
            let index = parsed?.layout.partition ?? StoreSurvey.partition(ofSegment: key)
            let partition = index.flatMap { topic.partitions[$0] }
            if topic.isLive, partition?.damage != nil { continue }
            if topic.state != .deleted, partition?.catalog == nil, StoreSurvey.isKafkas(key) {
                report.unadoptedObjects += 1
                continue
            }
            if isNeeded, let index, partition?.catalog == nil, key.hasSuffix(".rsm-manifest") {
                uncataloged.insert(BucketLayout(topicID: topic.id, partition: index))
            }
            // The objects of a deleted topic are not orphans during its grace period.
            if isNeeded, !topic.isLive { continue }
            let reason =
                switch topic.state {
                case .deleted: "its topic was deleted"
                case .unknown: "the cluster's metadata does not have its topic"
                case .inBackup, .newer: "no current catalog names it"
                }
            suspects.append(Finding(kind: .orphaned, key: key, detail: reason))
        }
    }

    // MARK: Segments

    private func check(
        _ segment: RemoteSegment, from start: Offset, _ sizes: [String: Int],
        then: @escaping StoreClient.Then<Void>
    ) {
        report.segments += 1
        report.bytes += segment.size
        let absent = segment.objectKeys.filter { sizes[$0] == nil || archived.contains($0) }
        for key in absent {
            let kind: Finding.Kind = sizes[key] == nil ? .missing : .archived
            suspects.append(Finding(kind: kind, key: key, detail: segment.usedText))
        }
        guard absent.isEmpty else { return then(.success(())) }
        guard isDeep || segment.isCompressed else {
            _ = hasSizes(segment, logBytes: segment.size, sizes)
            return then(.success(()))
        }
        SegmentManifest.load(segmentKey: segment.key, from: client) { [self] result in
            passing(result, segment.manifestKey, of: segment, then) { manifest in
                let described = manifest.segment
                guard described.offsets == segment.offsets, described.size == segment.size,
                    described.indexes == segment.indexes
                else {
                    let detail = "its offsets, size or index positions differ from the catalog's"
                    suspects.append(
                        Finding(kind: .corrupt, key: segment.manifestKey, detail: detail))
                    return then(.success(()))
                }
                guard hasSizes(segment, logBytes: manifest.logBytes, sizes), isDeep else {
                    return then(.success(()))
                }
                checkContent(segment, from: start, then: then)
            }
        }
    }

    private func hasSizes(_ segment: RemoteSegment, logBytes: Int, _ sizes: [String: Int]) -> Bool {
        let parts = segment.indexes
        let indexesBytes = [
            parts.offset, parts.timestamp, parts.producerSnapshot, parts.leaderEpoch,
            parts.transaction,
        ].reduce(0) { max($0, $1.upperBound) }
        let before = suspects.count
        for (key, size) in [(segment.logKey, logBytes), (segment.indexesKey, indexesBytes)] {
            guard let found = sizes[key], found != size else { continue }
            let detail = "it has \(found) bytes instead of \(size) (\(segment.usedText))"
            suspects.append(Finding(kind: .wrongSize, key: key, detail: detail))
        }
        return suspects.count == before
    }

    private func checkContent(
        _ segment: RemoteSegment, from start: Offset, then: @escaping StoreClient.Then<Void>
    ) {
        client.get(segment.indexesKey) { [self] downloaded in
            // Damaged indexes do not end the reading, because the batches may be damaged too.
            var indexes = downloaded.tryMap { bytes throws(StoreError) in
                try IndexVerification(bytes, of: segment, logStartOffset: start)
            }
            SegmentBatches(segment, from: client).read { chunk in
                indexes = indexes.tryMap { earlier throws(StoreError) -> IndexVerification in
                    var next = earlier
                    try next.compare(chunk)
                    return next
                }
            } then: { [self] result in
                passing(result, segment.logKey, of: segment, then) {
                    finishIndexes(indexes, of: segment, then: then)
                }
            }
        }
    }

    private func finishIndexes(
        _ indexes: Result<IndexVerification, StoreError>, of segment: RemoteSegment,
        then: @escaping StoreClient.Then<Void>
    ) {
        let compared = indexes.tryMap { indexes throws(StoreError) in try indexes.finish() }
        passing(compared, segment.indexesKey, of: segment, then) {
            client.producerSnapshot(of: segment) { [self] result in
                passing(result, segment.indexesKey, of: segment, then) { _ in then(.success(())) }
            }
        }
    }

    /// Passes a value to `next`. Damage becomes a finding about `key`, and ends the check.
    private func passing<Value>(
        _ result: Result<Value, StoreError>, _ key: String, of segment: RemoteSegment,
        _ then: StoreClient.Then<Void>, _ next: (Value) -> Void
    ) {
        guard case .failure(let error) = result, error.isDamage else {
            return result.continuing(then, next)
        }
        let described = StoreError(error.kind, "\(error) (\(segment.usedText))")
        suspects.append(Finding(described, key: key))
        then(.success(()))
    }
}

extension StoreVerification.Finding {
    init(_ error: StoreError, key: String) {
        self.init(
            kind: error.kind == .notFound ? .missing : .corrupt, key: key, detail: error.description
        )
    }
}

extension StoreSurvey.Topic {
    /// Whether the topic belongs to the cluster.
    package var isLive: Bool { state != .deleted && state != .unknown }
}

extension StoreSurvey {
    /// Returns whether a topic belongs to the cluster, or can still be restored.
    fileprivate func isNeeded(_ topic: Topic) -> Bool {
        topic.isLive || objects.retained[topic.id]?.graceMs ?? 0 > 0
    }

    fileprivate func neededCatalogs(of topic: Topic) -> [Catalog] {
        guard isNeeded(topic) else { return [] }
        let sorted = topic.partitions.sorted { $0.key < $1.key }.map(\.value)
        return sorted.compactMap(\.catalog) + (topic.isLive ? sorted.flatMap(\.pinned) : [])
    }
}

extension RemoteSegment {
    fileprivate var usedText: String { "offsets \(used.lowerBound) to \(used.upperBound - 1)" }
}
