import ClusterController
import KafkaConfig
import KafkaWire
import LogStorage
import RemoteLog

/// What a restore does about records that are past their topic's retention.
///
/// The restored cluster would delete their only copy when it starts. The cause may be a long outage
/// or a default retention that differs from the lost cluster's, so the operator must choose.
package enum ExpiredRecords: String, CaseIterable {
    case keep, delete

    package static let option = "--expired-records"
    /// The maximum number of topics that an error names.
    private static let maxNames = 10

    /// The end of each note that this choice adds to a plan.
    private var mark: String { "(\(Self.option) \(rawValue))" }

    /// Returns whether `plan` was made with the other choice.
    package func contradicts(_ plan: ClusterBackup) -> Bool {
        let other: Self = self == .keep ? .delete : .keep
        return plan.omitted.contains { $0.hasSuffix(other.mark) }
    }

    /// Applies `choice` to the topics that have expired records. Throws if there are any and
    /// `choice` is `nil`.
    ///
    /// - Parameters:
    ///   - controller: The metadata of `plan`, for the topics' effective configs.
    ///   - nowMs: Milliseconds since 1970.
    static func apply(
        _ choice: Self?, to plan: inout ClusterBackup, _ survey: StoreSurvey,
        _ controller: Controller, nowMs: Int64
    ) throws {
        var affected: [String] = []
        for (index, topic) in plan.topics.enumerated() {
            let catalogs = survey.topics[topic.id]?.partitions.values.compactMap(\.catalog) ?? []
            let config = retention(of: controller.topicConfigs(of: topic.name))
            var expired = Int64(0)
            var total = Int64(0)
            for catalog in catalogs {
                let start = catalog.logStartOffset
                let count = try expiredCount(
                    catalog.segments, from: start, catalog.epochs, config, nowMs: nowMs)
                expired = expired.saturatingSum(count)
                total = total.saturatingSum(catalog.endOffset - start)
            }
            guard expired > 0 else { continue }
            let records = "\(expired) of the \(total) offsets of topic \(topic.name)"
            let limits =
                "retention.ms=\(config.retentionMs) and retention.bytes=\(config.retentionBytes)"
            affected.append("\(records) (\(limits))")
            if choice == .keep {
                plan.topics[index].configs["retention.ms"] = "-1"
                plan.topics[index].configs["retention.bytes"] = "-1"
                plan.omitted.append("\(limits) of topic \(topic.name): both are -1 \(keep.mark)")
            } else {
                plan.omitted.append("\(records): they are past \(limits) \(delete.mark)")
            }
        }
        guard choice == nil, !affected.isEmpty else { return }
        let more = affected.count > maxNames ? ", and others that --dry-run lists" : ""
        throw RestoreError(
            "The restored cluster would at once delete from the store "
                + "\(affected.prefix(maxNames).joined(separator: ", "))\(more).",
            remedy: "Pass \(option) keep to make the retention of these topics unlimited, or "
                + "\(option) delete.")
    }

    /// Returns the number of offsets that a restored topic with these configs would delete at once.
    ///
    /// - Parameter nowMs: Milliseconds since 1970.
    package static func count(
        in partitions: [PartitionSelection], _ configs: EffectiveTopicConfigs, nowMs: Int64
    ) throws -> Int64 {
        let config = retention(of: configs)
        return try partitions.reduce(Int64(0)) { sum, one in
            sum.saturatingSum(
                try expiredCount(
                    one.expiringSegments, from: one.startOffset, one.epochs, config, nowMs: nowMs))
        }
    }

    private static func retention(of configs: EffectiveTopicConfigs) -> LogConfig {
        var config = LogConfig()
        config.delete = configs.list(.cleanupPolicy).contains("delete")
        config.retentionMs = configs.number(.retentionMs)
        config.retentionBytes = Int(configs.number(.retentionBytes))
        return config
    }

    private static func expiredCount(
        _ segments: [RemoteSegment], from start: Offset, _ epochs: [EpochStart],
        _ config: LogConfig, nowMs: Int64
    ) throws -> Int64 {
        let end = segments.last?.used.upperBound ?? start
        let lineage = Lineage(
            logStartOffset: start, localStartOffset: end, endOffset: end, epochs: epochs)
        let expiredEnd = try TotalRetention(lineage, remote: segments, closed: [], localBytes: 0)
            .expiredEnd(config, highWatermark: end, nowMs: nowMs) { _ throws(LogError) in .max }
        return (expiredEnd ?? start) - start
    }
}
