import BrokerCore
import KafkaText
import KafkaWire
import RemoteLog
import TieredStorage
import ToolSupport

/// `martlet remote-storage describe` and `verify`.
enum StoreReports {
    /// The exit code of `verify` if it finds only orphans, or objects that it cannot check.
    static let orphansCode: Int32 = 2

    /// Prints the owner, the backup and each partition's newest catalog.
    static func describe(_ store: NodeStore, topic name: String?, _ console: Console) throws {
        let survey = try survey(store, topic: name)
        console.print("Store: \(store.location)")
        if let token = survey.objects.newestBackup?.owner ?? survey.objects.owners.last {
            let owner = try store.run { $0.loadOwner(token, then: $1) }
            console.print("Cluster: \(owner.clusterID), generation \(token.generation)")
        }
        console.print("Metadata backup: \(backupText(survey))")
        console.print(pointText(survey.points.first?.takenMs))
        var rows: [[String]] = []
        for topic in survey.sortedTopics where name == nil || topic.name == name {
            let label = topic.name ?? topic.id.description
            for (index, partition) in topic.partitions.sorted(by: { $0.key < $1.key }) {
                rows.append([label, "\(index)"] + cells(partition) + [state(topic, partition)])
            }
            if topic.partitions.isEmpty {
                rows.append([label, "-"] + cells(nil) + [state(topic, nil)])
            }
        }
        let header = ["TOPIC", "PARTITION", "START", "END", "SEGMENTS", "SIZE", "AGE", "STATE"]
        console.write("\n" + TextColumns.table(header, rows))
    }

    /// Prints the findings and a summary, and returns the exit code.
    static func verify(
        _ store: NodeStore, _ options: ParsedOptions, _ console: Console
    ) throws -> Int32 {
        let topic = options.value("--topic")
        let survey = try survey(store, topic: topic)
        let ids = topic.map { name in Set(survey.topics.filter { $0.value.name == name }.keys) }
        let report = try store.run {
            StoreVerification($0, topics: ids, isDeep: options.has("--deep")).run(survey, then: $1)
        }
        for finding in report.findings { console.print(finding.description) }
        let orphans = report.findings.count { $0.kind == .orphaned }
        let damaged = report.findings.count - orphans
        console.print(
            "Checked \(Formatting.count(report.segments, "segment")) "
                + "(\(Formatting.bytes(Int64(report.bytes)))): \(damaged) missing or damaged, "
                + "\(orphans) orphaned.")
        if report.unadoptedObjects > 0 {
            console.print(
                "Not checked: \(Formatting.count(report.unadoptedObjects, "object")) of Apache "
                    + "Kafka that no catalog names yet.")
        }
        if orphans > 0 {
            console.print(
                "In a running cluster, uploads in progress and objects within "
                    + "martlet.remote.delete.delay.ms of their expiry count as orphans. So do "
                    + "uncataloged segments, which stay until they expire if the log lacks their "
                    + "records; see docs/operations/restore.md.")
        }
        if damaged > 0 {
            console.print(
                "Recover these objects, or copy archived ones to a readable storage class. To "
                    + "restore what exists, pass \(IncompleteSegments.option) to restore.")
        } else if topic == nil {
            let inherited = survey.points.first?.content.metadata.warnings
            do {
                warn(try inherited ?? store.warnings(withoutPoint: survey), console)
            } catch {
                // The exit code depends on the objects' contents only with `--deep`.
                let reason = "the store has no recovery point, and its positions cannot be read"
                warn(["\(reason): \(error.cause)"], console)
            }
        }
        return damaged > 0 ? 1 : orphans + report.unadoptedObjects > 0 ? orphansCode : 0
    }

    /// Throws if a plan's topics have missing or damaged objects.
    static func checkObjects(of plan: ClusterBackup, _ store: NodeStore) throws {
        let survey = try store.survey()
        let ids = Set(plan.topics.map(\.id))
        let report = try store.run { StoreVerification($0, topics: ids).run(survey, then: $1) }
        // The plan reports a missing metadata backup itself.
        try RestoreDraft.check(
            report.findings.filter {
                $0.kind != .orphaned && !$0.key.hasPrefix(ClusterObjects.prefix)
            })
    }

    /// Prints the reasons that a restored cluster may skip work, if there are any.
    static func warn(_ warnings: [String], _ console: Console) {
        guard !warnings.isEmpty else { return }
        console.print("Warning: a cluster that is restored from these objects may skip work:")
        for warning in warnings { console.print("- \(warning)") }
        console.print(
            "Before an application resumes, reset its position to a time before the last restored "
                + "record of each partition that it writes.")
    }

    /// Describes the recovery point that was taken at `takenMs` (ms since 1970).
    static func pointText(_ takenMs: Int64?) -> String {
        let time = takenMs.map { "\(ISOInstant(milliseconds: $0).text()), \(age($0)) ago" }
        return "Recovery point: \(time ?? "none")"
    }

    /// Returns the time since `timestamp` (ms since 1970); `-` for no timestamp.
    static func age(_ timestamp: Int64) -> String {
        timestamp < 0 ? "-" : Formatting.duration(max(0, Clocks.wall - timestamp))
    }

    private static func survey(_ store: NodeStore, topic: String?) throws -> StoreSurvey {
        let survey = try store.survey()
        if let topic, !survey.topics.values.contains(where: { $0.name == topic }) {
            throw Failure("The remote store \(store.location) has no objects of topic \(topic).")
        }
        return survey
    }

    private static func backupText(_ survey: StoreSurvey) -> String {
        guard let entry = survey.entry, let backup = survey.backup else {
            return survey.backupDamage?.description ?? "none"
        }
        return "\(Formatting.count(backup.topics.count, "topic")) at offset \(entry.offset), "
            + "written \(age(entry.writtenMs)) ago"
    }

    private static func cells(_ partition: StoreSurvey.Partition?) -> [String] {
        guard let catalog = partition?.catalog else { return Array(repeating: "-", count: 5) }
        let bytes = catalog.segments.reduce(Int64(0)) { $0 + Int64($1.size) }
        return [
            "\(catalog.logStartOffset)", "\(catalog.endOffset)", "\(catalog.segments.count)",
            Formatting.bytes(bytes), age(catalog.segments.last?.maxTimestamp ?? -1),
        ]
    }

    private static func state(
        _ topic: StoreSurvey.Topic, _ partition: StoreSurvey.Partition?
    ) -> String {
        guard topic.isLive else { return topic.state == .deleted ? "deleted" : "not in metadata" }
        if partition?.damage != nil { return "damaged" }
        guard let catalog = partition?.catalog else { return "no catalog" }
        let kind = catalog.isBackup ? "backup" : "tiered"
        return catalog.abandoned.isEmpty ? kind : "\(kind), with abandoned segments"
    }
}
