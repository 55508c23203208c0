import ClusterController
import Foundation
import KafkaConfig
import KafkaWire
import MartletClient
import RemoteLog
import TieredStorage
import ToolSupport

/// Names the differences between a restored topic and its source.
struct TopicRestoreVerdict {
    /// The maximum number of partitions or groups that one sentence names.
    private static let maxNames = 10
    static let uploadRemedy =
        "Upload the topic's last records with martlet remote-storage backup, which needs "
        + "remote.log.copy.disable=false, and repeat the restore."

    private let restore: TopicRestore
    private let tail: LiveTopic.Tail
    private let options: ParsedOptions
    private let configs: EffectiveTopicConfigs
    /// The warning about records that are past the retention.
    private var expiry: String?

    /// - Parameter configs: Those of the new topic.
    init(
        _ restore: TopicRestore, _ tail: LiveTopic.Tail, _ options: ParsedOptions,
        _ configs: EffectiveTopicConfigs
    ) {
        self.restore = restore
        self.tail = tail
        self.options = options
        self.configs = configs
    }

    /// Throws if the store lacks records from before the requested time. A copy without a time
    /// proceeds, because the store never has all records of a topic whose producers are running.
    func checkUploads() throws(Failure) {
        guard options.has("--until"), !unuploaded.isEmpty else { return }
        throw Failure(
            "The restore would omit \(Self.list(unuploaded)), which are not uploaded yet.",
            remedy: "\(Self.uploadRemedy) The time must be before that backup.")
    }

    /// Applies `choice`. Throws if it is `nil` and the retention would delete restored records at
    /// once, unless the source is live and deletes the same records.
    mutating func apply(_ choice: ExpiredRecords?, to topic: inout NewTopic) throws {
        if choice == .keep {
            topic.configs.merge(["retention.ms": "-1", "retention.bytes": "-1"]) { $1 }
        }
        let nowMs = Int64(Date().timeIntervalSince1970 * 1000)
        let count = try ExpiredRecords.count(in: restore.partitions, configs, nowMs: nowMs)
        guard count > 0 else { return }
        let total = restore.partitions.reduce(Int64(0)) { $0 + ($1.endOffset - $1.startOffset) }
        let records =
            "\(count) of the \(total) offsets are past "
            + "retention.ms=\(configs.number(.retentionMs)) or "
            + "retention.bytes=\(configs.number(.retentionBytes))"
        guard choice != .keep else {
            expiry = "\(records), so both are set to -1"
            return
        }
        let option = ExpiredRecords.option
        expiry = "\(records), and expire at once; to keep them, restore with \(option) keep"
        let isLikeSource =
            restore.source.isLive && !["--topic-config", "--until"].contains(where: options.has)
        guard choice == nil, !options.has("--dry-run"), !isLikeSource else { return }
        throw Failure(
            "Topic \(topic.name) would delete restored records at once: \(records).",
            remedy: "Pass \(option) keep to make its retention unlimited, or \(option) delete.")
    }

    /// The warnings to print with the plan.
    var warnings: [String] {
        var warnings = restore.partitions.flatMap { transactionWarnings($0) + cutWarnings($0) }
        warnings += losses.map { "\($0) were not uploaded before the deletion, and are lost" }
        warnings += absences.map { "\($0) were uploaded, but no catalog in the store has them" }
        warnings += unuploaded.map { "\($0) are not uploaded yet, and are omitted" }
        warnings += doubts
        if restore.definition == nil {
            warnings.append(
                "no metadata backup has the topic, so its configs and its last partitions, if "
                    + "they were empty, are not restored; its retention is unlimited by default")
        }
        if options.has("--until"), configs.list(.cleanupPolicy).contains("compact") {
            warnings.append("values that compaction has removed since that time are missing")
        }
        return warnings + [expiry].compactMap { $0 }
    }

    /// Returns the last line of a finished restore. Throws if it is known to be incomplete.
    ///
    /// - Parameter unrestoredGroups: The groups whose offsets could not be committed.
    func conclusion(unrestoredGroups: [String]) throws(Failure) -> String {
        let restored = "Restored topic \(restore.name)"
        guard absences.isEmpty else {
            throw Failure(
                "\(restored), but without \(Self.list(absences + losses)), because the store is "
                    + "incomplete.",
                remedy: "Keep clients away from the topic. Complete the store, and repeat the "
                    + "restore under another name.")
        }
        guard losses.isEmpty else {
            throw Failure(
                "\(restored), but \(Self.list(losses)) are lost.",
                remedy: "Produce those records again. New records reuse their offsets.")
        }
        guard unuploaded.isEmpty else {
            throw Failure(
                "\(restored), but without \(Self.list(unuploaded)), which are not uploaded yet.",
                remedy: "\(Self.uploadRemedy) Choose another name, and if producers are running, "
                    + "pass --until with a time before that backup.")
        }
        // A group may never be meant to read the topic under another name.
        guard unrestoredGroups.isEmpty || restore.name != restore.source.name else {
            throw Failure(
                "\(restored), but not the offsets of \(Self.list(unrestoredGroups)).",
                remedy: "Stop those groups, and reset them to the offsets in the warnings.")
        }
        // A transaction that was open at the deletion may have committed after it.
        let mayLackCommits =
            restore.sharesSegments
            && restore.partitions.contains { !$0.isCut && !$0.openTransactions.isEmpty }
        let omitsEarlier = restore.partitions.contains { $0.earlierRecords > 0 }
        let isComplete =
            doubts.isEmpty && unrestoredGroups.isEmpty && !mayLackCommits && !omitsEarlier
        return isComplete ? "\(restored)." : "\(restored). It may be incomplete; see the warnings."
    }

    /// The records that the deletion did not upload, and the uploaded ones that the store lacks.
    private var losses: [String] { gaps(isUploaded: false) }
    private var absences: [String] { gaps(isUploaded: true) }

    private func gaps(isUploaded: Bool) -> [String] {
        restore.partitions.filter { restore.report.logs[$0.partition]?.isFinal == isUploaded }
            .compactMap { selection in
                selection.lostOffsets.map { Self.describe($0, of: selection.partition) }
            }
    }

    private var unuploaded: [String] {
        tail.missing.sorted { $0.key < $1.key }.map { Self.describe($0.value, of: $0.key) }
    }

    private static func describe(_ offsets: Range<Offset>, of partition: Int32) -> String {
        "offsets \(offsets.lowerBound) to \(offsets.upperBound - 1) of partition \(partition)"
    }

    /// Describes the parts of the source that may be missing.
    private var doubts: [String] {
        guard !tail.unknown.isEmpty else { return deletionDoubts + pendingOffsets }
        let names = Self.list(tail.unknown.map { "partition \($0)" })
        return [
            "no leader has reported the end of \(names), so any records from END on are omitted"
        ]
    }

    private var pendingOffsets: [String] {
        guard !options.has(RestoredOffsets.skipOption) else { return [] }
        return restore.report.coordinators.sorted { $0.key < $1.key }.flatMap(\.value.pending).map {
            "offset \($0.offset) of group \($0.group) in partition \($0.partition) was in an open "
                + "transaction at the deletion, and is not restored; if that transaction commits "
                + "or has committed, reset the group to it, or the group repeats records"
        }
    }

    /// Describes the parts that the deletion did not store, as with a release before 0.3.0.
    private var deletionDoubts: [String] {
        guard restore.sharesSegments, !options.has("--abandoned") else { return [] }
        let report = restore.report
        let unknown = restore.partitions.map(\.partition).filter { report.logs[$0] == nil }
            .map { "partition \($0)" }
        var doubts: [String] = []
        if !unknown.isEmpty {
            doubts.append(
                "the deletion did not record the end of \(Self.list(unknown)), "
                    + "so any records from END on are lost")
        }
        let hasAllGroups =
            report != DeletionReport() && report.coordinators.count >= report.coordinatorCount
        if !hasAllGroups, !options.has(RestoredOffsets.skipOption) {
            doubts.append("the deletion did not record the offsets of all groups")
        }
        let hasOffsets = report.coordinators.values.contains { !$0.positions.isEmpty }
        if restore.isReportInherited, hasOffsets, !options.has(RestoredOffsets.skipOption) {
            doubts.append(
                "the cluster was restored or rolled back after the deletion; if it returned to a "
                    + "time before the deletion, reset the groups to that time with martlet "
                    + "consumer-groups --reset-offsets --to-datetime before they start, or they "
                    + "skip records whose results were lost")
        }
        return doubts
    }

    private func transactionWarnings(_ selection: PartitionSelection) -> [String] {
        selection.openTransactions.sorted { $0.value < $1.value }.map {
            "the transaction of producer \($0.key) from offset \($0.value) of partition "
                + "\(selection.partition) is open at the end and is aborted, even if it is "
                + "committed in other partitions"
        }
    }

    private func cutWarnings(_ selection: PartitionSelection) -> [String] {
        var warnings: [String] = []
        if selection.earlierRecords > 0 {
            warnings.append(
                "partition \(selection.partition) ends before the later timestamp at offset "
                    + "\(selection.endOffset), which also omits "
                    + "\(Formatting.count(Int(selection.earlierRecords), "record")) from before "
                    + "that time; if a producer's clock was ahead, pass a later --until")
        }
        if let offset = selection.unsearchedOffset ?? tail.unsearched[selection.partition] {
            warnings.append(
                "partition \(selection.partition) may have records from before that time from "
                    + "offset \(offset) on, where its segments are unreadable or were not searched")
        }
        return warnings
    }

    /// Joins the first `maxNames` items.
    static func list(_ items: [String]) -> String {
        let more = items.count > maxNames ? ", and \(items.count - maxNames) more" : ""
        return items.prefix(maxNames).joined(separator: ", ") + more
    }
}
