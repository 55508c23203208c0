import ClusterController
import KafkaWire
import RemoteLog

/// Where a restore ends the partitions.
package enum RestoreLimit: String, CaseIterable, Sendable {
    /// At the recovery point.
    case point
    /// At the recovery point, or later if the records in between cannot break its guarantees.
    case consistent
    /// At the last uploaded record.
    case uploaded

    package static let option = "--until"
}

/// What a restore does about segments whose objects are missing, damaged or archived.
package enum IncompleteSegments: String, CaseIterable, Sendable {
    /// Ends each partition before its first such segment.
    case truncate
    /// Ends a tiered partition at its last complete segment, and keeps the earlier ones in its log.
    case keep

    package static let option = "--incomplete"
}

/// Chooses the catalog and the offsets of each partition for one recovery point, or for none. It
/// sends no request.
struct PointSelection {
    let point: StoreSurvey.Point?
    /// One log for each partition of an uploaded topic, in the order of the plan.
    private(set) var logs: [RestoredLog] = []
    /// The objects that the selection needs but cannot use.
    private(set) var findings: [StoreVerification.Finding] = []
    /// The reasons that the logs are not consistent with each other.
    private(set) var warnings: [String] = []
    /// The offsets that stay in a log although they cannot be read.
    private(set) var holes: [String] = []
    /// Whether no log ends before the point.
    private(set) var reachesPoint = true

    private let survey: StoreSurvey
    private let damage: [String: StoreVerification.Finding]
    private let limit: RestoreLimit
    private let keepsHoles: Bool
    private let registries: Set<String>

    /// - Parameters:
    ///   - damage: The unusable objects, by key.
    ///   - registries: The topics of schema registries.
    init(
        _ point: StoreSurvey.Point?, of topics: [ClusterBackup.Topic], in survey: StoreSurvey,
        damage: [String: StoreVerification.Finding] = [:], limit: RestoreLimit,
        keepsHoles: Bool = false, registries: Set<String>
    ) {
        self.point = point
        self.survey = survey
        self.damage = damage
        self.limit = limit
        self.keepsHoles = keepsHoles
        self.registries = registries
        let reason =
            survey.points.isEmpty
            ? "the store has no recovery point" : "the recovery point is not used"
        warnings =
            point?.content.metadata.warnings
            ?? ["\(reason), so each partition ends at a different time"]
        let existing = Set(point?.content.metadata.topics.map(\.id) ?? [])
        for topic in topics where topic.isUploaded && !topic.isReadOnly {
            let isOlder = existing.contains(topic.id) || predatesPoint(topic)
            let isCovered = point != nil && (point?.content.topics[topic.id] != nil || !isOlder)
            if point != nil, !isCovered {
                warnings.append("the recovery point does not cover topic \(topic.name)")
            }
            for index in topic.partitions.indices {
                let layout = BucketLayout(topicID: topic.id, partition: Int32(index))
                add(RestoredLog(newest(topic.name, layout)), isCovered: isCovered)
            }
        }
    }

    /// Recognizes a topic that an earlier restore excluded.
    private func predatesPoint(_ topic: ClusterBackup.Topic) -> Bool {
        survey.topics[topic.id]?.partitions.values.contains {
            $0.writer.generation < survey.startedGeneration
        } == true
    }

    private func newest(_ topic: String, _ layout: BucketLayout) -> Catalog {
        survey.topics[layout.topicID]?.partitions[layout.partition]?.catalog
            ?? Catalog(
                topic: topic, topicID: layout.topicID, partition: layout.partition,
                version: CatalogVersion(writer: .restore(generation: 0), sequence: 0), writtenMs: 0,
                logStartOffset: .zero, epochs: [], segments: [],
                isBackup: TopicName.backedUp.contains(topic))
    }

    private mutating func add(_ newest: RestoredLog, isCovered: Bool) {
        var log = newest
        // A partition that was created after the point was empty then.
        let part =
            point?.content[log.catalog.layout]
            ?? .init(offsets: .zero..<Offset.zero, lastEpoch: .none)
        if isCovered { log = cut(newest, at: part) }
        let intact = log.offsets
        dropUnusable(&log)
        let end = part.offsets.upperBound
        if log.offsets != intact, log.offsets.upperBound < end {
            reachesPoint = false
            warnings.append(
                "\(log.name) lacks offsets \(log.offsets.upperBound) to \(end - 1) of the "
                    + "recovery point")
        }
        if isCovered, !log.catalog.mayHoldProgress, log.offsets.upperBound > end {
            log.pointEnd = end
        }
        logs.append(log)
    }

    private mutating func cut(
        _ newest: RestoredLog, at part: RecoveryPoint.Partition
    ) -> RestoredLog {
        let layout = newest.catalog.layout
        let topic = newest.catalog.topic
        let end = part.offsets.upperBound
        // Later schemas do no harm, and their IDs must not be issued again.
        if registries.contains(topic), newest.offsets.upperBound >= end { return newest }
        if let finding = survey.shortfall(of: part, layout, topic: topic) {
            if point?.isPlan == false { findings.append(finding) }
            reachesPoint = false
            warnings.append(finding.detail)
            return newest
        }
        var log = survey.catalog(for: part, layout).map(RestoredLog.init) ?? newest
        let isFixed = limit == .point || part.pinned != nil || log.catalog.mayHoldProgress
        if part.offsets.isEmpty, isFixed || log.offsets.upperBound < end {
            log.offsets = part.offsets
        } else if isFixed {
            log.end(at: end)
        }
        return log
    }

    private mutating func dropUnusable(_ log: inout RestoredLog) {
        guard !damage.isEmpty else { return }
        let segments = log.segments
        let found = segments.map { [damage] in $0.objectKeys.compactMap { damage[$0] } }
        guard var count = found.firstIndex(where: { !$0.isEmpty }) else { return }
        findings += found.joined()
        if keepsHoles, !log.catalog.isBackup {
            // A replica starts from the snapshot of a complete segment, and copies what follows.
            // Records after the point are read, so no hole may be among them.
            let end = point.map { $0.content[log.catalog.layout]?.offsets.upperBound ?? .zero }
            let anchor = segments.indices.last {
                let used = segments[$0].used.upperBound
                return found[$0].isEmpty && used == segments[$0].offsets.upperBound
                    && used <= end ?? used
            }
            count = found[(anchor ?? 0)...].firstIndex { !$0.isEmpty } ?? segments.count
        }
        for run in (0..<count).split(whereSeparator: { found[$0].isEmpty }) {
            let first = segments[run.startIndex]
            let last = segments[run.endIndex - 1]
            holes.append(
                "offsets \(first.used.lowerBound) to \(last.used.upperBound - 1) of \(log.name): "
                    + "consumers stop there until the objects can be read, or until martlet "
                    + "delete-records removes them")
        }
        if count < segments.count { log.end(at: segments[count].used.lowerBound) }
    }
}
