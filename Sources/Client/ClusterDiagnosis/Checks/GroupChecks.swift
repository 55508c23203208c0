import BlockingAdmin
import KafkaText
import KafkaWire

/// Checks of consumer groups and transactions.
extension ClusterSnapshot {
    /// The groups of the first sample, by ID.
    private var earlierGroups: UTF8Dictionary<Group> {
        UTF8Dictionary((before?.groups ?? []).map { ($0.id, $0) })
    }

    /// The groups of the latest sample, except that of the tables, which has its own checks.
    private var consumerGroups: [Group] { now.groups.filter { !$0.isOfTables } }

    func groupsWithoutCommits() -> [Finding] {
        guard let before else { return [] }
        let earlierGroups = earlierGroups
        return now.groups.compactMap { group in
            let earlier = earlierGroups[group.id]
            guard group.committed.isEmpty, let earlier, earlier.committed.isEmpty else {
                return nil
            }
            // Count the records appended to partitions that were assigned in both samples.
            let arrived = Set(group.assigned).intersection(earlier.assigned).reduce(Int64(0)) {
                $0 + max(0, (now.partitions[$1]?.end ?? 0) - (before.partitions[$1]?.end ?? .max))
            }
            guard arrived > 0 else { return nil }
            return Finding(
                subject: "group \(group.id)",
                cause: "\(Formatting.count(arrived, "record")) arrived in its assigned partitions "
                    + "within \(interval), but the group has never committed an offset")
        }
    }

    /// Returns the number of records between the committed offset and the log end offset.
    private func lag(_ group: Group, _ id: TopicPartition, _ sample: Sample) -> Int64? {
        guard let committed = group.committed[id], let end = sample.partitions[id]?.end else {
            return nil
        }
        return max(0, end - committed)
    }

    func growingLags() -> [Finding] {
        guard let before else { return [] }
        let earlierGroups = earlierGroups
        return consumerGroups.compactMap { group in
            guard let earlier = earlierGroups[group.id] else { return nil }
            var then = Int64(0)
            var now = Int64(0)
            for (id, committed) in group.committed {
                guard let recent = ages[id]?.lastMinute, committed < recent,
                    let old = lag(earlier, id, before), let new = lag(group, id, self.now)
                else { continue }
                then += old
                now += new
            }
            guard now > then else { return nil }
            let describe =
                "martlet consumer-groups --describe --group \(Formatting.quoted(group.id)) "
            return Finding(
                subject: "group \(group.id)",
                cause:
                    "the group is over a minute behind, and its lag grew from \(then) to \(now) "
                    + "records within \(interval)"
                    + (group.hasMembers ? "" : "; it has no members"),
                remedy: group.hasMembers
                    ? "add consumers, up to the number of partitions, and check which partitions "
                        + "lag"
                    : "start its consumers, or delete the group if it is no longer used",
                command: describe + connection)
        }
    }

    func groupsLosingRecords() -> [Finding] {
        let earlierGroups = earlierGroups
        return consumerGroups.compactMap { group in
            let earlier = earlierGroups[group.id]
            let endangered = group.committed.keys.filter { isEndangered($0, group, earlier) }
                .sorted()
            guard let first = endangered.first else { return nil }
            let topic = topics[first.topic]
            let limit =
                topic?.retentionMs.map { "retention.ms=\($0)" }
                ?? "retention.bytes=\(topic?.retentionBytes ?? 0)"
            return Finding(
                subject: "group \(group.id)",
                cause: "retention (\(limit)) will soon delete records that the group has not "
                    + "read, in "
                    + Formatting.list(endangered),
                command: alter("topics", first.topic, longerRetention(first.topic)))
        }
    }

    /// Returns the configs that double a topic's retention.
    func longerRetention(_ name: String) -> String {
        let topic = topics[name]
        let texts = [
            topic?.retentionMs.map { "retention.ms=\($0.multipliedOrMax(by: 2))" },
            topic?.retentionBytes.map { "retention.bytes=\($0.multipliedOrMax(by: 2))" },
        ]
        return texts.compactMap(\.self).joined(separator: ",")
    }

    /// Returns whether retention will delete the group's next records before it reads them at its
    /// current rate.
    func isEndangered(_ id: TopicPartition, _ group: Group, _ earlier: Group?) -> Bool {
        guard let committed = group.committed[id], let partition = now.partitions[id],
            let start = partition.start, let end = partition.end, committed >= start,
            committed < end, let topic = topics[id.topic]
        else { return false }
        let pace = earlier?.committed[id].map { Double(committed - $0) } ?? 0
        let window = Double(before.map { now.time - $0.time } ?? 0)
        if let limit = topic.retentionMs, let safe = ages[id]?.safe, committed < safe {
            // At most a fifth of the retention time remains to read these records.
            let needed = pace > 0 ? Double(safe - committed) / pace * window : .infinity
            if needed > Double(limit) / 5 { return true }
        }
        guard let limit = topic.retentionBytes, limit > 0, pace <= 0, end > start else {
            return false
        }
        let bytes = partition.replicas.compactMap { replica in
            broker(replica)?.directories.values.compactMap { $0.replicas[id] }.max()
        }.max()
        let unread = Double(bytes ?? 0) * Double(end - committed) / Double(end - start)
        return unread > 0.8 * Double(limit)
    }

    func offsetsOutOfRange() -> [Finding] {
        consumerGroups.flatMap { group in
            group.committed.sorted { $0.key < $1.key }.compactMap { id, committed in
                guard let start = now.partitions[id]?.start, let end = now.partitions[id]?.end,
                    committed < start || committed > end
                else { return nil }
                let isLate = committed < start
                return Finding(
                    subject: "group \(group.id)",
                    cause: "its committed offset \(committed) in \(id) is "
                        + (isLate
                            ? "below the log start offset \(start)"
                            : "beyond the log end offset \(end)"),
                    effect: isLate
                        ? "retention or a deletion removed "
                            + "\(Formatting.count(start - committed, "record")) that the group had "
                            + "not read; it resumes according to auto.offset.reset"
                        : "the group resumes according to auto.offset.reset, and may reprocess "
                            + "all records",
                    command: "martlet consumer-groups --reset-offsets --group "
                        + "\(Formatting.quoted(group.id)) --topic \(id.topic):\(id.partition) "
                        + "--to-\(isLate ? "earliest" : "latest") --execute \(connection)")
            }
        }
    }

    func hangingTransactions() -> [Finding] {
        transactions.map { found in
            Finding(
                subject: "partition \(found.partition)",
                cause: "the transaction of producer \(found.producerID) has been open since "
                    + "offset \(found.start), for "
                    + "\(Formatting.duration(now.time - found.lastTimestamp)), and no coordinator "
                    + "is tracking it",
                command: "martlet transactions abort --topic \(found.partition.topic) --partition "
                    + "\(found.partition.partition) --start-offset \(found.start) \(connection)")
        }
    }
}

extension Int64 {
    /// Returns the product, or `.max` on overflow.
    fileprivate func multipliedOrMax(by factor: Int64) -> Int64 {
        let (product, overflows) = multipliedReportingOverflow(by: factor)
        return overflows ? .max : product
    }
}
