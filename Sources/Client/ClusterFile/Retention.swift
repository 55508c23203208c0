import KafkaConfig

/// The effective configs that determine which records a topic keeps on one broker.
struct Retention: Equatable {
    /// The topic configs that matter.
    static let topicKeys =
        [
            "cleanup.policy", "retention.ms", "retention.bytes", "local.retention.ms",
            "local.retention.bytes", "remote.storage.enable", "remote.log.copy.disable",
            "min.compaction.lag.ms", "max.compaction.lag.ms", "delete.retention.ms",
            "min.cleanable.dirty.ratio", uncleanElection, "martlet.table.mode",
            "martlet.table.retention.wait.ms", tableRequest, internalSegmentBytes, indexInterval,
        ] + segmentKeys
    /// The limits of the active segment, which is neither compacted nor deleted for the log's size.
    private static let segmentKeys = ["segment.ms", "segment.bytes", "segment.index.bytes"]
    /// Replaces `segment.bytes` if it is set.
    private static let internalSegmentBytes = "internal.segment.bytes"
    private static let indexInterval = "index.interval.bytes"
    private static let timeIndexEntryBytes: Int64 = 12
    /// The broker configs that matter and that no topic can override.
    static let brokerKeys = ["martlet.tombstone.grace.ms", "martlet.remote.resume.enable"]
    static let uncleanElection = "unclean.leader.election.enable"
    static let tableRequest = "martlet.table.request"

    /// The values by key. One that is absent is unknown, and counts as keeping the least.
    var values: [String: ConfigValue] = [:]

    /// Returns a config through which records that `old` keeps may be deleted.
    ///
    /// - Parameter keepsHistory: whether the records that compaction removes matter.
    func keyFreeingRecords(of old: Retention, keepsHistory: Bool) -> String? {
        if old.isTiered, !isTiered { return "remote.storage.enable" }
        if has("compact"), !old.has("compact") { return "cleanup.policy" }
        for key in ["retention.ms", "retention.bytes"] {
            if deletionLimit(key) < old.deletionLimit(key) {
                return old.has("delete") ? key : "cleanup.policy"
            }
            if limitWithoutUploads(key) < min(limit(key), old.limitWithoutUploads(key)) {
                return "local." + key
            }
        }
        if deletionLimit("retention.bytes") < .max {
            // Uploads close segments too.
            if isTiered, !old.isTiered { return "remote.storage.enable" }
            if let key = keyClosingSegments(of: old) { return key }
        }
        if has("compact"), keepsHistory, let key = keyHasteningCompaction(of: old) { return key }
        if tableWaitMs < old.tableWaitMs, removesRecords {
            return hasTable ? "martlet.table.retention.wait.ms" : "martlet.table.mode"
        }
        let resume = "martlet.remote.resume.enable"
        return old.isTiered && old.isOn(resume) && !isOn(resume) ? resume : nil
    }

    /// Returns a config that replaces an unknown value by one that is not unlimited.
    func keyReplacingUnknown(of old: Retention, ownKeys: some Collection<String>) -> String? {
        Self.topicKeys.first {
            values[$0] != old.values[$0] && !ownKeys.contains($0) && limit($0) < .max
                && !TopicConfigs.synonyms($0).isEmpty
        }
    }

    /// Returns whether a partition without a leader may now get one that lacks records.
    func electsUncleanly(unlike old: Retention) -> Bool {
        let off = ConfigValue.boolean(false)
        return old.values[Self.uncleanElection] == off && values[Self.uncleanElection] != off
    }

    /// Returns whether the topic's table may be rebuilt, from the records that the topic still has.
    func requestsTableChange(unlike old: Retention) -> Bool {
        values[Self.tableRequest].map { $0 != old.values[Self.tableRequest] } ?? false
    }

    private func keyHasteningCompaction(of old: Retention) -> String? {
        let delays = [
            "min.compaction.lag.ms", "max.compaction.lag.ms", "delete.retention.ms",
            "martlet.tombstone.grace.ms",
        ]
        return delays.first { limit($0) < old.limit($0) }
            ?? keyClosingSegments(of: old)
            ?? (dirtyRatio < old.dirtyRatio ? "min.cleanable.dirty.ratio" : nil)
    }

    private func keyClosingSegments(of old: Retention) -> String? {
        Self.segmentKeys.first { limit($0) < old.limit($0) }
            ?? (segmentBytes < old.segmentBytes ? Self.internalSegmentBytes : nil)
            ?? (indexedBytes < min(old.indexedBytes, segmentBytes) ? Self.indexInterval : nil)
    }

    /// The least that a segment holds when its index is full.
    private var indexedBytes: Int64 {
        limit("segment.index.bytes") / Self.timeIndexEntryBytes * limit(Self.indexInterval)
    }

    private var segmentBytes: Int64 {
        guard case .number(let bytes)? = values[Self.internalSegmentBytes] else {
            return limit("segment.bytes")
        }
        return bytes
    }

    private func isOn(_ key: String) -> Bool { values[key] == .boolean(true) }

    private func has(_ policy: String) -> Bool {
        guard case .list(let policies)? = values["cleanup.policy"] else { return true }
        return policies.contains(policy)
    }

    /// Returns a time or size. A negative one is unlimited.
    private func limit(_ key: String) -> Int64 {
        guard case .number(let number)? = values[key] else { return 0 }
        return number < 0 ? .max : number
    }

    private func deletionLimit(_ key: String) -> Int64 { has("delete") ? limit(key) : .max }

    /// Returns the local retention if nothing is uploaded. Otherwise it removes only copies.
    private func limitWithoutUploads(_ key: String) -> Int64 {
        isTiered && isOn("remote.log.copy.disable") ? limit("local." + key) : .max
    }

    private var dirtyRatio: Double {
        if case .real(let ratio)? = values["min.cleanable.dirty.ratio"] { ratio } else { 0 }
    }

    private var removesRecords: Bool {
        has("compact")
            || min(deletionLimit("retention.ms"), deletionLimit("retention.bytes")) < .max
    }

    private var isTiered: Bool { isOn("remote.storage.enable") }
    private var hasTable: Bool { values["martlet.table.mode"] != .text("none") }
    private var tableWaitMs: Int64 { hasTable ? limit("martlet.table.retention.wait.ms") : 0 }
}
