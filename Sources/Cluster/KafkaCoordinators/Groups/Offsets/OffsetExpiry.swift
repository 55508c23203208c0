import KafkaText
import KafkaWire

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
    /// Share groups never expire. The timer stays due until all groups have been checked.
    func expireOffsets(_ now: ClockReading, expiryMs: Int64, _ budget: inout WorkBudget) {
        var records: UTF8Dictionary<[GroupRecord]> = [:]
        while let (id, group) = groups.next(&expirySweep, &budget) {
            if case .share(let share) = group {
                // Catch up on topics that were deleted while this shard was not active.
                removeTopics(from: share) { environment.metadata.topicName(of: $0) == nil }
                continue
            }
            let expired = expiredOffsets(of: group.common, expiryMs, &budget)
            let own = expired.isAll && group.common.isEmpty ? group.common.tombstones() : []
            let tombstones = expired.tombstones + own
            if !tombstones.isEmpty { records[id.string] = tombstones }
        }
        writeInBatches(Array(records.valuesSortedByKey().joined()))
        guard expirySweep.isFinished else {
            return timers.set(GroupTimer(kind: .offsetExpiry), at: now.monotonicMs)
        }
        expirySweep = Sweep()
        scheduleOffsetExpiry(now)
    }

    /// Writes tombstones in batches of bounded size, because a group may have any number of
    /// offsets.
    func writeInBatches(_ records: [GroupRecord]) {
        for start in stride(from: 0, to: records.count, by: Self.batchRecords) {
            write(Array(records[start...].prefix(Self.batchRecords)))
        }
    }

    private func expiredOffsets(
        of group: any CoordinatedGroup, _ expiryMs: Int64, _ budget: inout WorkBudget
    ) -> (tombstones: [GroupRecord], isAll: Bool) {
        let name = group.groupID
        var records: [GroupRecord] = []
        var isAll = !offsets.open.contains(group: name)
        for (topic, partitions) in offsets.committed.sorted(name) {
            budget.spend(partitions.count)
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
}
