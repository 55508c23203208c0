import KafkaText
public import KafkaWire

/// Expiration of committed offsets and unused groups.
extension GroupMachine {
    /// The maximum number of records in one batch of tombstones.
    static var batchRecords: Int { 5000 }

    /// Schedules the next check for expired offsets.
    func scheduleOffsetExpiry(_ now: ClockReading) {
        timers.set(
            GroupTimer(kind: .offsetExpiry),
            at: now.monotonicMs + settings.offsetsRetentionCheckIntervalMs)
    }

    /// Removes offsets whose retention is over, and groups that have neither members nor offsets.
    /// Share groups never expire.
    func expireOffsets(_ now: ClockReading, expiryMs: Int64) {
        // Catch up on topics that were deleted while this shard was not active.
        removeShareTopics { environment.metadata.topicName(of: $0) == nil }
        var records: [GroupRecord] = []
        for name in groups.keys.sortedByBytes() {
            guard let group = groups[name]?.common, !isShareGroup(name) else { continue }
            let expired = expiredOffsets(of: group, expiryMs)
            records += expired.tombstones
            if expired.isAll, group.isEmpty { records += group.tombstones() }
            // Write the tombstones in batches of bounded size, because a group may have any number
            // of offsets.
            while records.count > Self.batchRecords {
                write(Array(records.prefix(Self.batchRecords)))
                records.removeFirst(Self.batchRecords)
            }
        }
        write(records)
        scheduleOffsetExpiry(now)
    }

    private func expiredOffsets(
        of group: any CoordinatedGroup, _ expiryMs: Int64
    ) -> (tombstones: [GroupRecord], isAll: Bool) {
        let name = group.groupID
        var records: [GroupRecord] = []
        var isAll = !offsets.open.contains(group: name)
        for (topic, partitions) in offsets.committed.sorted(name) {
            let isRead = group.isSubscribed(to: topic)
            for (partition, commit) in partitions {
                if !isRead, isExpired(commit, group, expiryMs),
                    !offsets.isPending(name, topic, partition)
                {
                    records.append(.tombstone(name, topic, partition))
                } else {
                    isAll = false
                }
            }
        }
        return (records, isAll)
    }

    private func isExpired(
        _ commit: CommittedOffset, _ group: any CoordinatedGroup, _ expiryMs: Int64
    ) -> Bool {
        guard let start = group.retentionStart(ofCommitAt: commit.commitMs) else { return false }
        if commit.expireMs >= 0 { return expiryMs >= commit.expireMs }
        return expiryMs.saturatingDifference(start) >= settings.offsetsRetentionMs
    }

    /// Deletes the committed offsets of a deleted topic, and removes it from share groups.
    public func topicDeleted(_ name: String, _ id: KafkaUUID) {
        write(offsets.tombstones(ofDeletedTopic: name, id))
        removeShareTopics { $0 == id }
    }
}
